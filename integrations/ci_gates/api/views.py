"""API endpoints for managing CI connections and for calling the gate."""

from typing import Any, Final
from uuid import UUID

from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers
from rest_framework.permissions import AllowAny
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.openapi import api_operation, query_parameter
from catalog.api.viewsets import BaseViewSet, Delete, Get, Post
from catalog.errors import NotPermitted
from catalog.models import ApiToken
from catalog.models import TokenScope as Scope
from common.public_url import build_public_url
from deployments.api.deployments import DeploymentSummarySerializer
from integrations.ci_gates.actions.check_gate import check_gate, poll_gate
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_gates.actions.disconnect import disconnect_ci_system
from integrations.ci_gates.actions.receive_webhook import receive_gate_webhook
from integrations.ci_gates.actions.report_result import report_result
from integrations.ci_gates.api.authentication import GATE_AUTHENTICATION
from integrations.ci_gates.api.serializers import (
    ClearanceSerializer,
    ConnectedGateSerializer,
    GateCheckSerializer,
    GateDecisionSerializer,
    GatePollSerializer,
    GateRequestSerializer,
    NewGateSerializer,
    RunResultSerializer,
)
from integrations.ci_gates.errors import WebhookRejected
from integrations.ci_gates.models import GateConnection, GateRequest
from releases.clearance import check_clearance
from releases.models import ChangeRequest

MAX_BODY_BYTES: Final = 1024 * 1024


class GateConnectionViewSet(BaseViewSet):
    """The CI systems that are connected to a project."""

    tag = "gates"
    serializer_class = ConnectedGateSerializer

    @Get("List connected CI systems")
    def list(self, request: Request, slug: str) -> Response:
        """Returns the project's active connections."""
        rows = GateConnection.objects.filter(project=self.get_project(slug), ended_at=None)
        return self.list_response(
            rows.select_related("project", "environment"), ConnectedGateSerializer
        )

    @Post("Connect a CI system", body=NewGateSerializer, status=201)
    def connect(self, request: Request, slug: str) -> Response:
        """Requires ``manage_project``."""
        project = self.get_project(slug)
        connection = connect_ci_system(
            project, **self.validate_body(NewGateSerializer), by=self.caller
        )
        return Response(ConnectedGateSerializer(connection).data, status=201)

    @Delete("Disconnect a CI system", status=204)
    def disconnect(self, request: Request, pk: int) -> Response:
        """Gatehouse stops sending decisions to the system."""
        disconnect_ci_system(pk, by=self.caller)
        return Response(status=204)


class GateRequestsView(BaseApiView):
    """``projects/{slug}/gate-requests/``."""

    queryset = GateRequest.objects.none()

    @api_operation(
        "gates",
        "List gate requests",
        name="gate_requests_list",
        response=GateRequestSerializer(many=True),
    )
    def get(self, request: Request, slug: str) -> Response:
        """Newest first, with their decisions."""
        rows = GateRequest.objects.filter(connection__project=self.get_project(slug))
        return self.list_response(rows, GateRequestSerializer)


class GateCheckView(BaseApiView):
    """``projects/{slug}/environments/{name}/gate/``."""

    authentication_classes = GATE_AUTHENTICATION
    required_scope = Scope.CHANGES
    serves_deployment_jobs = True
    writes_on_get = True

    @api_operation(
        "gates",
        "Check whether a run may deploy now",
        name="gates_ask",
        body=GateCheckSerializer,
        response=GateDecisionSerializer,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, slug: str, name: str) -> Response:
        """Repeat the call while the decision is ``pending``. Only one run can use an approval."""
        environment = self.get_environment(slug, name)
        decision = check_gate(
            environment, **self.validate_body(GateCheckSerializer), by=self.caller
        )
        location = build_public_url(request, f"{request.path}?request={decision.gate_request}")
        return Response(GateDecisionSerializer(decision).data, headers={"Location": location})

    @api_operation(
        "gates",
        "Repeat a gate request",
        name="gates_ask_again",
        response=GateDecisionSerializer,
        parameters=[query_parameter("request", int, "From the `Location` header of the POST.")],
        scope=Scope.CHANGES,
    )
    def get(self, request: Request, slug: str, name: str) -> Response:
        """For systems that poll with GET, such as Spinnaker. Like the POST, it can use up the approval."""
        environment = self.get_environment(slug, name)
        # A GET is otherwise open to browser sessions without a CSRF check.
        if not isinstance(request.auth, ApiToken):
            raise NotPermitted(
                "This call can use up an approval, so it needs a token with the scope 'changes'.",
                extra={"required_scope": str(Scope.CHANGES)},
            )
        params = GatePollSerializer(data=request.query_params.dict())
        params.is_valid(raise_exception=True)
        decision = poll_gate(environment, params.validated_data["request"], by=self.caller)
        return Response(
            GateDecisionSerializer(decision).data, headers={"Cache-Control": "no-store"}
        )


class RunResultView(BaseApiView):
    """``projects/{slug}/environments/{name}/gate/result/``."""

    authentication_classes = GATE_AUTHENTICATION
    required_scope = Scope.CHANGES
    serves_deployment_jobs = True

    @api_operation(
        "gates",
        "Report a run's deployment result",
        name="gates_report_result",
        body=RunResultSerializer,
        response=DeploymentSummarySerializer,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, slug: str, name: str) -> Response:
        """For the run that used the approval, in an environment with a manual target."""
        environment = self.get_environment(slug, name)
        deployment = report_result(
            environment, **self.validate_body(RunResultSerializer), by=self.caller
        )
        return Response(DeploymentSummarySerializer(deployment).data)


class ClearanceView(BaseApiView):
    """``change-requests/{number}/clearance/``."""

    @api_operation(
        "change requests",
        "Check whether a change may be deployed now",
        name="change_requests_clearance",
        response=ClearanceSerializer,
    )
    def get(self, request: Request, number: int) -> Response:
        """Evaluated at request time. Unlike `gate/`, this does not use up the approval."""
        rows = ChangeRequest.objects.visible_to(self.caller).filter(pk=number)
        change_request = get_or_not_found(rows, f"no change request CR-{number}")
        return Response(ClearanceSerializer(check_clearance(change_request)).data)


@extend_schema_serializer(component_name="GateCall")
class GateWebhookSerializer(serializers.Serializer[Any]):
    """The CI system's webhook payload."""


@extend_schema_serializer(component_name="TakenCall")
class GateWebhookResponseSerializer(serializers.Serializer[Any]):
    """The result of processing the webhook."""

    detail = serializers.CharField()


class GateWebhookView(BaseApiView):
    """``gate-calls/{key}/``: authenticated by the webhook signature, not by an account."""

    authentication_classes = []
    permission_classes = [AllowAny]

    @api_operation(
        "gates",
        "Receive a CI system's webhook",
        name="gate_calls_take",
        body=GateWebhookSerializer,
        response=GateWebhookResponseSerializer,
    )
    def post(self, request: Request, key: UUID) -> Response:
        """The signature covers the raw body. The decision is sent later in a callback.

        Returns `200` because Terraform retries on any other status.
        """
        body: bytes = request.stream.read(MAX_BODY_BYTES + 1) if request.stream else b""
        if len(body) > MAX_BODY_BYTES:
            raise WebhookRejected(f"The request body is larger than {MAX_BODY_BYTES} bytes.")
        return Response({"detail": receive_gate_webhook(key, request.headers, body)})
