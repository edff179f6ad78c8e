"""Describe how a change request ended, and offer its promotion or a new attempt."""

from collections.abc import Callable
from dataclasses import replace
from typing import Final
from urllib.parse import urlencode

from django.urls import reverse

from catalog.models import Environment, Tier
from catalog.permissions import Permission
from common.text_lists import join_with_and
from deployments.live_state.rollback_everywhere import find_remaining
from deployments.models import StepType
from deployments.models.deployment import HOLDS_KEY
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.step_notice import EARLIER_RESULTS_NOTE, NextStep
from portal.change_requests.stopping import add_stop
from releases.changes.list_rows import get_change_request_url
from releases.history.rollback_links import get_rollback_url, should_offer_rollback
from releases.history.superseding import get_superseded_by
from releases.models import ChangeKind, ChangeRequest
from releases.records.notes import describe_holds
from releases.states import ChangeRequestState

_State = ChangeRequestState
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


def describe_deployed(detail: ChangeRequestDetail) -> NextStep:
    request = detail.change_request
    environment_name = request.environment.name
    if request.has_been_rolled_back:
        return NextStep(tone="warn", title="Partly rolled back", text=" ".join(request.notices))
    if later := _describe_later_state(detail):
        return later
    title = f"{request.release.version} is deployed to {environment_name}"
    step = (
        _describe_remaining(detail, title)
        or _suggest_promotion(detail, title)
        or NextStep(
            tone="good",
            title=title,
            text="" if detail.data.review else "No further action is needed.",
        )
    )
    if holds := [code for row in detail.steps for code in row.record.get(HOLDS_KEY, ())]:
        step = replace(step, tone="warn", text=f"{describe_holds(holds)} {EARLIER_RESULTS_NOTE}")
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


def _describe_remaining(detail: ChangeRequestDetail, title: str) -> NextStep | None:
    """Name the other production environments that still have what a rollback undid."""
    request = detail.change_request
    production = [row for row in detail.environments if row.tier == Tier.PRODUCTION]
    if request.kind != ChangeKind.ROLLBACK or len(production) <= 1:
        return None
    others = [row.environment for row in find_remaining(request)]
    if not others:
        return None
    return NextStep(
        tone="warn",
        title=title,
        text=f"What it rolled back is still deployed in {join_with_and([row.name for row in others])}.",
        action_url=get_rollback_url(others[0]),
        action_label=f"Roll back {others[0].name}",
    )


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


def get_copy_url(detail: ChangeRequestDetail) -> str:
    """Return the form for a new attempt, or an empty string if the viewer cannot make one."""
    request = detail.change_request
    if request.state not in _COPYABLE_STATES or request.kind == ChangeKind.ROLLBACK:
        return ""
    may_submit = detail.permissions.has(Permission.SUBMIT_CHANGE, request.environment_id)
    return build_new_request_url(detail, again=request.number) if may_submit else ""


def describe_ended(detail: ChangeRequestDetail) -> NextStep:
    step, deployment = _describe_final_state(detail), detail.deployment
    return add_stop(step, deployment.stop) if deployment and deployment.stopped_at else step


def _describe_final_state(detail: ChangeRequestDetail) -> NextStep:
    request = detail.change_request
    state = ChangeRequestState(request.state)
    tone, title, text = FINAL_STATE_HANDLERS[state](detail)
    may_submit = detail.permissions.has(Permission.SUBMIT_CHANGE, request.environment_id)
    if request.kind == ChangeKind.ROLLBACK and state != _State.ROLLED_BACK and may_submit:
        if later := _find_later_rollback(detail):  # another one would go further back
            url = get_change_request_url(later)
            return NextStep(
                tone=tone, title=title, text=text, action_url=url, action_label=f"View CR-{later}"
            )
        url = get_rollback_url(request.environment)
        return NextStep(
            tone=tone, title=title, text=text, action_url=url, action_label="Roll back again"
        )
    if may_submit and detail.deployment and should_offer_rollback(request):
        url = get_rollback_url(request.environment)
        return NextStep(tone=tone, title=title, text=text, action_url=url, action_label="Roll back")
    was_stopped = detail.deployment and detail.deployment.stopped_at
    url = "" if was_stopped else get_copy_url(detail)
    return NextStep(
        tone=tone,
        title=title,
        text=text,
        action_url=url,
        action_label="Copy to new request" if url else "",
    )


def _find_later_rollback(detail: ChangeRequestDetail) -> int | None:
    later = ChangeRequest.objects.deployed_since(detail.change_request)
    rollbacks = later.filter(kind=ChangeKind.ROLLBACK)
    return rollbacks.order_by("deployed_at").values_list("number", flat=True).first()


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
    is_stopped = detail.deployment and detail.deployment.stopped_at
    return "bad", "Deployment stopped" if is_stopped else "Deployment failed", reason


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
FINAL_STATE_HANDLERS: Final[dict[ChangeRequestState, _Describe]] = {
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
