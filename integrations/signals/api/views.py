"""``signal-sources/`` and ``signals/``."""

from typing import Any, Final

import orjson
from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.permissions import AllowAny
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.endpoint import Endpoint, one
from catalog.api.strict import Choice, StrictSerializer, Text
from catalog.models import TokenScope as Scope
from integrations.signals.actions.create_source import create_source
from integrations.signals.actions.end_source import end_source
from integrations.signals.actions.take_signals import sender, take_signals
from integrations.signals.errors import SignalRefused
from integrations.signals.models import Reaction, Signal, SignalSource, SignalState
from integrations.signals.registry import choices
from integrations.signals.signed import check_signature
from models_registry.models import Severity

LARGEST: Final = 1024 * 1024
"""Bytes of one body."""


class SourceSerializer(serializers.Serializer[Any]):
    """A monitor that may post signals."""

    name = serializers.CharField()
    kind = serializers.CharField()
    project = serializers.CharField(
        source="project.slug", allow_null=True, default=None, help_text="Null: every project."
    )
    mapping = serializers.DictField(child=serializers.CharField())
    reaction = serializers.ChoiceField(Reaction.choices)
    created_at = serializers.DateTimeField()
    ended_at = serializers.DateTimeField(allow_null=True)
    heard_at = serializers.DateTimeField(allow_null=True)
    trouble = serializers.CharField(help_text="Why its last body was not understood.")


class SourceWithTokenSerializer(SourceSerializer):
    """The same with its token, which is shown this once."""

    token = serializers.CharField()


class NewSourceSerializer(StrictSerializer):
    """Who is to send signals, and what follows from them."""

    name = Text(max_length=63)
    kind = Choice(choices())
    project = Text(max_length=63, required=False, help_text="Without one, every project.")
    mapping = serializers.DictField(
        child=Text(max_length=200, allow_blank=True),
        required=False,
        help_text='Of the kind mapping: where in the body things stand, such as {"key": "monitor.id"}.',
    )
    reaction = Choice(Reaction.choices, required=False)


class SignalSerializer(serializers.Serializer[Any]):
    """What a monitor said."""

    id = serializers.IntegerField()
    source = serializers.CharField(source="source.name")  # type: ignore[assignment]  # the signal's own
    key = serializers.CharField()
    state = serializers.ChoiceField(SignalState.choices)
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
        help_text="Null where its labels name nothing that is known here.",
    )
    started_at = serializers.DateTimeField()
    ended_at = serializers.DateTimeField(allow_null=True)
    consequence = serializers.CharField(help_text="What was done about it, or why nothing was.")


class SaidSerializer(serializers.Serializer[Any]):
    """What a monitor sends by itself; what is in it depends on the source's kind."""

    alerts = serializers.ListField(child=serializers.DictField(), required=False)


class TakenSignalsSerializer(serializers.Serializer[Any]):
    """How much of a body was understood."""

    taken = serializers.IntegerField()


class SignalFilter(filters.FilterSet):
    """Which signals."""

    state = filters.ChoiceFilter(choices=SignalState.choices)
    source = filters.CharFilter("source__name")
    project = filters.CharFilter("environment__project__slug")
    environment = filters.CharFilter("environment__name", "now_or_formerly")


class SourcesView(Endpoint):
    """``signal-sources/``."""

    queryset = SignalSource.objects.none()
    required_scope = Scope.ADMIN

    @call(
        "signals",
        "List who may send signals",
        name="signal_sources_list",
        answer=SourceSerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Those of the projects that you see; ended ones too."""
        visible = SignalSource.objects.visible_to(self.caller).select_related("project")
        return self.listed(visible, SourceSerializer)

    @call(
        "signals",
        "Let a monitor send signals",
        name="signal_sources_create",
        body=NewSourceSerializer,
        answer=SourceWithTokenSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request) -> Response:
        """Needs ``manage_project``. The answer holds the token with which it posts to ``signals/{name}/``."""
        fields = self.body(NewSourceSerializer)
        slug = fields.pop("project", None)
        project = self.project(slug) if slug else None
        source, token = create_source(**fields, project=project, by=self.caller)
        return Response({**SourceSerializer(source).data, "token": token}, status=201)


class SourceView(Endpoint):
    """``signal-sources/{name}/``."""

    required_scope = Scope.ADMIN

    def source(self, name: str) -> SignalSource:
        """Return the source that the address names.

        Raises:
            NotFound: there is none, or the caller may not see it.
        """
        visible = SignalSource.objects.visible_to(self.caller).select_related("project")
        return one(visible.filter(name=name), f"no signal source {name}")

    @call(
        "signals",
        "Read who sends signals",
        name="signal_sources_read",
        answer=SourceSerializer,
    )
    def get(self, request: Request, name: str) -> Response:
        """With its last trouble."""
        return Response(SourceSerializer(self.source(name)).data)

    @call(
        "signals",
        "Take no more signals from a monitor",
        name="signal_sources_end",
        status=204,
        scope=Scope.ADMIN,
    )
    def delete(self, request: Request, name: str) -> Response:
        """What it said stays to be read."""
        end_source(self.source(name), by=self.caller)
        return Response(status=204)


class SignalsView(Endpoint):
    """``signals/``."""

    queryset = Signal.objects.none()
    filterset_class = SignalFilter

    @call(
        "signals",
        "List what monitors said",
        name="signals_list",
        answer=SignalSerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Newest first. With those that name nothing that is known here."""
        visible = Signal.objects.visible_to(self.caller)
        return self.listed(
            visible.select_related("source", "environment__project"), SignalSerializer
        )


class TakeView(Endpoint):
    """``signals/{source}/``: no account calls here, the source's token is the permission."""

    authentication_classes = []
    permission_classes = [AllowAny]

    @call(
        "signals",
        "Take what a monitor says",
        name="signals_take",
        body=SaidSerializer,
        answer=TakenSignalsSerializer,
        status=202,
    )
    def post(self, request: Request, source: str) -> Response:
        """With the source's token as bearer. The body is what the monitor sends by itself."""
        scheme, _, said = request.headers.get("Authorization", "").partition(" ")
        token = said.strip() if scheme.lower() == "bearer" else ""
        known = sender(source, token)
        # Not request.data: monitors name all kinds of content types.
        raw: bytes = request.stream.read(LARGEST + 1) if request.stream else b""
        if len(raw) > LARGEST:
            raise SignalRefused(f"A body has at most {LARGEST} bytes.")
        check_signature(known, request.headers, raw, token)
        try:
            body = orjson.loads(raw)
        except orjson.JSONDecodeError as error:
            raise SignalRefused("The body is not JSON.") from error
        return Response({"taken": take_signals(known, body)}, status=202)
