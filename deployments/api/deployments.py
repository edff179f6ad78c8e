"""API views for deployments."""

from typing import Any

from django.http import HttpResponse
from rest_framework import serializers
from rest_framework.permissions import AllowAny
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.openapi import api_operation
from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictIntegerField,
    StrictSerializer,
)
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.models import TokenScope as Scope
from deployments.actions.report import report_result
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.api.deployment_criteria import DeploymentCriteriaForm
from deployments.api.deployment_list import DeploymentFilter, build_deployment_query
from deployments.lifecycle.results import MAX_COMMENT_LENGTH
from deployments.models import Deployment, DeploymentState, StepState, StepType
from deployments.states import ReportedDeploymentResult


class DeploymentSummarySerializer(serializers.Serializer[Any]):
    """A deployment in a list. `failed` is a definite failure, and `errored` means the outcome is unknown."""

    id = serializers.IntegerField()
    change_request = serializers.IntegerField(source="change_request_id")
    project = serializers.CharField(source="environment.project.slug")
    environment = serializers.CharField(source="environment.name")
    release = serializers.CharField(source="change_request.release.version")
    state = serializers.ChoiceField(DeploymentState.choices)
    report_only = serializers.BooleanField(source="change_request.report_only")
    reason = serializers.CharField()
    started_at = serializers.DateTimeField()
    finished_at = serializers.DateTimeField(allow_null=True)


class StepSerializer(serializers.Serializer[Any]):
    """A deployment step and its result."""

    position = serializers.IntegerField()
    verb = serializers.ChoiceField(StepType.choices)
    title = serializers.CharField()
    workload = serializers.CharField()
    state = serializers.ChoiceField(StepState.choices)
    sentence = serializers.CharField()
    started_at = serializers.DateTimeField(allow_null=True)
    finished_at = serializers.DateTimeField(allow_null=True)


class DeploymentSerializer(DeploymentSummarySerializer):
    """A deployment with its steps."""

    tries = serializers.IntegerField(
        help_text="The number of consecutive attempts in which the target did not respond."
    )
    try_again_at = serializers.DateTimeField(allow_null=True)
    give_up_at = serializers.DateTimeField()
    steps = StepSerializer(many=True)


class AttestationSerializer(StrictSerializer):
    """The reported result of a deployment. A failure requires a comment."""

    result = StrictChoiceField(ReportedDeploymentResult.choices)
    comment = StrictCharField(max_length=MAX_COMMENT_LENGTH, required=False, allow_blank=True)


class WordSerializer(AttestationSerializer):
    """A result reported by a user."""

    step = StrictIntegerField(
        min_value=1,
        required=False,
        help_text="The ID of the verification step that the result is for.",
    )


class ReportSerializer(AttestationSerializer):
    """A result reported by a webhook executor. `token` is the callback token from the webhook."""

    token = StrictCharField(max_length=200)


class DeploymentsView(BaseApiView):
    """``deployments/``."""

    queryset = Deployment.objects.none()
    filterset_class = DeploymentFilter
    filter_form_class = DeploymentCriteriaForm

    @api_operation(
        "deployments",
        "List deployments across projects",
        name="deployments_list",
        response=DeploymentSummarySerializer(many=True),
    )
    def get(self, request: Request) -> HttpResponse:
        """Returns the newest deployments first."""
        return self.raw_list_response(build_deployment_query(request.query_params, self.caller))


class DeploymentViewSet(BaseViewSet):
    """One deployment."""

    tag = "deployments"
    serializer_class = DeploymentSerializer

    @Get("Get a deployment")
    def read(self, request: Request, pk: int) -> Response:
        """Includes the deployment's steps."""
        return Response(DeploymentSerializer(self._get_deployment(pk)).data)

    @Post("Report the result of a manual deployment", body=WordSerializer, scope=Scope.CHANGES)
    def attest(self, request: Request, pk: int) -> Response:
        """For users and manual deployment targets. Requires `deploy_to_environment`."""
        self._get_deployment(pk)
        submit_manual_result(pk, **self.validate_body(AttestationSerializer), by=self.caller)
        return Response(DeploymentSerializer(self._get_deployment(pk)).data)

    def _get_deployment(self, pk: int) -> Deployment:
        rows = Deployment.objects.visible_to(self.caller).prefetch_related("steps")
        related = rows.select_related("environment__project", "change_request__release")
        return get_or_not_found(related.filter(pk=pk), f"no deployment {pk}")


class ResultCallbackView(BaseApiView):
    """``deployments/{id}/report/``: authenticated by the callback token only."""

    authentication_classes = []
    permission_classes = [AllowAny]

    @api_operation(
        "deployments",
        "Report the result of a webhook deployment",
        name="deployments_report",
        body=ReportSerializer,
        status=204,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Authenticate with the callback token from the signed webhook. The token is valid for one report."""
        report_result(pk, **self.validate_body(ReportSerializer))
        return Response(status=204)
