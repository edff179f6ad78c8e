"""How fast and how safe changes arrive."""

from datetime import timedelta
from typing import Any, Final

from django.http import Http404
from django.utils import timezone
from drf_spectacular.types import OpenApiTypes
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from assurance.delivery.measures import measured
from catalog.api.describe import call, query
from catalog.api.endpoint import Endpoint
from catalog.api.strict import Choice, Moment, StrictSerializer, Text
from catalog.errors import InvalidInput
from catalog.models import Project, Team, Tier

USUAL: Final = timedelta(days=30)


class MeasuresSerializer(serializers.Serializer[Any]):
    """The four measures; null where there was nothing to measure."""

    deployments = serializers.IntegerField(help_text="Changes that arrived.")
    per_day = serializers.FloatField()
    lead_seconds = serializers.FloatField(
        allow_null=True, help_text="The median from the build to the arrival."
    )
    failure_rate = serializers.FloatField(
        allow_null=True, help_text="Of all changes, those that failed or were rolled back."
    )
    restore_seconds = serializers.FloatField(
        allow_null=True, help_text="The median from an arrival to its rollback."
    )
    waited = serializers.DictField(
        child=serializers.FloatField(),
        help_text="Seconds that they waited together: for people, machines, the calendar, or blocked.",
    )


class DeliveredSerializer(serializers.Serializer[Any]):
    """Everything, and software beside what holds models."""

    begins = serializers.DateTimeField()
    ends = serializers.DateTimeField()
    all = MeasuresSerializer()
    software = MeasuresSerializer()
    models = MeasuresSerializer()


class _AskedSerializer(StrictSerializer):
    """Which time, whose, and where."""

    project = Text(max_length=63, required=False)
    team = Text(max_length=63, required=False)
    tier = Choice(Tier.choices, required=False)

    def get_fields(self) -> dict[str, serializers.Field[Any, Any, Any, Any]]:
        """Add those whose names are Python's own."""
        return {
            **super().get_fields(),
            "from": Moment(required=False),
            "to": Moment(required=False),
        }


class DeliveryView(Endpoint):
    """``delivery/``."""

    @call(
        "delivery",
        "Read how fast and how safe changes arrive",
        name="delivery_read",
        answer=DeliveredSerializer,
        parameters=[
            query("project", str, "Without one, all that you see."),
            query("team", str, "Only the projects in which this team has a role."),
            query("from", OpenApiTypes.DATETIME, "30 days before its end."),
            query("to", OpenApiTypes.DATETIME, "Now."),
            query("tier", str, "Only environments of this tier, such as production."),
        ],
    )
    def get(self, request: Request) -> Response:
        """DORA's four measures, and where the time went."""
        asked = _AskedSerializer(data=request.query_params.dict())
        asked.is_valid(raise_exception=True)
        said = asked.validated_data
        ends = said.get("to") or timezone.now()
        begins = said.get("from") or ends - USUAL
        if begins >= ends:
            raise InvalidInput.of("from", "It begins before it ends.")
        projects = Project.objects.visible_to(self.caller)
        if slug := said.get("project"):
            projects = projects.filter(pk=self.project(slug).pk)
        if slug := said.get("team"):
            team = Team.objects.filter(slug=slug).first()
            if team is None:
                raise Http404(f"There is no team {slug}.")
            projects = projects.of_team(team.pk)
        days = (ends - begins) / timedelta(days=1)
        found, _ = measured(
            list(projects.values_list("pk", flat=True)), begins, ends, tier=said.get("tier")
        )
        shown = {
            name: {**vars(each), "per_day": each.deployments / days} for name, each in found.items()
        }
        return Response(DeliveredSerializer({"begins": begins, "ends": ends, **shown}).data)
