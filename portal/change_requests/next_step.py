"""Describe the next step of a change request, with a button for users who can take it."""

from collections.abc import Callable
from dataclasses import replace
from typing import Final
from urllib.parse import urlencode

from django.urls import reverse
from django.utils import timezone

from catalog.models import Environment
from catalog.permissions import Permission
from catalog.zones import format_local_time
from deployments.checks.base import CHECK_KEY
from deployments.checks.registry import get_check_title
from deployments.lifecycle.pipeline_runs import has_pipeline_target, is_deployed_manually
from deployments.models import DeploymentState, StepType
from deployments.models.deployment import HOLDS_KEY
from portal.change_requests.blockers import get_blocker_links
from portal.change_requests.decision import can_submit_result
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.pipeline_run import describe_pipeline_run
from portal.change_requests.step_notice import NextStep
from releases.changes.list_rows import describe_needed_approval, get_change_request_url, is_listed
from releases.clearance.queue_order import find_request_ahead_in_queue
from releases.context.dry_run import DryRunResult
from releases.history.rollback_links import get_rollback_url
from releases.history.superseding import get_superseded_by
from releases.models import ChangeKind
from releases.reasons import Effect, Wait
from releases.reasons.stored import get_reasons, get_unaccepted_risk
from releases.records.notes import describe_holds
from releases.states import RETRY_HINT, ChangeRequestState

_State = ChangeRequestState
_AS_AT_START: Final = "The gates below show their results from before the deployment."
_COPYABLE_STATES: Final = frozenset(
    {
        _State.REJECTED,
        _State.EXPIRED,
        _State.FAILED,
        _State.ERRORED,
        _State.WITHDRAWN,
        _State.ABORTED_BY_FREEZE,
    }
)


def get_next_step(detail: ChangeRequestDetail) -> NextStep:
    state = ChangeRequestState(detail.change_request.state)
    step = _STATE_HANDLERS.get(state)
    return step(detail) if step else _describe_checking(detail)


def _describe_outage(detail: ChangeRequestDetail) -> NextStep | None:
    dry_run = detail.change_request.dry_run
    if dry_run.get("result") != DryRunResult.NO_ANSWER:
        return None
    return NextStep(
        tone="warn",
        title="Waiting for the deployment target",
        text=f"{dry_run['sentence']} {RETRY_HINT} Approvals stay valid unless the change differs.",
    )


def _describe_checking(detail: ChangeRequestDetail) -> NextStep:
    if step := _describe_outage(detail):
        return step
    if detail.change_request.dry_run.get("result") == DryRunResult.WAITING:
        return NextStep(
            tone="active",
            title="Dry run in progress",
            text=(
                "The deployment target validates the change before approvals are requested. "
                "Nothing is modified."
            ),
        )
    return NextStep(
        tone="active", title="Evaluating gates", text="This usually takes a few seconds."
    )


def _describe_blocked(detail: ChangeRequestDetail) -> NextStep:
    count = len(detail.change_request.blocking)
    title = "1 blocker" if count == 1 else f"{count} blockers"
    return NextStep(tone="bad", title=title, reasons=get_blocker_links(detail))


def _describe_awaiting_approval(detail: ChangeRequestDetail) -> NextStep:
    if reason := get_unaccepted_risk(detail.change_request):
        title = "A serious risk needs acceptance"
        if detail.viewer.pk in detail.change_request.waiting_for:
            return NextStep(tone="warn", title=title, action_url="#decision", action_label="Review")
        return NextStep(tone="warn", title=title, reasons=[reason])
    if detail.viewer.pk in detail.change_request.waiting_for:
        if is_listed(detail.rules, "can_confirm", detail.viewer):
            return NextStep(
                tone="warn",
                title="Needs your endorsement",
                action_url="#decision",
                action_label="Review",
            )
        text = (
            f"{describe_needed_approval(detail.change_request, detail.viewer)} Review the "
            "changes, then approve "
            "or reject the request."
        )
        return NextStep(
            tone="warn", title="Needs your approval", text=text,
            action_url="#decision", action_label="Review",
        )  # fmt: skip
    return NextStep(tone="warn", title="Waiting for approvals")


def _describe_scheduled(detail: ChangeRequestDetail) -> NextStep:
    starts_at, waits = (
        detail.change_request.held_until,
        get_reasons(detail.change_request, Effect.WAIT),
    )
    if starts_at is None:
        return NextStep(tone="active", title="Approved, but cannot start yet", reasons=waits)
    text = f"Deployment starts on {format_local_time(starts_at)}."
    others = waits if starts_at != detail.change_request.not_before else []
    return NextStep(tone="active", title="Approved and scheduled", text=text, reasons=others)


def _describe_queued(detail: ChangeRequestDetail) -> NextStep:
    environment_name = detail.change_request.environment.name
    if blocker := find_request_ahead_in_queue(detail.change_request, at=timezone.now()):
        text = f"{environment_name} runs one deployment at a time. Rollbacks and emergency changes go first."
        if is_deployed_manually(detail.change_request):
            text += f" If CR-{blocker} has started and will not finish, report it as failed on its page."
        return NextStep(
            tone="active",
            title=f"Queued behind CR-{blocker}",
            text=text,
            action_url=get_change_request_url(blocker),
            action_label=f"View CR-{blocker}",
        )
    if has_pipeline_target(detail.change_request):
        return describe_pipeline_run(detail)
    return _describe_outage(detail) or NextStep(
        tone="active",
        title="Approved and queued",
        text=(
            f"The request is in the queue for {environment_name}. Deployments start "
            "automatically, one at a time."
        ),
    )


def _describe_quarantine(detail: ChangeRequestDetail) -> NextStep | None:
    """Warn about content that was quarantined after its deployment started."""
    reasons, environment = detail.data.quarantine_messages, detail.change_request.environment
    if not reasons or detail.replaced_by is not None:
        return None
    if detail.change_request.state == _State.DEPLOYED:
        url_args = [detail.change_request.project.slug, environment.name]
        return NextStep(
            tone="bad", title=f"Quarantined content is deployed in {environment.name}", messages=reasons,
            action_url=reverse("deployments:environment", args=url_args),
            action_label="View rollback options",
        )  # fmt: skip
    if detail.deployment is None or detail.deployment.state != DeploymentState.WAITING:
        return None  # A worker rolls back automatically.
    undo = "Do not deploy this release. If you already did, roll it back and report the deployment as failed."
    return NextStep(
        tone="bad", title="This release contains quarantined content", messages=[*reasons, undo]
    )


def _describe_manual_check(detail: ChangeRequestDetail) -> NextStep | None:
    """Prompt for a post-deploy check that needs manual verification."""
    if detail.pending_manual_check is None:
        return None
    is_allowed = can_submit_result(detail)
    return NextStep(
        tone="warn",
        title=f"Verification required: {get_check_title(detail.pending_manual_check.record[CHECK_KEY])}",
        text="The release is deployed. The deployment fails unless it is verified before the timeout.",
        action_url="#attest-title" if is_allowed else "",
        action_label="Verify deployment" if is_allowed else "",
    )


def _describe_restriction_or_pipeline_run(detail: ChangeRequestDetail) -> NextStep | None:
    request, can_attest = detail.change_request, can_submit_result(detail)
    if request.held_by:
        advice = "This request blocks the environment's queue until it is deployed or reported as failed."
        has_lost_approvals = any(row.code == Wait.APPROVALS_LOST for row in get_reasons(request))
        can_accept = detail.viewer.pk in request.waiting_for
        return NextStep(
            tone="bad",
            title="Do not deploy now",
            text=f"{advice} {_AS_AT_START}" if has_lost_approvals else advice,
            action_url="#decision" if can_accept else "",
            action_label="Review" if can_accept else "",
            reasons=get_reasons(request, Effect.WAIT),
        )
    if request.run_cleared_at is None:
        return describe_pipeline_run(detail) if has_pipeline_target(request) else None
    return NextStep(
        tone="active",
        title="A pipeline run is deploying this release",
        text="The run passed the CI gate and has not reported its result yet.",
        action_url="#attest-title" if can_attest else "",
        action_label="Report result" if can_attest else "",
    )


def _describe_deploying(detail: ChangeRequestDetail) -> NextStep:
    if (
        first := _describe_quarantine(detail)
        or _describe_manual_check(detail)
        or _describe_pull_request(detail)
        or _describe_restriction_or_pipeline_run(detail)
    ):
        return first
    deployment = detail.deployment
    if can_submit_result(detail):
        return NextStep(
            tone="warn",
            title="Ready for manual deployment",
            text="The request is approved. Deploy the release, then report the result.",
            action_url="#attest-title",
            action_label="Report result",
        )
    if deployment is not None and deployment.state == DeploymentState.WAITING:
        return NextStep(
            tone="warn",
            title="Waiting for the deployment result",
            text="The external system or the user who deploys the release must report the result.",
        )
    if deployment is not None and deployment.reason:
        return NextStep(tone="bad", title="Rolling back", text=deployment.reason)
    if deployment is not None and deployment.tries:
        cause = next((step.record.get("outage", "") for step in detail.steps if step.is_open), "")
        return NextStep(
            tone="unknown",
            title="The deployment target is not responding",
            text=f"{cause} Failed attempts: {deployment.tries}. {RETRY_HINT}".lstrip(),
        )
    environment_name = detail.change_request.environment.name
    return NextStep(
        tone="active", title=f"Deploying to {environment_name}", text="No action is needed."
    )


def _describe_pull_request(detail: ChangeRequestDetail) -> NextStep | None:
    step = next((step for step in detail.steps if step.is_open and "pull" in step.record), None)
    deployment = detail.deployment
    if step is None or deployment is None or deployment.tries or "landed" in step.record:
        return None
    return NextStep(
        tone="bad" if deployment.reason else "warn",
        title="Merge the revert to roll back" if deployment.reason else "Pull request is open",
        text=f"{deployment.reason} {step.sentence}".strip(),
    )


def _describe_later_state(detail: ChangeRequestDetail) -> NextStep | None:
    title = f"Previously deployed to {detail.change_request.environment.name}"
    if detail.data.is_retired:
        return NextStep(tone="neutral", title=title, text="Its artifacts have since been retired.")
    number = detail.replaced_by or detail.data.uncertain_after
    if number is None:
        return None
    tone, text = "neutral", f"CR-{number} has since replaced this deployment."
    if detail.replaced_by is None:
        tone, text = (
            "unknown",
            f"CR-{number} did not complete, and may have replaced this deployment.",
        )
    url = get_change_request_url(number)
    return NextStep(
        tone=tone, title=title, text=text, action_url=url, action_label=f"View CR-{number}"
    )


def _describe_deployed(detail: ChangeRequestDetail) -> NextStep:
    if warning := _describe_quarantine(detail):
        return warning
    request = detail.change_request
    environment_name = request.environment.name
    if request.has_been_rolled_back:
        return NextStep(tone="warn", title="Partly rolled back", text=" ".join(request.notices))
    if later := _describe_later_state(detail):
        return later
    title = f"{request.release.version} is deployed to {environment_name}"
    step = _suggest_promotion(detail, title) or NextStep(
        tone="good", title=title, text="" if detail.data.review else "No further action is needed."
    )
    if holds := [code for row in detail.steps for code in row.record.get(HOLDS_KEY, ())]:
        step = replace(step, tone="warn", text=f"{describe_holds(holds)} {_AS_AT_START}")
    if not any(row.verb == StepType.VERIFY for row in detail.steps):
        step = replace(step, text=f"Gatehouse has not verified the live state. {step.text}".strip())
    if orders := detail.pending_aliases:
        is_delayed = any(row.sentence or not row.version.model.registry.is_active for row in orders)
        text = " ".join(row.status_message for row in orders)
        step = replace(step, tone="warn" if is_delayed else step.tone, text=text)
    versions = (item.artifact_version for item in detail.items)
    if skipped := [str(row) for row in versions if row.artifact_id in request.not_applied]:
        return replace(
            step,
            tone="warn",
            title=f"Not applied in {environment_name}: {', '.join(skipped)}",
            text="The deployment has ended. To deploy these items, change the target and request them again.",
        )
    return step


def _suggest_promotion(detail: ChangeRequestDetail, title: str) -> NextStep | None:
    request = detail.change_request
    following = get_next_environment(detail.environments, request.environment)
    if following is None or request.kind == ChangeKind.ROLLBACK:
        return None
    if detail.data.next_request_number:
        return NextStep(
            tone="good", title=title, text=f"Promotion to {following.name} is already requested.",
            action_url=get_change_request_url(detail.data.next_request_number),
            action_label=f"View CR-{detail.data.next_request_number}",
        )  # fmt: skip
    if detail.is_promotion_pending:
        text = f"Opening the request for {following.name} automatically."
        return NextStep(tone="good", title=title, text=text)
    if not is_newer_release(request.release_id, detail.data.next_deployed_release_id):
        return None
    text = f"The next environment is {following.name}."
    if detail.data.auto_promotion and (reason := detail.data.auto_promotion.skip_reason):
        text = f"It was not promoted to {following.name} automatically. {reason}"
    if not detail.permissions.has(Permission.SUBMIT_CHANGE, following.pk):
        return NextStep(tone="good", title=title, text=text)
    return NextStep(
        tone="good", title=title, text=text, action_label=f"Promote to {following.name}",
        action_url=build_new_request_url(detail, release=request.release_id, environment=following.pk),
    )  # fmt: skip


def get_next_environment(path: list[Environment], current: Environment) -> Environment | None:
    """Return the next environment in the promotion order."""
    return next(
        (environment for environment in path if environment.position > current.position), None
    )


def is_newer_release(release: int, deployed_release: int | None) -> bool:
    """Return whether the release was created after the one deployed in the next environment."""
    return deployed_release is None or release > deployed_release


def build_new_request_url(detail: ChangeRequestDetail, **params: object) -> str:
    """Return the URL of the new change request form, prefilled with the parameters."""
    page = reverse("releases:new-change-request", args=[detail.change_request.project.slug])
    return f"{page}?{urlencode(params)}"


def _describe_ended(detail: ChangeRequestDetail) -> NextStep:
    request = detail.change_request
    state = ChangeRequestState(request.state)
    tone, title, text = _FINAL_STATE_HANDLERS[state](detail)
    may_submit = detail.permissions.has(Permission.SUBMIT_CHANGE, request.environment_id)
    if request.kind == ChangeKind.ROLLBACK and state != _State.ROLLED_BACK and may_submit:
        url = get_rollback_url(request.environment)
        return NextStep(
            tone=tone, title=title, text=text, action_url=url, action_label="Roll back again"
        )
    is_allowed = state in _COPYABLE_STATES and may_submit
    return NextStep(
        tone=tone,
        title=title,
        text=text,
        action_url=build_new_request_url(detail, again=request.number) if is_allowed else "",
        action_label="Copy to new request" if is_allowed else "",
    )


def _describe_rejected(detail: ChangeRequestDetail) -> tuple[str, str, str]:
    rejection = next(
        (approval for approval in reversed(detail.approvals) if approval.decision == "rejected"),
        None,
    )
    title = f"Rejected by {rejection.person_name}" if rejection else "Rejected"
    quote = f"“{rejection.comment}” " if rejection else ""
    return "bad", title, f"{quote}A rejection is final. You can copy this request to a new one."


def _describe_failed(detail: ChangeRequestDetail) -> tuple[str, str, str]:
    reason = detail.deployment.reason if detail.deployment else ""
    return "bad", "Deployment failed", reason


def _describe_errored(detail: ChangeRequestDetail) -> tuple[str, str, str]:
    reason = detail.deployment.reason if detail.deployment else ""
    return (
        "unknown",
        "Deployment result unknown",
        f"Gatehouse could not determine the result. {reason}",
    )


def _get_deployment_reason(detail: ChangeRequestDetail) -> str:
    return detail.deployment.reason if detail.deployment else ""


_Describe = Callable[[ChangeRequestDetail], tuple[str, str, str]]
_FINAL_STATE_HANDLERS: Final[dict[ChangeRequestState, _Describe]] = {
    _State.REJECTED: _describe_rejected,
    _State.FAILED: _describe_failed,
    _State.ERRORED: _describe_errored,
    _State.ROLLED_BACK: lambda _: (
        "warn", "Rolled back", "An earlier release was deployed again.",
    ),
    _State.EXPIRED: lambda _: (
        "neutral", "Expired", "The request expired before it received all required approvals.",
    ),
    _State.WITHDRAWN: lambda _: ("neutral", "Withdrawn", "Nothing was deployed."),
    _State.SUPERSEDED: lambda detail: (
        "neutral", f"Superseded by {get_superseded_by(detail.change_request)}", ""
    ),
    _State.ABORTED_BY_FREEZE: lambda detail: ("warn", "Stopped by a freeze", _get_deployment_reason(detail)),
}  # fmt: skip

_STATE_HANDLERS: Final[dict[ChangeRequestState, Callable[[ChangeRequestDetail], NextStep]]] = {
    _State.BLOCKED: _describe_blocked,
    _State.AWAITING_APPROVAL: _describe_awaiting_approval,
    _State.APPROVED: _describe_queued,
    _State.SCHEDULED: _describe_scheduled,
    _State.QUEUED: _describe_queued,
    _State.DEPLOYING: _describe_deploying,
    _State.VERIFYING: _describe_deploying,
    _State.DEPLOYED: _describe_deployed,
    **dict.fromkeys(_FINAL_STATE_HANDLERS, _describe_ended),
}
