"""API for quarantines, which are called ``bars`` in routes and fields."""

from typing import Any

from django_filters import rest_framework as filters
from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.endpoint import Endpoint, one
from catalog.api.strict import StrictSerializer, Text
from catalog.models import ArtifactVersion, Bar, BarredKind
from catalog.models import TokenScope as Scope
from releases.actions.bar import bar
from releases.actions.lift_bar import lift_bar
from releases.models import Release


@extend_schema_serializer(component_name="Bar")
class QuarantineSerializer(serializers.Serializer[Any]):
    """A quarantine on a digest. It covers everything that contains the digest, under any name."""

    id = serializers.IntegerField()
    kind = serializers.ChoiceField(BarredKind.choices)
    digest = serializers.CharField(
        help_text="The digest of the artifact version or of the release's content, depending on `kind`."
    )
    label = serializers.CharField(  # type: ignore[assignment]  # shadows a base class attribute
        source="visible_label",
        help_text=(
            "The content's name when it was quarantined, or its short digest if you cannot view "
            "the project."
        ),
    )
    project = serializers.CharField(
        source="visible_project", help_text="Empty if you cannot see the project."
    )
    everywhere = serializers.BooleanField(
        help_text="Whether the quarantine applies to all projects."
    )
    reason = serializers.CharField()
    barred_by = serializers.CharField(source="barred_by.username")
    barred_at = serializers.DateTimeField()
    lifted_by = serializers.CharField(source="lifted_by.username", allow_null=True, default=None)
    lifted_at = serializers.DateTimeField(allow_null=True)
    why_lifted = serializers.CharField()


@extend_schema_serializer(component_name="NewBar")
class NewQuarantineSerializer(StrictSerializer):
    """The reason for a quarantine and whether it applies to all projects."""

    reason = Text(max_length=2000)
    everywhere = serializers.BooleanField(required=False)


@extend_schema_serializer(component_name="Lift")
class RemoveQuarantineSerializer(StrictSerializer):
    """The reason for removing a quarantine."""

    reason = Text(max_length=2000)


class BarFilter(filters.FilterSet):
    project = filters.CharFilter("visible_project")
    digest = filters.CharFilter("digest")
    standing = filters.BooleanFilter("lifted_at", lookup_expr="isnull")


class BarsView(Endpoint):
    """``bars/``."""

    queryset = Bar.objects.none()
    filterset_class = BarFilter

    @call("bars", "List quarantines", name="bars_list", answer=QuarantineSerializer(many=True))
    def get(self, request: Request) -> Response:
        """Covers the projects you can view, newest first.

        Use ``standing=true`` to omit removed quarantines.
        """
        return self.listed(_visible(self), QuarantineSerializer)


class BarView(Endpoint):
    """``bars/{id}/``."""

    @call("bars", "Get a quarantine", name="bars_read", answer=QuarantineSerializer)
    def get(self, request: Request, pk: int) -> Response:
        """Returns the quarantine and its reason."""
        return Response(
            QuarantineSerializer(one(_visible(self).filter(pk=pk), f"no quarantine {pk}")).data
        )


class LiftBarView(Endpoint):
    """``bars/{id}/lift/``."""

    required_scope = Scope.RELEASES

    @call(
        "bars",
        "Remove a quarantine",
        name="bars_lift",
        body=RemoveQuarantineSerializer,
        answer=QuarantineSerializer,
        scope=Scope.RELEASES,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Requires ``bar_content`` in the quarantine's project. Earlier approvals must be given again."""
        quarantine = one(_visible(self).filter(pk=pk), f"no quarantine {pk}")
        removed = lift_bar(quarantine, **self.body(RemoveQuarantineSerializer), by=self.caller)
        return Response(_serialize(self, removed))


class BarReleaseView(Endpoint):
    """``releases/{id}/bar/``."""

    required_scope = Scope.RELEASES

    @call(
        "bars",
        "Quarantine a release",
        name="releases_bar",
        body=NewQuarantineSerializer,
        answer=QuarantineSerializer,
        status=201,
        scope=Scope.RELEASES,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Requires ``bar_content`` in the project.

        Stops change requests for the same content under any name.
        """
        visible = Release.objects.visible_to(self.caller).select_related("project")
        release = one(visible.filter(pk=pk), f"no release {pk}")
        quarantine = bar(release, **self.body(NewQuarantineSerializer), by=self.caller)
        return Response(_serialize(self, quarantine), status=201)


class BarVersionView(Endpoint):
    """``artifact-versions/{id}/bar/``."""

    required_scope = Scope.RELEASES

    @call(
        "bars",
        "Quarantine an artifact version",
        name="artifact_versions_bar",
        body=NewQuarantineSerializer,
        answer=QuarantineSerializer,
        status=201,
        scope=Scope.RELEASES,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Requires ``bar_content`` in the project. Applies to every release that contains the same digest."""
        visible = ArtifactVersion.objects.visible_to(self.caller).select_related(
            "artifact__project"
        )
        version = one(visible.filter(pk=pk), f"no artifact version {pk}")
        quarantine = bar(version, **self.body(NewQuarantineSerializer), by=self.caller)
        return Response(_serialize(self, quarantine), status=201)


def _serialize(view: Endpoint, row: Bar) -> Any:
    return QuarantineSerializer(_visible(view).get(pk=row.pk)).data


def _visible(view: Endpoint) -> Any:
    return Bar.objects.redacted_for(view.caller).select_related("project", "barred_by", "lifted_by")
