"""Bars: what was found to be bad, everywhere at once."""

from typing import Any

from django_filters import rest_framework as filters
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


class BarSerializer(serializers.Serializer[Any]):
    """A bar on one content. Whatever contains it is barred too, under every name."""

    id = serializers.IntegerField()
    kind = serializers.ChoiceField(BarredKind.choices)
    digest = serializers.CharField(
        help_text="Of the artifact version, or of the release's content; see `kind`."
    )
    label = serializers.CharField(  # type: ignore[assignment]  # a field's name that the base class uses otherwise
        source="visible_label",
        help_text="Its name where it was barred; the short digest if you cannot see that project.",
    )
    project = serializers.CharField(
        source="visible_project", help_text="Empty if you cannot see the project."
    )
    everywhere = serializers.BooleanField(help_text="It holds in all other projects too.")
    reason = serializers.CharField()
    barred_by = serializers.CharField(source="barred_by.username")
    barred_at = serializers.DateTimeField()
    lifted_by = serializers.CharField(source="lifted_by.username", allow_null=True, default=None)
    lifted_at = serializers.DateTimeField(allow_null=True)
    why_lifted = serializers.CharField()


class NewBarSerializer(StrictSerializer):
    """Why; and whether it shall hold in every project."""

    reason = Text(max_length=2000)
    everywhere = serializers.BooleanField(required=False)


class LiftSerializer(StrictSerializer):
    """Why it may be used again."""

    reason = Text(max_length=2000)


class BarFilter(filters.FilterSet):
    """Which bars."""

    project = filters.CharFilter("visible_project")
    digest = filters.CharFilter("digest")
    standing = filters.BooleanFilter("lifted_at", lookup_expr="isnull")


class BarsView(Endpoint):
    """``bars/``."""

    queryset = Bar.objects.none()
    filterset_class = BarFilter

    @call("bars", "List what is barred", name="bars_list", answer=BarSerializer(many=True))
    def get(self, request: Request) -> Response:
        """In the projects that you see, newest first; lifted ones too, unless ``standing=true``."""
        return self.listed(_visible(self), BarSerializer)


class BarView(Endpoint):
    """``bars/{id}/``."""

    @call("bars", "Read a bar", name="bars_read", answer=BarSerializer)
    def get(self, request: Request, pk: int) -> Response:
        """With the reason."""
        return Response(BarSerializer(one(_visible(self).filter(pk=pk), f"no bar {pk}")).data)


class LiftBarView(Endpoint):
    """``bars/{id}/lift/``."""

    required_scope = Scope.RELEASES

    @call(
        "bars",
        "Lift a bar",
        name="bars_lift",
        body=LiftSerializer,
        answer=BarSerializer,
        scope=Scope.RELEASES,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Needs ``bar_content`` there. Whoever signed before signs again."""
        found = one(_visible(self).filter(pk=pk), f"no bar {pk}")
        lifted = lift_bar(found, **self.body(LiftSerializer), by=self.caller)
        return Response(_serialize(self, lifted))


class BarReleaseView(Endpoint):
    """``releases/{id}/bar/``."""

    required_scope = Scope.RELEASES

    @call(
        "bars",
        "Bar a release",
        name="releases_bar",
        body=NewBarSerializer,
        answer=BarSerializer,
        status=201,
        scope=Scope.RELEASES,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Needs ``bar_content`` in its project. Change requests for the same content stop, under any name."""
        visible = Release.objects.visible_to(self.caller).select_related("project")
        release = one(visible.filter(pk=pk), f"no release {pk}")
        made = bar(release, **self.body(NewBarSerializer), by=self.caller)
        return Response(_serialize(self, made), status=201)


class BarVersionView(Endpoint):
    """``artifact-versions/{id}/bar/``."""

    required_scope = Scope.RELEASES

    @call(
        "bars",
        "Bar an artifact version",
        name="artifact_versions_bar",
        body=NewBarSerializer,
        answer=BarSerializer,
        status=201,
        scope=Scope.RELEASES,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Needs ``bar_content`` in its project. Every release that contains the same digest is barred."""
        visible = ArtifactVersion.objects.visible_to(self.caller).select_related(
            "artifact__project"
        )
        version = one(visible.filter(pk=pk), f"no artifact version {pk}")
        made = bar(version, **self.body(NewBarSerializer), by=self.caller)
        return Response(_serialize(self, made), status=201)


def _serialize(view: Endpoint, row: Bar) -> Any:
    return BarSerializer(_visible(view).get(pk=row.pk)).data


def _visible(view: Endpoint) -> Any:
    return Bar.objects.redacted_for(view.caller).select_related("project", "barred_by", "lifted_by")
