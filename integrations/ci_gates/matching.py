"""Match a gate request to its change request. An ambiguous match counts as no match."""

from dataclasses import dataclass
from typing import Any

from django.db.models import Exists, OuterRef, QuerySet

from common.db.compiled_query import compiled_query, compiled_values
from common.text_lists import join_with_and
from integrations.ci_gates.commits import describe_commit_mismatch
from integrations.ci_gates.models import GateRequest
from releases.changes.list_rows import summarize_blockers
from releases.history.superseding import get_superseded_by
from releases.models import ChangeRequest, ReleaseItem
from releases.states import APPROVED_STATES, FINAL_STATES, STARTED_STATES, ChangeRequestState


@dataclass(frozen=True)
class GateMatch:
    """The matched change request and the current decision.

    Attributes:
        request: the change request, if exactly one matches.
        approved: the decision; None while it is pending.
        text: the message shown in the CI system.
        needs_clearance: the request is approved and matches the run; the clearance check decides.
        audit_text: used in the audit log if ``text`` may quote user input.
    """

    text: str
    request: ChangeRequest | None = None
    approved: bool | None = None
    needs_clearance: bool = False
    audit_text: str = ""


def match_gate_request(gate_request: GateRequest) -> GateMatch:
    """Find the change request. This reads stored state only, so it never clears a deployment."""
    if gate_request.needless:
        return GateMatch(gate_request.needless, approved=True)
    if gate_request.environment is None:
        return GateMatch(
            f"This project has no environment named {gate_request.named}. Use the same name in "
            "the CI system and in Gatehouse.",
        )
    candidates = _find_candidates(gate_request)
    if len(candidates) > 1:
        names = join_with_and([candidate.label for candidate in candidates])
        return GateMatch(f"Several change requests match: {names}. Specify one in the pipeline.")
    if not candidates and gate_request.change_request:
        return _build_match(
            gate_request, gate_request.change_request
        )  # it has ended in the meantime
    if not candidates:
        return GateMatch(_describe_no_match(gate_request))
    return _build_match(gate_request, candidates[0])


def _find_candidates(gate_request: GateRequest) -> list[ChangeRequest]:
    if gate_request.has_claimed and gate_request.change_request_id:
        return _load_by_number(gate_request.change_request_id)
    if gate_request.asked_for:
        named = _load_by_number(gate_request.asked_for)
        return [row for row in named if row.environment_id == gate_request.environment_id]
    if not gate_request.commit or gate_request.environment_id is None:
        return []
    candidates = _load_by_commit(gate_request.environment_id, gate_request.commit)[:5]
    if number := _find_dispatched_request(gate_request):
        return [row for row in candidates if row.number == number]
    return candidates


@compiled_query("project", "environment", "release")
def _load_by_number(number: int) -> QuerySet[ChangeRequest]:
    return ChangeRequest.objects.filter(pk=number)


@compiled_query("project", "environment", "release")
def _load_by_commit(environment_id: int, commit: str) -> QuerySet[ChangeRequest]:
    items = ReleaseItem.objects.filter(release=OuterRef("release"), artifact_version__commit=commit)
    # Ended requests never match, because an approval can be used only once.
    return (
        ChangeRequest.objects.filter(
            Exists(items), environment=environment_id, imported__isnull=True
        )
        .exclude(state__in=FINAL_STATES)
        .order_by("-number")
    )


def _describe_no_match(gate_request: GateRequest) -> str:
    if gate_request.asked_for:
        return f"CR-{gate_request.asked_for} does not exist for {gate_request.named}."
    if not gate_request.commit:
        return "The pipeline did not specify a change request or a commit."
    if number := _find_dispatched_request(gate_request):
        return (
            f"Gatehouse started this run for CR-{number}, but the CI gate sees only the branch's "
            f"commit. Remove the CI gate from {gate_request.named}: gatehouse deploy asks for "
            "clearance itself."
        )
    return (
        f"No change request for {gate_request.named} contains an artifact built from commit "
        f"{gate_request.commit[:12]}. Register the artifact, create a release and submit a change "
        "request."
    )


def _find_dispatched_request(gate_request: GateRequest) -> int | None:
    """Return the request for which a trigger started a run that the CI system is holding.

    The CI system reports the commit of the trigger's branch, which can belong to another request.
    """
    if gate_request.asked_by_id or not gate_request.run:
        return None
    started = ChangeRequest.objects.filter(
        environment=gate_request.environment_id, dispatch__run_id=gate_request.run
    )
    return started.values_list("number", flat=True).first()


def _build_match(gate_request: GateRequest, request: ChangeRequest) -> GateMatch:
    state = ChangeRequestState(request.state)
    if request.imported:
        text = f"{request.label} imports the live state and allows no deployment. Submit a change request."
        return GateMatch(text, request, approved=False)
    if mismatch := describe_commit_mismatch(gate_request, request):
        return GateMatch(mismatch, request, approved=False)
    if _is_claimed_by_other_run(gate_request, request):
        text = f"Another run has already used the approval of {request.label}. Submit a new change request."
        return GateMatch(text, request, approved=False)
    if state in (*APPROVED_STATES, *STARTED_STATES) or (
        gate_request.has_claimed and request.deployed_at
    ):
        return GateMatch(f"{request.label} is approved.", request, needs_clearance=True)
    if state in FINAL_STATES:
        text = f"{request.label} is {state.label.lower()}. Submit a new change request."
        if state == ChangeRequestState.SUPERSEDED:
            text = f"{request.label} is superseded by {get_superseded_by(request)}."
        return GateMatch(text, request, approved=False)
    blockers = summarize_blockers(request) or f"Status: {state.label.lower()}."
    return GateMatch(f"{request.label}: {blockers}", request)


def _is_claimed_by_other_run(gate_request: GateRequest, request: ChangeRequest) -> bool:
    """Return whether another run has used the approval. Jobs of the same run share it."""
    own_run = (gate_request.connection_id, gate_request.run)
    return any(run != own_run for run in _load_claiming_runs(request.pk))


@compiled_values
def _load_claiming_runs(number: int) -> QuerySet[GateRequest, Any]:
    claims = GateRequest.objects.filter(change_request=number, has_claimed=True)
    return claims.values_list("connection", "run").order_by()
