"""Notification: a request could be deployed, but has no pipeline run."""

from collections.abc import Collection
from typing import Final

from deployments.audit_events import DeploymentEvent
from deployments.models import Dispatch
from integrations.notifications.kind import ChangeRequestNotification, explain_reasons
from integrations.notifications.message import EventContext
from releases.clearance.pipeline_start import DispatchState, explain_dispatch
from releases.models import ChangeKind, ChangeRequest
from releases.states import ChangeRequestState


class PipelineRunNeededNotification(ChangeRequestNotification):
    """The target has no trigger, or the start failed. Nothing happens until someone acts."""

    name = "pipeline_run_needed"
    title = "Pipeline run needed"
    position = 13
    events = (DeploymentEvent.PIPELINE_RUN_NEEDED, DeploymentEvent.PIPELINE_START_FAILED)
    is_urgent = True
    is_mandatory = True
    needs_action = True
    verb = "pipelinerunneeded"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        dispatch = Dispatch.objects.filter(change_request=context.request).first()
        return dispatch.assignee_ids if dispatch else ()

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        return bool(context.request and context.request.state == ChangeRequestState.QUEUED)

    def get_headline(self, request: ChangeRequest) -> str:
        verb = "roll back" if request.kind == ChangeKind.ROLLBACK else "deploy to"
        return f"needs a pipeline run to {verb} {request.environment.name}"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        has_failed = context.event.type == DeploymentEvent.PIPELINE_START_FAILED
        state = DispatchState.FAILED if has_failed else DispatchState.MANUAL
        return explain_reasons(
            [explain_dispatch(state, context.data.get("why", ""), context.data.get("url", ""))]
        )


KIND: Final = PipelineRunNeededNotification()
