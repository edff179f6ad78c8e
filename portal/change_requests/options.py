"""What the viewer can do about a blocked or delayed request. The actions check permissions again."""

from collections.abc import Iterator
from dataclasses import dataclass
from urllib.parse import urlencode

from django.urls import reverse

from catalog.permissions import Permission
from portal.change_requests.detail import ChangeRequestDetail
from releases.approvals.waiver_reviewers import list_who_can_waive
from releases.models import ChangeKind, WaiverRequest, WaiverRequestState
from releases.reasons import Blocker, Effect, Wait
from releases.reasons.stored import get_reasons
from releases.rules.gates.waivers import NON_WAIVABLE_GATES
from releases.states import REEVALUATED_STATES, ChangeRequestState, GateVerdict


@dataclass(frozen=True)
class Option:
    """A way forward, with the page that starts it."""

    text: str
    url: str
    label: str


@dataclass(frozen=True)
class WaiverRequestRow:
    """A waiver request. The URLs are empty unless the viewer can decide it."""

    request: WaiverRequest
    grant_url: str = ""
    decline_url: str = ""


def get_options(detail: ChangeRequestDetail) -> list[Option]:
    """Return the options for a request that is blocked, or that a restriction delays."""
    request = detail.change_request
    if request.state == ChangeRequestState.BLOCKED:
        return [*_offer_fix(detail), *_offer_emergency(detail), *_offer_waiver(detail)]
    if request.state == ChangeRequestState.SCHEDULED and request.held_until != request.not_before:
        return list(_offer_calendar(detail))
    return []


def get_waiver_request_rows(detail: ChangeRequestDetail) -> list[WaiverRequestRow]:
    """Return the latest waiver request for each gate, until the change request starts or ends."""
    if detail.change_request.state not in REEVALUATED_STATES:
        return []
    latest = {request.gate: request for request in detail.data.waiver_requests}
    blocking, rows = _get_blocking_gates(detail), []
    for gate, request in latest.items():
        is_pending = request.state == WaiverRequestState.PENDING
        if (
            is_pending
            and gate in blocking
            and _can_waive(detail)
            and detail.viewer.pk not in request.excluded_ids
        ):
            page = reverse("portal:waive", args=[request.change_request_id])
            decline_url = reverse("portal:decline-waiver", args=[request.pk])
            rows.append(
                WaiverRequestRow(request, f"{page}?{urlencode({'gate': gate})}", decline_url)
            )
        elif (gate in blocking) != (request.state == WaiverRequestState.GRANTED):
            # Leaves out outcomes that no longer explain the gate's result.
            rows.append(WaiverRequestRow(request))
    return rows


def can_reschedule(detail: ChangeRequestDetail) -> bool:
    request, has = detail.change_request, detail.permissions.has
    return (
        request.state in REEVALUATED_STATES
        and has(Permission.SUBMIT_CHANGE, request.environment_id)
        and (
            request.requested_by_id == detail.viewer.pk
            or has(Permission.DEPLOY, request.environment_id)
        )
    )


def can_unpin(detail: ChangeRequestDetail) -> bool:
    """Return whether the request waits for a pin that the viewer can end."""
    request = detail.change_request
    is_pinned = any(row.code == Wait.PINNED for row in get_reasons(request, Effect.WAIT))
    return is_pinned and detail.permissions.has(Permission.HANDLE_INCIDENTS, request.environment_id)


def _offer_emergency(detail: ChangeRequestDetail) -> Iterator[Option]:
    """Offer it to a promotion that only its prerequisites block, if the policy can skip them."""
    request = detail.change_request
    codes = {row.code for row in get_reasons(request, Effect.BLOCK)}
    if request.kind != ChangeKind.PROMOTION or codes != {Blocker.NOT_VERIFIED_BEFORE}:
        return
    if not detail.permissions.has(Permission.SUBMIT_CHANGE, request.environment_id):
        return
    if _get_blocking_gates(detail) <= detail.context.effective.skippable_prerequisites:
        page = reverse("releases:new-change-request", args=[request.project.slug])
        query = {
            "release": request.release_id,
            "environment": request.environment_id,
            "kind": "emergency",
        }
        yield Option(
            "During an incident, skip the earlier environment with an approver's consent.",
            f"{page}?{urlencode(query)}",
            "Request as emergency",
        )


def _offer_fix(detail: ChangeRequestDetail) -> Iterator[Option]:
    request = detail.change_request
    failed = (gate for gate in detail.gates if not GateVerdict(gate.outcome).is_passing)
    item = next((gate.item for gate in failed if gate.item), None)
    if item and detail.permissions.has(Permission.ADD_EVIDENCE):
        page = reverse("releases:artifact-version", args=[item.artifact_version_id])
        yield Option(
            "Run the check again. A new report is evaluated automatically.",
            f"{page}#add-evidence-title",
            "Upload report",
        )
    if item and detail.permissions.has(Permission.CREATE_RELEASE):
        yield Option(
            "Fix the cause in a new build, and request that release instead.",
            reverse("releases:new-release", args=[request.project.slug]),
            "Create release",
        )


def _offer_waiver(detail: ChangeRequestDetail) -> Iterator[Option]:
    request = detail.change_request
    requested = {
        row.gate
        for row in detail.data.waiver_requests
        if row.state == WaiverRequestState.PENDING and not (row.waiver_id and _can_waive(detail))
    }
    if not _get_blocking_gates(detail) - requested:
        return
    if _can_waive(detail):
        url = reverse("portal:waive", args=[request.number])
        yield Option("Accept the current findings for a limited time.", url, "Waive gate")
    elif detail.data.is_contributor or detail.permissions.has(
        Permission.SUBMIT_CHANGE, request.environment_id
    ):
        yield _offer_waiver_request(detail)


def _offer_waiver_request(detail: ChangeRequestDetail) -> Option:
    request = detail.change_request
    if list_who_can_waive(request, besides=detail.viewer):
        url = reverse("portal:request-waiver", args=[request.number])
        return Option("Ask for a time-limited exception to the gate.", url, "Request waiver")
    return Option(
        "A project administrator can give someone who is not involved a role such as Security.",
        reverse("catalog:project-members", args=[request.project.slug]),
        "No member can waive",
    )


def _offer_calendar(detail: ChangeRequestDetail) -> Iterator[Option]:
    request = detail.change_request
    yield Option(
        "Wait: it starts when the restriction ends. Users who manage the calendar can override a freeze.",
        f"{reverse('releases:calendar')}?{urlencode({'project': request.project.slug})}",
        "View calendar",
    )


def _get_blocking_gates(detail: ChangeRequestDetail) -> set[str]:
    failed = {gate.name for gate in detail.gates if not GateVerdict(gate.outcome).is_passing}
    return failed - NON_WAIVABLE_GATES


def _can_waive(detail: ChangeRequestDetail) -> bool:
    environment_id = detail.change_request.environment_id
    return detail.permissions.has(Permission.WAIVE_GATE, environment_id) and (
        not detail.data.is_contributor or detail.data.is_cross_reviewer
    )
