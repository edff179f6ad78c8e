"""API endpoints for alert sources (``signal-sources/``) and alerts (``signals/``)."""

from typing import Any, Final

import orjson
from django_filters import rest_framework as filters
from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers
from rest_framework.permissions import AllowAny
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.confirmable import ConfirmableSerializer
from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.openapi import api_operation
from catalog.api.strict import StrictCharField, StrictChoiceField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Delete, Get, Post
from integrations.alerts.actions.create_source import create_alert_source
from integrations.alerts.actions.disable_source import disable_source
from integrations.alerts.actions.receive_alerts import authenticate_source, receive_alerts
from integrations.alerts.errors import InvalidAlertPayload
from integrations.alerts.models import AlertState, Reaction, Signal, SignalSource
from integrations.alerts.registry import get_source_type_choices
from integrations.alerts.webhook_signature import check_signature
from models_registry.models import Severity

MAX_BODY_BYTES: Final = 1024 * 1024


@extend_schema_serializer(component_name="Source")
class AlertSourceSerializer(ConfirmableSerializer):
    """A monitoring system that can send alerts."""

    name = serializers.CharField()
    kind = serializers.CharField()
    project = serializers.CharField(
        source="project.slug", allow_null=True, default=None, help_text="Null means all projects."
    )
    mapping = serializers.DictField(child=serializers.CharField())
    reaction = serializers.ChoiceField(Reaction.choices)
    created_at = serializers.DateTimeField()
    ended_at = serializers.DateTimeField(allow_null=True)
    heard_at = serializers.DateTimeField(allow_null=True)
    trouble = serializers.CharField(help_text="Why the last payload was rejected, if it was.")


@extend_schema_serializer(component_name="SourceWithToken")
class AlertSourceWithTokenSerializer(AlertSourceSerializer):
    """An alert source with its token, which is shown only once."""

    token = serializers.CharField()


@extend_schema_serializer(component_name="NewSource")
class NewAlertSourceSerializer(StrictSerializer):
    """A new alert source and its automatic reaction."""

    name = StrictCharField(max_length=63)
    kind = StrictChoiceField(get_source_type_choices())
    project = StrictCharField(max_length=63, required=False, help_text="Defaults to all projects.")
    mapping = serializers.DictField(
        child=StrictCharField(max_length=200, allow_blank=True),
        required=False,
        help_text='For the kind `mapping`: the payload path of each field, such as {"key": "monitor.id"}.',
    )
    reaction = StrictChoiceField(Reaction.choices, required=False)


@extend_schema_serializer(component_name="Signal")
class AlertSerializer(serializers.Serializer[Any]):
    """An alert received from a monitoring system."""

    id = serializers.IntegerField()
    source = serializers.CharField(source="source.name")  # type: ignore[assignment]  # shadows Field.source
    key = serializers.CharField()
    state = serializers.ChoiceField(AlertState.choices)
    severity = serializers.ChoiceField(Severity.choices)
    title = serializers.CharField()
    link = serializers.CharField()
    labels = serializers.DictField(child=serializers.CharField())
    project = serializers.CharField(
        source="environment.project.slug", allow_null=True, default=None
    )
    environment = serializers.CharField(
        source="environment.name",
        allow_null=True,
        default=None,
        help_text="Null if the alert's labels match no environment.",
    )
    started_at = serializers.DateTimeField()
    ended_at = serializers.DateTimeField(allow_null=True)
    consequence = serializers.CharField(help_text="The automatic reaction, or why there was none.")


@extend_schema_serializer(component_name="Said")
class AlertPayloadSerializer(serializers.Serializer[Any]):
    """The monitoring system's webhook payload. Its format depends on the source's kind."""

    alerts = serializers.ListField(child=serializers.DictField(), required=False)


@extend_schema_serializer(component_name="TakenSignals")
class ReceivedAlertsSerializer(serializers.Serializer[Any]):
    """The number of alerts in the payload."""

    taken = serializers.IntegerField()


class AlertFilter(filters.FilterSet):
    """Filters for the alert list."""

    state = filters.ChoiceFilter(choices=AlertState.choices)
    source = filters.CharFilter("source__name")
    project = filters.CharFilter("environment__project__slug")
    environment = filters.CharFilter("environment__name", "now_or_formerly")


class AlertSourceViewSet(BaseViewSet):
    """The systems that send alerts."""

    tag = "signals"
    operation_prefix = "signal_sources"
    serializer_class = AlertSourceSerializer

    @Get("List alert sources")
    def list(self, request: Request) -> Response:
        """Returns the sources of the projects you can view, including disabled ones."""
        visible = SignalSource.objects.visible_to(self.caller).select_related("project")
        return self.list_response(visible, AlertSourceSerializer)

    @Post(
        "Create an alert source",
        body=NewAlertSourceSerializer,
        response=AlertSourceWithTokenSerializer,
        status=201,
    )
    def create(self, request: Request) -> Response:
        """Requires ``manage_project``. The response includes the token for ``signals/{name}/``."""
        fields = self.validate_body(NewAlertSourceSerializer)
        slug = fields.pop("project", None)
        project = self.get_project(slug) if slug else None
        source, token = create_alert_source(**fields, project=project, by=self.caller)
        return Response({**AlertSourceSerializer(source).data, "token": token}, status=201)

    @Get("Get an alert source")
    def read(self, request: Request, name: str) -> Response:
        """Includes the last error."""
        return Response(AlertSourceSerializer(self.source(name)).data)

    @Delete("Disable an alert source", status=204)
    def end(self, request: Request, name: str) -> Response:
        """The source's existing alerts are kept."""
        disable_source(self.source(name), by=self.caller)
        return Response(status=204)

    def source(self, name: str) -> SignalSource:
        """Return the source in the URL.

        Raises:
            NotFound: the source does not exist or is not visible to the caller.
        """
        visible = SignalSource.objects.visible_to(self.caller).select_related("project")
        return get_or_not_found(visible.filter(name=name), f"no alert source {name}")


class AlertsView(BaseApiView):
    """``signals/``."""

    queryset = Signal.objects.none()
    filterset_class = AlertFilter

    @api_operation(
        "signals",
        "List alerts",
        name="signals_list",
        response=AlertSerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Newest first, including alerts that match no environment."""
        visible = Signal.objects.visible_to(self.caller)
        return self.list_response(
            visible.select_related("source", "environment__project"), AlertSerializer
        )


class AlertWebhookView(BaseApiView):
    """``signals/{source}/``: authenticated by the source's token, not by an account."""

    authentication_classes = []
    permission_classes = [AllowAny]

    @api_operation(
        "signals",
        "Receive alerts",
        name="signals_take",
        body=AlertPayloadSerializer,
        response=ReceivedAlertsSerializer,
        status=202,
    )
    def post(self, request: Request, source: str) -> Response:
        """Send the source's token as a bearer token, and the monitoring system's native payload."""
        scheme, _, credentials = request.headers.get("Authorization", "").partition(" ")
        token = credentials.strip() if scheme.lower() == "bearer" else ""
        alert_source = authenticate_source(source, token)
        # Avoid request.data, because monitoring systems send arbitrary content types.
        raw: bytes = request.stream.read(MAX_BODY_BYTES + 1) if request.stream else b""
        if len(raw) > MAX_BODY_BYTES:
            raise InvalidAlertPayload(f"The request body is larger than {MAX_BODY_BYTES} bytes.")
        check_signature(alert_source, request.headers, raw, token)
        try:
            body = orjson.loads(raw)
        except orjson.JSONDecodeError as error:
            raise InvalidAlertPayload("The request body is not valid JSON.") from error
        return Response({"taken": receive_alerts(alert_source, body)}, status=202)
