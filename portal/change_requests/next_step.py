"""Describe the next step of a change request, with a button for users who can take it."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final
from urllib.parse import urlencode

from django.urls import reverse
from django.utils import timezone

from catalog.models import Environment
from catalog.permissions import Permission
from catalog.zones import in_words
from deployments.models import DeploymentState
from deployments.pipeline_runs import is_deployed_manually
from portal.change_requests.decision import may_attest
from portal.change_requests.holding import Hold, holds_of
from portal.change_requests.story import Story
from releases.clearance.turn import find_blocker
from releases.dry_run import DryRunResult
from releases.models import ChangeKind
from releases.rows import address_of, waits_for
from releases.states import ChangeRequestState

_S = ChangeRequestState
_AGAIN: Final = frozenset(
    {_S.REJECTED, _S.EXPIRED, _S.FAILED, _S.ERRORED, _S.WITHDRAWN, _S.ABORTED_BY_FREEZE}
)


@dataclass(frozen=True, kw_only=True)
class NextStep:
    """A status notice with an optional action button."""

    tone: str
    title: str
    text: str = ""
    sentences: list[str] = field(default_factory=list)
    holds: list[Hold] = field(default_factory=list)
    action_url: str = ""
    action_label: str = ""


def next_step(detail: Story) -> NextStep:
    """Return the next step for the viewer."""
    state = ChangeRequestState(detail.change_request.state)
    step = _STEPS.get(state)
    return step(detail) if step else _checking(detail)


def _checking(detail: Story) -> NextStep:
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


def _blocked(detail: Story) -> NextStep:
    blockers = holds_of(detail)
    count = len(blockers)
    title = "1 blocker" if count == 1 else f"{count} blockers"
    return NextStep(tone="bad", title=title, holds=blockers)


def _awaiting(detail: Story) -> NextStep:
    if detail.reader.pk in detail.change_request.waiting_for:
        text = (
            f"{waits_for(detail.change_request, detail.reader)} Review the changes, then approve "
            "or reject the request."
        )
        return NextStep(
            tone="warn", title="Needs your approval", text=text,
            action_url="#decision", action_label="Review",
        )  # fmt: skip
    waiting = [_who(rule) for rule in detail.rules if rule["missing"]]
    return NextStep(tone="warn", title="Waiting for approvals", sentences=waiting)


def _who(rule: dict[str, object]) -> str:
    eligible = rule["eligible"] if isinstance(rule["eligible"], list) else []
    names = [str(approver["name"]) for approver in eligible]
    name_list = f"{', '.join(names[:4])}{' or others' if len(names) > len(names[:4]) else ''}"
    approvers = " or ".join(name_list.rsplit(", ", 1)) if name_list else "no eligible approvers"
    return (
        f"{rule['title']} needs {rule['missing']} more "
        f"approval{'' if rule['missing'] == 1 else 's'}: {approvers}."
    )


def _scheduled(detail: Story) -> NextStep:
    starts_at, held_by = detail.change_request.held_until, detail.change_request.held_by
    if starts_at is None:
        return NextStep(tone="active", title="Approved and scheduled", sentences=held_by)
    text = f"Deployment starts on {in_words(starts_at)}."
    others = held_by if starts_at != detail.change_request.not_before else []
    return NextStep(tone="active", title="Approved and scheduled", text=text, sentences=others)


def _queued(detail: Story) -> NextStep:
    environment_name = detail.change_request.environment.name
    if blocker := find_blocker(detail.change_request, at=timezone.now()):
        text = f"{environment_name} runs one deployment at a time. Rollbacks and emergency changes go first."
        if is_deployed_manually(detail.change_request):
            text += f" If CR-{blocker} has started and will not finish, report it as failed on its page."
        return NextStep(
            tone="active",
            title=f"Queued behind CR-{blocker}",
            text=text,
            action_url=address_of(blocker),
            action_label=f"View CR-{blocker}",
        )
    return NextStep(
        tone="active",
        title="Approved and queued",
        text=(
            f"The request is in the queue for {environment_name}. Deployments start "
            "automatically, one at a time."
        ),
    )


def _barred(detail: Story) -> NextStep | None:
    """Warn about content that was quarantined after its deployment started."""
    reasons, environment = detail.parts.barred, detail.change_request.environment
    if not reasons or detail.replaced_by is not None:
        return None
    if detail.change_request.state == _S.DEPLOYED:
        url_args = [detail.change_request.project.slug, environment.name]
        return NextStep(
            tone="bad", title=f"Quarantined content is deployed in {environment.name}", sentences=reasons,
            action_url=reverse("deployments:environment", args=url_args),
            action_label="View rollback options",
        )  # fmt: skip
    if detail.deployment is None or detail.deployment.state != DeploymentState.WAITING:
        return None  # A worker rolls back automatically.
    undo = "Do not deploy this release. If you already did, roll it back and report the deployment as failed."
    return NextStep(
        tone="bad", title="This release contains quarantined content", sentences=[*reasons, undo]
    )


def _asked(detail: Story) -> NextStep | None:
    """Prompt for a post-deploy check that needs manual verification."""
    if detail.asked_check is None:
        return None
    is_allowed = may_attest(detail)
    return NextStep(
        tone="warn",
        title=f"Verification required: {detail.asked_check.title.removeprefix('Check: ')}",
        text="The release is deployed. It will be rolled back unless it is verified before the timeout.",
        action_url="#attest-title" if is_allowed else "",
        action_label="Verify deployment" if is_allowed else "",
    )


def _restricted_or_in_pipeline(detail: Story) -> NextStep | None:
    request, can_attest = detail.change_request, may_attest(detail)
    if request.held_by:
        advice = "This request blocks the environment's queue until it is deployed or reported as failed."
        return NextStep(tone="bad", title="Do not deploy now", sentences=[*request.held_by, advice])
    if request.run_cleared_at is None:
        return None
    return NextStep(
        tone="active",
        title="A pipeline run is deploying this release",
        text="The run passed the CI gate and has not reported its result yet.",
        action_url="#attest-title" if can_attest else "",
        action_label="Report result" if can_attest else "",
    )


def _carried_out(detail: Story) -> NextStep:
    if first := _barred(detail) or _asked(detail) or _restricted_or_in_pipeline(detail):
        return first
    deployment = detail.deployment
    if may_attest(detail):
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
        return NextStep(
            tone="unknown",
            title="The deployment target is not responding",
            text=f"Failed attempts: {deployment.tries}. Gatehouse retries automatically.",
        )
    environment_name = detail.change_request.environment.name
    return NextStep(
        tone="active", title=f"Deploying to {environment_name}", text="No action is needed."
    )


def _deployed(detail: Story) -> NextStep:
    if warning := _barred(detail):
        return warning
    request = detail.change_request
    environment_name = request.environment.name
    if detail.replaced_by is not None:
        return NextStep(
            tone="neutral",
            title=f"Previously deployed to {environment_name}",
            text=f"CR-{detail.replaced_by} has since replaced this deployment.",
            action_url=address_of(detail.replaced_by),
            action_label=f"View CR-{detail.replaced_by}",
        )
    title = f"{request.release.version} is deployed to {environment_name}"
    return _promote(detail, title) or NextStep(
        tone="good", title=title, text="No further action is needed."
    )


def _promote(detail: Story, title: str) -> NextStep | None:
    request = detail.change_request
    following = next_environment(detail.path, request.environment)
    if following is None or request.kind == ChangeKind.ROLLBACK:
        return None
    if detail.parts.asked_onward:
        return NextStep(
            tone="good", title=title, text=f"Promotion to {following.name} is already requested.",
            action_url=address_of(detail.parts.asked_onward),
            action_label=f"View CR-{detail.parts.asked_onward}",
        )  # fmt: skip
    if not leads_on(request.release_id, detail.parts.runs_onward):
        return None
    text = f"The next environment is {following.name}."
    if not detail.permissions.may(Permission.SUBMIT_CHANGE, following.pk):
        return NextStep(tone="good", title=title, text=text)
    return NextStep(
        tone="good", title=title, text=text, action_label=f"Promote to {following.name}",
        action_url=ask_for(detail, release=request.release_id, environment=following.pk),
    )  # fmt: skip


def next_environment(path: list[Environment], current: Environment) -> Environment | None:
    """Return the next environment in the promotion order."""
    return next(
        (environment for environment in path if environment.position > current.position), None
    )


def leads_on(release: int, deployed_release: int | None) -> bool:
    """Return whether the release was created after the one deployed in the next environment."""
    return deployed_release is None or release > deployed_release


def ask_for(detail: Story, **params: object) -> str:
    """Return the URL of the new change request form, prefilled with the parameters."""
    page = reverse("releases:new-change-request", args=[detail.change_request.project.slug])
    return f"{page}?{urlencode(params)}"


def _ended(detail: Story) -> NextStep:
    request = detail.change_request
    state = ChangeRequestState(request.state)
    tone, title, text = _ENDINGS[state](detail)
    is_allowed = state in _AGAIN and detail.permissions.may(
        Permission.SUBMIT_CHANGE, request.environment_id
    )
    return NextStep(
        tone=tone,
        title=title,
        text=text,
        action_url=ask_for(detail, again=request.number) if is_allowed else "",
        action_label="Copy to new request" if is_allowed else "",
    )


def _rejected(detail: Story) -> tuple[str, str, str]:
    rejection = next(
        (approval for approval in reversed(detail.approvals) if approval.decision == "rejected"),
        None,
    )
    title = f"Rejected by {rejection.person_name}" if rejection else "Rejected"
    quote = f"“{rejection.comment}” " if rejection else ""
    return "bad", title, f"{quote}A rejection is final. You can copy this request to a new one."


def _failed(detail: Story) -> tuple[str, str, str]:
    reason = detail.deployment.reason if detail.deployment else ""
    return "bad", "Deployment failed", reason


def _errored(detail: Story) -> tuple[str, str, str]:
    reason = detail.deployment.reason if detail.deployment else ""
    return (
        "unknown",
        "Deployment result unknown",
        f"Gatehouse could not determine the result. {reason}",
    )


def _why_it_ended(detail: Story) -> str:
    return detail.deployment.reason if detail.deployment else ""


_ENDINGS: Final[dict[ChangeRequestState, Callable[[Story], tuple[str, str, str]]]] = {
    _S.REJECTED: _rejected,
    _S.FAILED: _failed,
    _S.ERRORED: _errored,
    _S.ROLLED_BACK: lambda _: (
        "warn", "Rolled back", "A previously verified release was restored.",
    ),
    _S.EXPIRED: lambda _: (
        "neutral", "Expired", "The request expired before it received all required approvals.",
    ),
    _S.WITHDRAWN: lambda _: ("neutral", "Withdrawn", "Nothing was deployed."),
    _S.SUPERSEDED: lambda _: ("neutral", "Superseded by a newer request", ""),
    _S.ABORTED_BY_FREEZE: lambda detail: ("warn", "Stopped by a freeze", _why_it_ended(detail)),
}  # fmt: skip

_STEPS: Final[dict[ChangeRequestState, Callable[[Story], NextStep]]] = {
    _S.BLOCKED: _blocked,
    _S.AWAITING_APPROVAL: _awaiting,
    _S.APPROVED: _queued,
    _S.SCHEDULED: _scheduled,
    _S.QUEUED: _queued,
    _S.DEPLOYING: _carried_out,
    _S.VERIFYING: _carried_out,
    _S.DEPLOYED: _deployed,
    **dict.fromkeys(_ENDINGS, _ended),
}
