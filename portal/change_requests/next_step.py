"""Describe the next step of a change request, with a button for users who can take it."""

from collections.abc import Callable
from typing import Final

from django.urls import reverse
from django.utils import timezone

from catalog.zones import format_local_time
from deployments.checks.base import CHECK_KEY
from deployments.checks.registry import get_check_title
from deployments.lifecycle.pipeline_runs import has_pipeline_target, is_deployed_manually
from deployments.models import DeploymentState
from portal.change_requests.blockers import get_blocker_links
from portal.change_requests.decision import can_submit_result
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.final_step import (
    FINAL_STATE_HANDLERS,
    describe_deployed,
    describe_ended,
)
from portal.change_requests.pipeline_run import describe_pipeline_run
from portal.change_requests.step_notice import EARLIER_RESULTS_NOTE, NextStep
from portal.change_requests.stopping import describe_stopping, describe_wait_for_attempt
from releases.changes.list_rows import describe_needed_approval, get_change_request_url, is_listed
from releases.changes.responders import describe_who_can_deploy, describe_who_can_unlock
from releases.clearance.queue_order import find_request_ahead_in_queue
from releases.contents.stored_summary import AuthorSource, get_summary
from releases.context.dry_run import DryRunResult
from releases.models import ChangeRequest
from releases.reasons import Effect, Wait
from releases.reasons.stored import get_reasons, get_unaccepted_risk, has_lost_approvals
from releases.states import RETRY_HINT, ChangeRequestState

_State = ChangeRequestState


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
    summary = get_summary(detail.change_request)
    if summary and summary.author_source == AuthorSource.UNREAD:
        return NextStep(
            tone="active",
            title="Reading the repository",
            text=(
                "Approvals are requested once the Git provider shows who pushed the commits. If it does "
                "not answer within two minutes, two people must review the change."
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
        is_locked = any(reason.code == Wait.LOCKED for reason in waits)
        text = describe_who_can_unlock(detail.change_request.environment) if is_locked else ""
        return NextStep(
            tone="active", title="Approved, but cannot start yet", text=text, reasons=waits
        )
    text = f"Deployment starts on {format_local_time(starts_at)}."
    others = waits if starts_at != detail.change_request.not_before else []
    return NextStep(tone="active", title="Approved and scheduled", text=text, reasons=others)


def _describe_queued(detail: ChangeRequestDetail) -> NextStep:
    environment_name = detail.change_request.environment.name
    if blocker := find_request_ahead_in_queue(detail.change_request, at=timezone.now()):
        return describe_wait_for_attempt(detail) or NextStep(
            tone="active",
            title=f"Queued behind CR-{blocker}",
            text=_explain_queue(detail.change_request, blocker),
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


def _explain_queue(request: ChangeRequest, blocker: int) -> str:
    order = "Rollbacks and emergency changes go first."
    if ChangeRequest.objects.filter(number=blocker, state=_State.CHECKING).exists():
        return f"CR-{blocker} is still being checked. {order}"
    text = f"{request.environment.name} runs one deployment at a time. {order}"
    if is_deployed_manually(request):
        text += f" If CR-{blocker} has started and will not finish, stop it on its page."
    return text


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
        can_accept = detail.viewer.pk in request.waiting_for
        return NextStep(
            tone="bad",
            title="Do not deploy now",
            text=f"{advice} {EARLIER_RESULTS_NOTE}" if has_lost_approvals(request) else advice,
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
        first := _describe_pull_request(detail)
        or describe_stopping(detail)
        or _describe_quarantine(detail)
        or _describe_manual_check(detail)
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
        text = "The external system or the user who deploys the release must report the result."
        if detail.change_request.awaits_deployer:
            text = describe_who_can_deploy(detail.change_request.environment)
        return NextStep(tone="warn", title="Waiting for the deployment result", text=text)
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
    title = "Merge the revert to roll back" if deployment.reason else "Pull request is open"
    if step.record.get("merges"):
        title = "Waiting to merge the revert" if deployment.reason else "Waiting to merge"
    return NextStep(
        tone="bad" if deployment.reason else "warn",
        title=title,
        text=f"{deployment.reason} {step.sentence}".strip(),
    )


_STATE_HANDLERS: Final[dict[ChangeRequestState, Callable[[ChangeRequestDetail], NextStep]]] = {
    _State.BLOCKED: _describe_blocked,
    _State.AWAITING_APPROVAL: _describe_awaiting_approval,
    _State.APPROVED: _describe_queued,
    _State.SCHEDULED: _describe_scheduled,
    _State.QUEUED: _describe_queued,
    _State.DEPLOYING: _describe_deploying,
    _State.VERIFYING: _describe_deploying,
    _State.DEPLOYED: lambda detail: _describe_quarantine(detail) or describe_deployed(detail),
    **dict.fromkeys(FINAL_STATE_HANDLERS, describe_ended),
}
