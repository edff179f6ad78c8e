"""The next step of a request that waits for a pipeline run."""

from dataclasses import replace

from django.urls import reverse

from deployments.actions.dispatch import RETRY_PERMISSIONS
from deployments.lifecycle.dispatch_queue import has_waiting_run
from deployments.models import Dispatch
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.step_notice import NextStep
from releases.clearance.pipeline_start import DispatchState, explain_dispatch
from releases.reasons import Notice
from releases.states import ChangeRequestState


def describe_pipeline_run(detail: ChangeRequestDetail) -> NextStep:
    request = detail.change_request
    if request.state == ChangeRequestState.QUEUED and has_waiting_run(request):
        return NextStep(
            tone="active", title="A pipeline run is about to deploy", text="No action is needed."
        )
    has_trigger = request.statement and "trigger" in request.statement.document["target"]
    dispatch = Dispatch.objects.filter(pk=request.pk).first() or Dispatch(
        state=DispatchState.STARTING if has_trigger else DispatchState.MANUAL
    )
    step = NextStep(
        tone="active",
        title=dispatch.get_state_display(),
        reasons=[explain_dispatch(dispatch.state, dispatch.detail, dispatch.url)],
    )
    if dispatch.state == DispatchState.MANUAL:
        command = (
            f"gatehouse deploy {request.environment.name} --request {request.label} -- COMMAND"
        )
        hint = Notice.STATUS(
            "Without a generated pipeline, use this on the release's commit: {command}",
            command=command,
        )
        return replace(step, tone="warn", reasons=[*step.reasons, hint])
    if dispatch.state != DispatchState.FAILED:
        return step
    may_retry = any(
        detail.permissions.has(row, request.environment_id) for row in RETRY_PERMISSIONS
    )
    url = reverse("portal:retry-pipeline", args=[request.number]) if may_retry else ""
    return replace(step, tone="bad", action_url=url, action_label="Retry", is_post=True)
