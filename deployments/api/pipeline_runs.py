"""API views for the pipeline run that a change request needs."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.openapi import api_operation
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.models import TokenScope as Scope
from deployments.actions.dispatch import announce_waiting_run, retry_dispatch
from deployments.executors.pipeline.trigger import get_trigger
from releases.contents.deploy_commit import get_deploy_commit
from releases.models import ChangeRequest


class PipelineRunSerializer(serializers.Serializer[Any]):
    """What a deployment job checks out, and whether Gatehouse has started it."""

    commit = serializers.CharField(
        help_text="The commit that approvers saw. Empty if there is none."
    )
    trigger = serializers.CharField(
        help_text="The kind of the target's trigger. Empty if it has none."
    )
    state = serializers.CharField(
        source="dispatch.state",
        default="",
        help_text="`starting`, `started`, `failed`, `manual` if a person must start it, or empty.",
    )
    detail = serializers.CharField(
        source="dispatch.detail",
        default="",
        help_text="The run's last known status, or why the start failed.",
    )
    url = serializers.CharField(
        source="dispatch.url", default="", help_text="The run, or where a person can start one."
    )


class BasePipelineRunView(BaseApiView):
    required_scope = Scope.CHANGES

    def get_change_request(self, number: int) -> ChangeRequest:
        rows = ChangeRequest.objects.visible_to(self.caller).select_related(
            "environment__target", "dispatch"
        )
        return get_or_not_found(rows.filter(pk=number), f"no change request CR-{number}")


class PipelineRunViewSet(BaseViewSet, BasePipelineRunView):
    """The pipeline run that deploys a change request."""

    tag = "change requests"
    operation_prefix = "change_requests_pipeline_run"
    required_scope = Scope.CHANGES
    serializer_class = PipelineRunSerializer

    @Get("Get the pipeline run of a change request", name="change_requests_pipeline_run")
    def read(self, request: Request, number: int) -> Response:
        """Gatehouse stops following a run once it has clearance."""
        row = self.get_change_request(number)
        trigger = (
            get_trigger(row.environment.target) if hasattr(row.environment, "target") else None
        )
        values = {
            "commit": get_deploy_commit(row),
            "trigger": trigger.kind if trigger else "",
            "dispatch": getattr(row, "dispatch", None),
        }
        return Response(PipelineRunSerializer(values).data)

    @Post("Retry a failed pipeline start", status=204)
    def retry(self, request: Request, number: int) -> Response:
        """Requires permission to submit, approve or deploy changes in the environment."""
        retry_dispatch(self.get_change_request(number).pk, by=self.caller)
        return Response(status=204)


class WaitingPipelineRunView(BasePipelineRunView):
    """``change-requests/{number}/pipeline-run/waiting/``."""

    serves_deployment_jobs = True

    @api_operation(
        "change requests",
        "Announce a run that will deploy the request",
        name="change_requests_pipeline_run_waiting",
        status=204,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, number: int) -> Response:
        """For two minutes, Gatehouse starts no run and asks nobody to. The approval is not used."""
        announce_waiting_run(self.get_change_request(number).pk, by=self.caller)
        return Response(status=204)
