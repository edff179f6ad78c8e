"""Build the template context of the change request page and of its polling responses."""

from typing import Any, Final

from django.urls import reverse
from django.utils import timezone
from django.utils.text import Truncator

from catalog.permissions import Permission
from deployments.forms import AttestForm
from portal.change_requests.changes import count_in_words, rows_of
from portal.change_requests.comparisons import comparisons_of
from portal.change_requests.decision import decision_of
from portal.change_requests.filled_in import filled_in
from portal.change_requests.flaws import flaws_of
from portal.change_requests.next_step import next_step
from portal.change_requests.progress import entries_of, phases_of, said, steps_of
from portal.change_requests.rulings import (
    gates_in_words,
    gates_of,
    other_signatures,
    rules_of,
    signatures_in_words,
)
from portal.change_requests.statement import statement_as_json, statement_in_words
from portal.change_requests.story import Story
from releases.actions.override import why_not_own_override
from releases.bundles import bundle_words
from releases.calendar.environment_calendar import calendar_for
from releases.calendar.settable import set_by
from releases.forms.calendar import OverrideForm
from releases.forms.changes import CommentForm, ReviewForm, WithdrawForm
from releases.models import ChangeRequest
from releases.outcomes import GateVerdict
from releases.rows import kind_of
from releases.states import BEGUN, CHECKED_AGAIN, GRANTED, TRANSITIONS, ChangeRequestState, Verb

POLLED_EVERY: Final = "every 1s"
"""The polling interval during deployment."""

POLLED_WHILE_WAITING: Final = "every 5s"
"""The polling interval while waiting for approvals or evidence."""


def whole(detail: Story) -> dict[str, Any]:
    """Return the context of the full page."""
    rows = rows_of(detail)
    return {
        **changing(detail),
        "crumbs": _crumbs(detail),
        "passage": _passage(detail),
        "doubts": detail.doubts,
        "taken_back_by": detail.parts.taken_back_by,
        "takes_back": detail.parts.takes_back,
        "rows": rows,
        "rows_in_words": count_in_words(rows),
        "commits": detail.commits,
        "flaws": flaws_of(detail),
        "comparisons": comparisons_of(detail),
        "items": [item.artifact_version for item in detail.items],
        "bundle": bundle_words(item.artifact_version for item in detail.items),
        "filled_in": list(filled_in(vars(detail.change_request), besides=("kind", "reason"))),
        "statement_members": statement_in_words(detail),
        "statement_json": statement_as_json(detail),
    }


def changing(detail: Story) -> dict[str, Any]:
    """Return the context of the sections that polling updates."""
    request, decision = detail.change_request, decision_of(detail)
    return {
        "change_request": request,
        "project": request.project,
        "requested_by_kind": kind_of(request.requested_by),
        "next": next_step(detail),
        "phases": phases_of(detail),
        "steps": steps_of(detail),
        "deployment": detail.deployment,
        "gates": gates_of(detail),
        "gates_in_words": gates_in_words(detail),
        "rules": rules_of(detail),
        "signatures_in_words": signatures_in_words(detail),
        "other_signatures": other_signatures(detail),
        "entries": entries_of(detail),
        "decision": decision,
        "attest_form": _attest_form(detail) if decision.may_attest else None,
        "asked_check": detail.asked_check,
        "withdraw_form": WithdrawForm(auto_id="id_withdraw_%s") if _may_withdraw(detail) else None,
        "overrides": detail.parts.overrides,
        "held_later": _held_later(request),
        **_letting_through(detail),
        "may_read_audit": detail.permissions.may(Permission.VIEW_AUDIT),
        "may_waive": _may_waive(detail),
        "comments": detail.parts.comments,
        "talk_form": talk_form(detail),
        "review": detail.parts.review,
        "review_form": ReviewForm(auto_id="id_review_%s") if _may_review(detail) else None,
        "poll": _poll(detail),
        "said": said(detail),
        "version": version_of(detail),
    }


def _attest_form(detail: Story) -> AttestForm:
    check = detail.asked_check
    return AttestForm(initial={"step": check.pk} if check else None)


def version_of(detail: Story) -> str:
    """Return a fingerprint that changes whenever the polled sections change."""
    request = detail.change_request
    steps = "".join(step.state[0] for step in detail.steps)
    statement = request.statement_id or 0
    return f"{request.state}-{detail.last_event}-{statement}-{steps}-{len(detail.parts.barred)}"


def _crumbs(detail: Story) -> list[tuple[str, str]]:
    request = detail.change_request
    slug = request.project.slug
    return [
        ("Projects", reverse("catalog:projects")),
        (request.project.name, reverse("portal:project", args=[slug])),
        ("Change requests", reverse("releases:change-requests", args=[slug])),
    ]


def _passage(detail: Story) -> dict[str, Any]:
    request, deployed = detail.change_request, detail.now
    slug = request.project.slug
    release, environment = request.release, request.environment
    return {
        "environment": environment.name,
        "environment_tier": environment.get_tier_display(),
        "environment_url": reverse("deployments:environment", args=[slug, environment.name]),
        "new_release": release.version,
        "new_url": reverse("releases:release", args=[slug, release.version]),
        "new_detail": f"{len(detail.items)} {'item' if len(detail.items) == 1 else 'items'}",
        "old_release": deployed.release,
        "old_since": deployed.since,
        "old_url": reverse("releases:release", args=[slug, deployed.release])
        if deployed.release
        else "",
        "old_label": _old_label(detail),
        "new_label": _new_label(detail),
    }


def _old_label(detail: Story) -> str:
    if detail.change_request.deployed_at:
        return "Previous"
    return "Last deployed" if detail.now.doubts else "Current"


def _new_label(detail: Story) -> str:
    if detail.change_request.deployed_at:
        return "Deployed"
    return "Proposed" if detail.is_under_way else "Not deployed"


def _may_withdraw(detail: Story) -> bool:
    request = detail.change_request
    if (ChangeRequestState(request.state), Verb.WITHDRAW) not in TRANSITIONS:
        return False
    is_requester = request.requested_by_id == detail.reader.pk
    return is_requester or detail.permissions.may(Permission.DEPLOY, request.environment_id)


def _may_waive(detail: Story) -> bool:
    """Return whether to offer a waiver. The action also enforces separation of duties."""
    request = detail.change_request
    is_blocked = any(not GateVerdict(gate.outcome).lets_through for gate in detail.gates)
    has_permission = detail.permissions.may(Permission.WAIVE_GATE, request.environment_id)
    return is_blocked and has_permission and request.state in CHECKED_AGAIN


def talk_form(detail: Story, data: Any = None) -> CommentForm:
    """Return the comment form with the possible recipients."""
    request = detail.change_request
    users = {request.requested_by.username: request.requested_by.display_name}
    for rule in detail.rules:
        users |= {approver["username"]: approver["name"] for approver in rule["eligible"]}
    users.pop(detail.reader.username, None)
    approvals = detail.policy.of_kind(request.kind).approvals if detail.policy else ()
    roles = dict.fromkeys(role for rule in approvals for role in rule.roles)
    return CommentForm(
        data,
        people=[
            *((f"person:{username}", name) for username, name in users.items()),
            *((f"role:{role}", f"All users with the {role} role") for role in roles),
        ],
        waiting=[
            (comment.pk, f"{comment.written_by.display_name}: {Truncator(comment.text).chars(60)}")
            for comment in detail.parts.comments
            if comment.waits
        ],
    )


def _may_review(detail: Story) -> bool:
    """Return whether to offer the post-incident review. The action also checks involvement."""
    review, request = detail.parts.review, detail.change_request
    if review is None or review.reviewed_at is not None or not detail.reader.is_person:
        return False
    has_permission = detail.permissions.may(Permission.APPROVE_CHANGE, request.environment_id)
    return has_permission and detail.reader.pk != request.requested_by_id


def _held_later(request: ChangeRequest) -> list[str]:
    """Return the restrictions that will delay deployment, while approvals are still pending."""
    is_unapproved = request.state in CHECKED_AGAIN and request.state not in GRANTED
    return request.held_by if is_unapproved and request.held_until != request.not_before else []


def _letting_through(detail: Story) -> dict[str, Any]:
    """Return the override form, or the reason that the viewer cannot override.

    Runs no query for users who cannot manage the calendar.
    """
    request, now = detail.change_request, timezone.now()
    if not request.held_by or not detail.permissions.may(Permission.MANAGE_CALENDAR):
        return {}
    calendar = calendar_for(request, at=now)
    restrictions = calendar.holding(now)
    if scope_error := set_by(detail.reader).why_not_through(calendar, restrictions):
        return {"not_through": scope_error}
    if not restrictions:
        return {"override_form": None}
    if own_change_error := why_not_own_override(request, detail.reader):
        return {"not_through": own_change_error}
    initial = {"reviewed": request.held_by}
    return {"override_form": OverrideForm(initial=initial, auto_id="id_override_%s")}


def _poll(detail: Story) -> str:
    """Return the htmx polling trigger, or an empty string if the request cannot change."""
    if not detail.is_under_way:
        return ""
    state = ChangeRequestState(detail.change_request.state)
    transient_states = {
        ChangeRequestState.CHECKING,
        ChangeRequestState.APPROVED,
        ChangeRequestState.QUEUED,
    }
    return POLLED_EVERY if state in BEGUN or state in transient_states else POLLED_WHILE_WAITING
