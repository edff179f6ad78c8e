"""Build the template context of the change request page and of its polling responses."""

from collections.abc import Callable
from typing import Any, Final
from zlib import crc32

from django.urls import reverse
from django.utils import timezone
from django.utils.functional import SimpleLazyObject
from django.utils.text import Truncator

from catalog.permissions import Permission
from deployments.forms import ReportResultForm
from deployments.lifecycle.dispatch_queue import has_waiting_run
from deployments.lifecycle.job_inputs import get_file_warnings
from portal.change_requests.contents import build_contents, get_ticket_url
from portal.change_requests.decision import build_decision_panel
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.diff import build_diff_rows, select_summary_rows, summarize_diff
from portal.change_requests.final_step import get_copy_url
from portal.change_requests.further_authors import build_further_authors
from portal.change_requests.gates_and_approvals import (
    get_gate_rows,
    get_other_reviews,
    get_rule_rows,
    summarize_approvals,
)
from portal.change_requests.manifest_diff import build_manifest_diff
from portal.change_requests.models import build_model_summaries, get_model_tier
from portal.change_requests.next_request import find_next_request
from portal.change_requests.next_step import get_next_step
from portal.change_requests.options import can_reschedule, get_options, get_waiver_request_rows
from portal.change_requests.progress import (
    build_step_rows,
    build_timeline,
    format_announcement,
)
from portal.change_requests.prompts import build_prompt_changes
from portal.change_requests.request_fields import format_request_fields
from portal.change_requests.risks import build_risk_rows
from portal.change_requests.statement import format_statement_fields, format_statement_json
from portal.change_requests.stopping import get_stop_link
from portal.change_requests.sweeps import list_sweeps
from portal.change_requests.tabs import OVERVIEW, PageTabs
from releases.actions.override import get_self_override_error
from releases.approvals.duties.involvement import admit_authors_if_needed, get_recorded_involvement
from releases.approvals.emergency_reviews import get_review_involvement
from releases.calendar.environment_calendar import load_request_calendar
from releases.calendar.permissions import get_calendar_access
from releases.changes.list_rows import get_avatar_kind
from releases.changes.withdrawal import get_withdrawal_permission
from releases.contents.bundles import describe_bundle
from releases.evaluation.gate_summary import summarize_gates
from releases.forms.calendar import OverrideForm
from releases.forms.changes import CommentForm, ReviewForm, WithdrawForm
from releases.models import ChangeRequest
from releases.reasons import ApprovalNeed, Effect, Notice, Reason
from releases.reasons.explanation import select_current
from releases.reasons.stored import get_reasons, render_notices
from releases.states import (
    APPROVED_STATES,
    NOT_APPLICABLE,
    REEVALUATED_STATES,
    STARTED_STATES,
    TRANSITIONS,
    ChangeRequestState,
    ChangeRequestTransition,
    GateVerdict,
)

FAST_POLL_TRIGGER: Final = "every 1s"
"""The polling interval during deployment."""

SLOW_POLL_TRIGGER: Final = "every 5s"
"""The polling interval while waiting for approvals or evidence."""


def build_page_context(detail: ChangeRequestDetail, tabs: PageTabs) -> dict[str, Any]:
    """Return the context of the header, the review panel and the current tab."""
    return {
        **build_live_context(detail, tabs),
        **_TAB_BUILDERS[tabs.current](detail),
        "crumbs": _build_breadcrumbs(detail),
        "model_tier": get_model_tier(detail),
        "train": detail.data.train,
        "ticket_url": get_ticket_url(detail.change_request.ticket, detail),
        "request_fields": list(
            format_request_fields(vars(detail.change_request), besides=("kind", "reason", "ticket"))
        ),
    }


def build_live_context(detail: ChangeRequestDetail, tabs: PageTabs) -> dict[str, Any]:
    """Return the context of the sections that polling updates."""
    request, step = detail.change_request, get_next_step(detail)
    decision = build_decision_panel(detail)
    decision.lists_risks = tabs.current != OVERVIEW
    decision.risks_url = tabs.resolve(decision.risks_url)
    return {
        **(_build_status_context(detail) if tabs.current == OVERVIEW else {}),
        **(_build_gates_context(detail, tabs) if tabs.current in {OVERVIEW, "evidence"} else {}),
        "entries": build_timeline(detail) if tabs.current == "activity" else (),
        "change_request": request,
        "project": request.project,
        "tabs": tabs,
        "requested_by_kind": get_avatar_kind(request.requested_by),
        "next": step,
        "risks": build_risk_rows(detail, tabs),
        "comparisons": lambda: detail.context.models.comparison_panels,
        "decision": decision,
        "next_request": SimpleLazyObject(
            lambda: find_next_request(detail.viewer, besides=request.number)
        ),
        "attest_form": _build_result_form(detail) if decision.may_report_result else None,
        "pending_manual_check": detail.pending_manual_check,
        "withdraw_form": WithdrawForm(auto_id="id_withdraw_%s") if _can_withdraw(detail) else None,
        **_build_override_context(detail),
        "may_read_audit": detail.permissions.has(Permission.VIEW_AUDIT),
        "copy_url": get_copy_url(detail),
        "stop_link": get_stop_link(detail, detail.deployment),
        "may_reschedule": can_reschedule(detail),
        "poll": _get_poll_trigger(detail),
        "announcement": format_announcement(detail),
        "version": compute_page_version(detail),
    }


def _build_status_context(detail: ChangeRequestDetail) -> dict[str, Any]:
    request = detail.change_request
    notices = select_current(request.state, get_reasons(request, Effect.APPROVAL, Effect.NOTICE))
    shown_elsewhere = {
        Notice.AUTO_ROLLBACK,
        ApprovalNeed.RULE_CONDITION,
        ApprovalNeed.UNCOVERED_CHANGE,
    }
    return {
        "notices": render_notices([row for row in notices if row.code not in shown_elsewhere]),
        "steps": build_step_rows(detail),
        "deployment": detail.deployment,
        "open_conditions": [row for row in detail.conditions if row.is_open],
        "closed_conditions": [row for row in detail.conditions if not row.is_open],
        "may_close_conditions": _can_close_conditions(detail),
        "options": get_options(detail),
        "waiver_requests": get_waiver_request_rows(detail),
        "rules": get_rule_rows(detail),
        "approvals_summary": summarize_approvals(detail),
        "other_reviews": get_other_reviews(detail),
        "overrides": detail.data.overrides,
        "upcoming_restrictions": _get_upcoming_restrictions(request),
        "comments": detail.data.comments,
    }


def _can_close_conditions(detail: ChangeRequestDetail) -> bool:
    """The action admits the authors of a cross-reviewed change if nobody else can approve."""
    request, permission = detail.change_request, Permission.APPROVE_CHANGE
    if not detail.permissions.has(permission, request.environment_id):
        return False
    if not (detail.data.is_cross_reviewer and detail.conditions):
        return not detail.data.is_contributor
    involvement = admit_authors_if_needed(get_recorded_involvement(request), request, permission)
    return not involvement.reason(detail.viewer.pk, timezone.now())


def _build_gates_context(detail: ChangeRequestDetail, tabs: PageTabs) -> dict[str, Any]:
    gates = get_gate_rows(detail, tabs)
    return {
        "gates": [gate for gate in gates if gate.outcome not in {GateVerdict.PASS, NOT_APPLICABLE}],
        "inapplicable_gates": [gate for gate in gates if gate.outcome == NOT_APPLICABLE],
        "passed_gates": [gate for gate in gates if gate.outcome == GateVerdict.PASS],
        "gates_summary": summarize_gates(detail.gates),
    }


def _build_overview_tab(detail: ChangeRequestDetail) -> dict[str, Any]:
    rows = build_diff_rows(detail, with_metrics=False)
    return {
        "passage": _build_release_summary(detail),
        "models": build_model_summaries(detail),
        "sweeps": list(list_sweeps(detail)),
        "contents": build_contents(detail),
        "previous_request": detail.data.previous_request,
        "doubts": detail.unknown_states,
        "file_warnings": get_file_warnings(detail.steps),
        "taken_back_by": detail.data.rolled_back_by,
        "takes_back": detail.data.rolls_back,
        "rows": select_summary_rows(rows),
        "diff_summary": summarize_diff(rows),
        "commits": detail.commits,
        "prompts": build_prompt_changes(detail),
        "comment_form": build_comment_form(detail),
        "review": detail.data.review,
        "review_form": ReviewForm(auto_id="id_review_%s") if _can_review(detail) else None,
    }


def _build_changes_tab(detail: ChangeRequestDetail) -> dict[str, Any]:
    rows = build_diff_rows(detail)
    return {
        "passage": _build_release_summary(detail),
        "rows": [row for row in rows if row.is_digest],
        "metric_rows": [row for row in rows if not row.is_digest],
        "diff_summary": summarize_diff(rows),
        "commits": detail.commits,
        "prompts": build_prompt_changes(detail),
        "bundle": describe_bundle(item.artifact_version for item in detail.items),
        "manifest_diff": build_manifest_diff(detail.change_request),
        "rollback_notice": next(
            (
                row.text
                for row in get_reasons(detail.change_request, Effect.NOTICE)
                if row.code == Notice.AUTO_ROLLBACK
            ),
            "",
        ),
    }


def _build_evidence_tab(detail: ChangeRequestDetail) -> dict[str, Any]:
    return {
        "flaws": detail.vulnerabilities,
        "items": [item.artifact_version for item in detail.items],
        "further_authors": build_further_authors(detail),
        "statement_fields": format_statement_fields(detail),
        "statement_json": format_statement_json(detail),
    }


_TAB_BUILDERS: Final[dict[str, Callable[[ChangeRequestDetail], dict[str, Any]]]] = {
    OVERVIEW: _build_overview_tab,
    "changes": _build_changes_tab,
    "evidence": _build_evidence_tab,
    "activity": lambda _: {},
}


def _build_result_form(detail: ChangeRequestDetail) -> ReportResultForm:
    check = detail.pending_manual_check
    return ReportResultForm(initial={"step": check.pk} if check else None)


def compute_page_version(detail: ChangeRequestDetail) -> str:
    """Return a fingerprint that changes whenever the polled sections change."""
    request = detail.change_request
    steps = "".join(step.state[0] for step in detail.steps)
    statement = request.statement_id or 0
    external = f"{len(detail.data.quarantine_messages)}-{detail.data.overtaken_by or 0}"
    external += f"-{has_waiting_run(request):d}"
    shown = (
        get_reasons(request, Effect.RISK),
        request.code_review,
        detail.data.reports,
        detail.data.plot_imports,
    )
    contents = crc32(repr(shown).encode())
    return f"{request.state}-{detail.last_event}-{statement}-{steps}-{external}-{contents}"


def _build_breadcrumbs(detail: ChangeRequestDetail) -> list[tuple[str, str]]:
    request = detail.change_request
    slug = request.project.slug
    return [
        ("Projects", reverse("catalog:projects")),
        (request.project.name, reverse("portal:project", args=[slug])),
        ("Change requests", reverse("releases:change-requests", args=[slug])),
    ]


def _build_release_summary(detail: ChangeRequestDetail) -> dict[str, Any]:
    request, deployed = detail.change_request, detail.deployed_state
    slug = request.project.slug
    release, environment = request.release, request.environment
    summary = {
        "environment": environment.name,
        "environment_url": reverse("deployments:environment", args=[slug, environment.name]),
        "new_release": release.version,
        "new_url": reverse("releases:release", args=[slug, release.version]),
        "old_release": deployed.release,
        "old_url": reverse("releases:release", args=[slug, deployed.release])
        if deployed.release
        else "",
        "old_label": _get_old_label(detail),
        "new_label": _get_new_label(detail),
    }
    drift = (detail.data.drift.get(item.artifact_version.artifact.name) for item in detail.items)
    if running := ", ".join(dict.fromkeys(each.running for each in drift if each and each.running)):
        return summary | {"old_release": running, "old_url": ""}
    if deployed.release == release.version and detail.attempted_versions:
        possible = ", ".join(dict.fromkeys(row.version for row in detail.attempted_versions))
        return summary | {"old_release": f"possibly {possible}", "old_url": ""}
    return summary


def _get_old_label(detail: ChangeRequestDetail) -> str:
    if detail.change_request.deployed_at or detail.next_deployment_id:
        return "Previous"
    return "Last deployed" if detail.deployed_state.doubts else "Current"


def _get_new_label(detail: ChangeRequestDetail) -> str:
    if detail.change_request.deployed_at:
        return "Deployed"
    if detail.deployment and not detail.is_in_progress:
        return "Attempted"  # some of it may be running
    return "Proposed" if detail.is_in_progress else "Not deployed"


def _can_withdraw(detail: ChangeRequestDetail) -> bool:
    request = detail.change_request
    if (ChangeRequestState(request.state), ChangeRequestTransition.WITHDRAW) not in TRANSITIONS:
        return False
    is_requester = request.requested_by_id == detail.viewer.pk
    permission = get_withdrawal_permission(request.requested_by)
    return is_requester or detail.permissions.has(permission, request.environment_id)


def build_comment_form(detail: ChangeRequestDetail, data: Any = None) -> CommentForm:
    """Return the comment form with the possible recipients."""
    request = detail.change_request
    users = {request.requested_by.username: request.requested_by.display_name}
    for rule in detail.rules:
        users |= {approver["username"]: approver["name"] for approver in rule["eligible"]}
    users.pop(detail.viewer.username, None)
    approvals = detail.policy.for_change_kind(request.kind).approvals if detail.policy else ()
    roles = dict.fromkeys(role for rule in approvals for role in rule.roles)
    return CommentForm(
        data,
        people=[
            *((f"person:{username}", name) for username, name in users.items()),
            *((f"role:{role}", f"All users with the {role} role") for role in roles),
        ],
        waiting=[
            (comment.pk, f"{comment.written_by.display_name}: {Truncator(comment.text).chars(60)}")
            for comment in detail.data.comments
            if comment.is_unresolved
        ],
    )


def _can_review(detail: ChangeRequestDetail) -> bool:
    """Return whether to offer the post-incident review."""
    review, request = detail.data.review, detail.change_request
    if review is None or review.reviewed_at is not None or not detail.viewer.is_person:
        return False
    if not detail.permissions.has(Permission.APPROVE_CHANGE, request.environment_id):
        return False
    return not get_review_involvement(request).reason(detail.viewer.pk, timezone.now())


def _get_upcoming_restrictions(request: ChangeRequest) -> list[Reason]:
    """Return the restrictions that will delay deployment, while approvals are still pending."""
    is_unapproved = request.state in REEVALUATED_STATES and request.state not in APPROVED_STATES
    starts_as_planned = request.held_until is not None and request.held_until == request.not_before
    return get_reasons(request, Effect.WAIT) if is_unapproved and not starts_as_planned else []


def _build_override_context(detail: ChangeRequestDetail) -> dict[str, Any]:
    """Return the override form, or the reason that the viewer cannot override.

    Runs no query for users who cannot manage the calendar.
    """
    request, now = detail.change_request, timezone.now()
    if not request.held_by or not detail.permissions.has(Permission.MANAGE_CALENDAR):
        return {}
    calendar = load_request_calendar(request, at=now)
    restrictions = calendar.get_restrictions(now)
    if scope_error := get_calendar_access(detail.viewer).get_override_denial(
        calendar, restrictions
    ):
        return {"override_error": scope_error}
    if not restrictions:
        return {"override_form": None}
    if own_change_error := get_self_override_error(request, detail.viewer):
        return {"override_error": own_change_error}
    initial = {"reviewed": request.held_by}
    return {"override_form": OverrideForm(initial=initial, auto_id="id_override_%s")}


def _get_poll_trigger(detail: ChangeRequestDetail) -> str:
    """Return the htmx polling trigger, or an empty string if the request cannot change."""
    if not detail.is_in_progress:
        return ""
    state = ChangeRequestState(detail.change_request.state)
    transient_states = {
        ChangeRequestState.CHECKING,
        ChangeRequestState.APPROVED,
        ChangeRequestState.QUEUED,
    }
    return (
        FAST_POLL_TRIGGER
        if state in STARTED_STATES or state in transient_states
        else SLOW_POLL_TRIGGER
    )
