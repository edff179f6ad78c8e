"""API for quarantines, which are called ``bars`` in routes and fields."""

from typing import Any

from django_filters import rest_framework as filters
from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.models import ArtifactVersion, Bar, QuarantineKind
from catalog.models import TokenScope as Scope
from releases.actions.add_quarantine import add_quarantine
from releases.actions.remove_quarantine import remove_quarantine
from releases.models import Release


@extend_schema_serializer(component_name="Bar")
class QuarantineSerializer(serializers.Serializer[Any]):
    """A quarantine on a digest. It covers everything that contains the digest, under any name."""

    id = serializers.IntegerField()
    kind = serializers.ChoiceField(QuarantineKind.choices)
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

    reason = StrictCharField(max_length=2000)
    everywhere = serializers.BooleanField(required=False)


@extend_schema_serializer(component_name="Lift")
class RemoveQuarantineSerializer(StrictSerializer):
    """The reason for removing a quarantine."""

    reason = StrictCharField(max_length=2000)


class QuarantineFilter(filters.FilterSet):
    project = filters.CharFilter("visible_project")
    digest = filters.CharFilter("digest")
    standing = filters.BooleanFilter("lifted_at", lookup_expr="isnull")


class QuarantineViewSet(BaseViewSet):
    """Quarantines of releases and artifact versions."""

    tag = "bars"
    serializer_class = QuarantineSerializer
    filterset_class = QuarantineFilter

    @Get("List quarantines")
    def list(self, request: Request) -> Response:
        """Covers the projects you can view, newest first.

        Use ``standing=true`` to omit removed quarantines.
        """
        return self.list_response(_get_visible_quarantines(self), QuarantineSerializer)

    @Get("Get a quarantine")
    def read(self, request: Request, pk: int) -> Response:
        """Returns the quarantine and its reason."""
        return Response(
            QuarantineSerializer(
                get_or_not_found(
                    _get_visible_quarantines(self).filter(pk=pk), f"no quarantine {pk}"
                )
            ).data
        )

    @Post(
        "Remove a quarantine",
        name="bars_lift",
        body=RemoveQuarantineSerializer,
        scope=Scope.RELEASES,
    )
    def remove(self, request: Request, pk: int) -> Response:
        """Requires ``bar_content`` in the quarantine's project. Earlier approvals must be given again."""
        quarantine = get_or_not_found(
            _get_visible_quarantines(self).filter(pk=pk), f"no quarantine {pk}"
        )
        removed = remove_quarantine(
            quarantine, **self.validate_body(RemoveQuarantineSerializer), by=self.caller
        )
        return Response(_serialize(self, removed))

    @Post(
        "Quarantine a release",
        name="releases_bar",
        body=NewQuarantineSerializer,
        status=201,
        scope=Scope.RELEASES,
    )
    def add_for_release(self, request: Request, pk: int) -> Response:
        """Requires ``add_quarantine`` in the project.

        Stops change requests for the same content under any name.
        """
        visible = Release.objects.visible_to(self.caller).select_related("project")
        release = get_or_not_found(visible.filter(pk=pk), f"no release {pk}")
        quarantine = add_quarantine(
            release, **self.validate_body(NewQuarantineSerializer), by=self.caller
        )
        return Response(_serialize(self, quarantine), status=201)

    @Post(
        "Quarantine an artifact version",
        name="artifact_versions_bar",
        body=NewQuarantineSerializer,
        status=201,
        scope=Scope.RELEASES,
    )
    def add_for_version(self, request: Request, pk: int) -> Response:
        """Requires ``add_quarantine`` in the project. Applies to every release with the same digest."""
        visible = ArtifactVersion.objects.visible_to(self.caller).select_related(
            "artifact__project"
        )
        version = get_or_not_found(visible.filter(pk=pk), f"no artifact version {pk}")
        quarantine = add_quarantine(
            version, **self.validate_body(NewQuarantineSerializer), by=self.caller
        )
        return Response(_serialize(self, quarantine), status=201)


def _serialize(view: BaseApiView, row: Bar) -> Any:
    return QuarantineSerializer(_get_visible_quarantines(view).get(pk=row.pk)).data


def _get_visible_quarantines(view: BaseApiView) -> Any:
    return Bar.objects.redacted_for(view.caller).select_related("project", "barred_by", "lifted_by")
