"""Offer to stop a deployment, on its own page and on that of a request that waits for it."""

from dataclasses import replace

from django.urls import reverse

from catalog.permissions import Permission
from deployments.lifecycle.stopping import describe_stop, find_stop_plan
from deployments.models import Deployment, Stop
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.step_notice import NextStep
from releases.changes.list_rows import get_change_request_url
from releases.history.rollback_links import get_rollback_url
from releases.models import ChangeKind
from releases.states import ACTIVE_STATES


def get_stop_link(detail: ChangeRequestDetail, deployment: Deployment | None) -> dict[str, str]:
    """Return the button's ``url`` and ``label``, or nothing if the viewer cannot stop the deployment."""
    if deployment is None or deployment.is_finished:
        return {}
    if not detail.permissions.has(Permission.HANDLE_INCIDENTS, deployment.environment_id):
        return {}
    return {
        "url": reverse("portal:stop", args=[deployment.change_request_id]),
        "label": "Declare lost" if deployment.stopped_at else "Stop and restore",
    }


def describe_stopping(detail: ChangeRequestDetail) -> NextStep | None:
    """Describe a stopped deployment that has not ended yet."""
    deployment = detail.deployment
    if deployment is None or deployment.stopped_at is None:
        return None
    title = "Stopping the deployment"
    if detail.change_request.awaits_deployer:
        title = "Do not deploy this release"
    elif deployment.tries:
        title += ", but the target is not responding"
    return add_stop(NextStep(tone="warn", title=title), deployment.stop)


def add_stop(step: NextStep, stop: Stop) -> NextStep:
    """Add who stopped the deployment, and lead to its rollback."""
    messages = [f"Stopped by {stop.stopped_by.display_name}: {stop.reason}", *describe_stop(stop)]
    step, rollback = replace(step, messages=messages), stop.rollback
    if stop.rollback_error and not stop.deployment.is_finished:
        url = get_rollback_url(stop.deployment.environment)
        return replace(step, action_url=url, action_label="Roll back")
    if rollback is None or rollback.state not in ACTIVE_STATES:
        return step
    url = get_change_request_url(rollback.number)
    return replace(step, action_url=url, action_label="View rollback")


def describe_wait_for_attempt(detail: ChangeRequestDetail) -> NextStep | None:
    """Name the deployment that a queued rollback waits for, and how to end it."""
    request = detail.change_request
    plan = find_stop_plan(request.environment) if request.kind == ChangeKind.ROLLBACK else None
    if plan is None or plan.deployment.change_request_id == request.number:
        return None
    attempt = plan.deployment.change_request
    status = "is being stopped" if plan.is_stopping else "is still deploying"
    step = NextStep(
        tone="warn",
        title=f"Queued behind {attempt.label}",
        text=f"{attempt.label} ({attempt.release.version}) {status}. This rollback starts once that "
        "deployment has ended or is declared lost.",
        messages=list(plan.limits) if plan.is_stopping else [],
        action_url=get_change_request_url(attempt.number),
        action_label=f"View {attempt.label}",
    )
    if plan.is_stopping and plan.restores_itself:
        return step
    if not (link := get_stop_link(detail, plan.deployment)):
        return replace(
            step, text=f"{step.text} Ask someone who is on call or can deploy to end it."
        )
    label = f"Declare {attempt.label} lost" if plan.is_stopping else f"Stop {attempt.label}"
    return replace(step, action_url=link["url"], action_label=label)
