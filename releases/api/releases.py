"""API for releases, which are immutable sets of artifact versions."""

from typing import Any, Final

from django.db.models import QuerySet
from django.http import HttpResponse
from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import get_or_not_found
from catalog.api.json_list import UTC_TIMESTAMP_SQL, JsonListQuery, clean_filters
from catalog.api.strict import StrictCharField, StrictIntegerField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.models import ArtifactVersion
from catalog.models import TokenScope as Scope
from catalog.models.quarantine import build_quarantines_sql
from common.db.compiled_query import compiled_query
from releases.actions.create_release import MAX_RELEASE_ITEMS, create_release
from releases.actions.release_version import release_version
from releases.models import Release, ReleaseItem
from releases.quarantine.lookup import is_quarantined_expression


class ReleaseItemSerializer(serializers.Serializer[Any]):
    """An artifact version in a release. ``id`` is the ID of the artifact version."""

    id = serializers.IntegerField(source="artifact_version_id")
    artifact = serializers.CharField(source="artifact_version.artifact.name")
    kind = serializers.CharField(source="artifact_version.artifact.kind")
    version = serializers.CharField(source="artifact_version.version")
    digest = serializers.CharField(source="artifact_version.digest")
    uri = serializers.CharField(source="artifact_version.uri")
    file_name = serializers.CharField(
        source="artifact_version.file_name", help_text="Set if it differs from `artifact`."
    )


class ReleaseSummarySerializer(serializers.Serializer[Any]):
    """A release in a list."""

    id = serializers.IntegerField()
    project = serializers.CharField(source="project.slug")
    version = serializers.CharField()
    content_digest = serializers.CharField()
    sealed_by = serializers.CharField(source="sealed_by.username")
    sealed_at = serializers.DateTimeField()
    barred = serializers.BooleanField(
        help_text="Whether the release or one of its artifacts is quarantined. See `bars/` for the reason."
    )


class ReleaseSerializer(ReleaseSummarySerializer):
    """A release. Releases with the same content have the same digest."""

    notes = serializers.CharField()
    items = serializers.SerializerMethodField()

    def get_items(self, release: Release) -> list[dict[str, Any]]:
        """Return the items sorted by artifact name, in one query."""
        return [
            dict(item) for item in ReleaseItemSerializer(_load_items(release.pk), many=True).data
        ]


class NewReleaseSerializer(StrictSerializer):
    """A release to create from the IDs of the project's artifact versions, at most one per artifact."""

    version = StrictCharField(max_length=128)
    artifact_versions = serializers.ListField(
        child=StrictIntegerField(), max_length=MAX_RELEASE_ITEMS
    )
    notes = StrictCharField(max_length=20000, required=False, allow_blank=True)
    rebuild = serializers.BooleanField(
        required=False,
        help_text="If it has new rebuilds of `version`, create it under a derived label, such as "
        "`1.4.2+rebuild.1`.",
    )


class NewVersionReleaseSerializer(StrictSerializer):
    """The notes of a new release. An existing release keeps its own."""

    notes = StrictCharField(max_length=20000, required=False, allow_blank=True)


class ReleaseFilter(filters.FilterSet):
    class Meta:
        model = Release
        fields = ["version", "content_digest"]


_LIST_QUERY: Final = JsonListQuery(
    key="r.id",
    source="releases_release r",
    document=f"""json_build_object(
        'id', r.id,
        'project', p.slug,
        'version', r.version,
        'content_digest', r.content_digest,
        'sealed_by', u.username,
        'sealed_at', {UTC_TIMESTAMP_SQL.format("r.sealed_at")},
        'barred', EXISTS ({build_quarantines_sql("r.content_digest", "r.project_id")}) OR EXISTS (
            SELECT FROM releases_releaseitem i
            JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
            WHERE i.release_id = r.id AND EXISTS ({build_quarantines_sql("v.digest", "r.project_id")})
        )
    )""",
    joins="""
        JOIN catalog_project p ON p.id = r.project_id
        JOIN catalog_user u ON u.id = r.sealed_by_id
    """,
    conditions={
        "of": "r.project_id = %(of)s",
        "version": "r.version = %(version)s",
        "content_digest": "r.content_digest = %(content_digest)s",
    },
)


class ReleaseViewSet(BaseViewSet):
    """Releases."""

    tag = "releases"
    serializer_class = ReleaseSerializer
    filterset_class = ReleaseFilter

    @Get("List the releases of a project", response=ReleaseSummarySerializer(many=True))
    def list(self, request: Request, slug: str) -> HttpResponse:
        """Sorted newest first."""
        project = self.get_project(slug)
        values = {**clean_filters(ReleaseFilter, request.query_params), "of": project.pk}
        return self.raw_list_response(_LIST_QUERY.build_fetcher([], values))

    @Post(
        "Create a release",
        name="releases_seal",
        body=NewReleaseSerializer,
        status=201,
        other_statuses={
            200: "A release with this version and content already exists. Nothing changed."
        },
        scope=Scope.RELEASES,
    )
    def create(self, request: Request, slug: str) -> Response:
        """Requires ``seal_release`` in the project.

        Returns 409 if the version exists with different content.
        """
        project = self.get_project(slug)
        release = create_release(
            project, **self.validate_body(NewReleaseSerializer), by=self.caller
        )
        return Response(_serialize_release(release.pk), status=201 if release.is_new else 200)

    @Get("Get a release")
    def read(self, request: Request, pk: int) -> Response:
        """Includes the release's artifact versions."""
        get_or_not_found(Release.objects.visible_to(self.caller).filter(pk=pk), f"no release {pk}")
        return Response(_serialize_release(pk))

    @Post(
        "Release one artifact version",
        name="artifact_versions_release",
        body=NewVersionReleaseSerializer,
        status=201,
        other_statuses={200: "A release with only this version already exists. Nothing changed."},
        scope=Scope.RELEASES,
    )
    def create_from_version(self, request: Request, pk: int) -> Response:
        """Requires ``seal_release``. A new release is named like ``credit-risk-3``."""
        visible = ArtifactVersion.objects.visible_to(self.caller).select_related(
            "artifact__project"
        )
        version = get_or_not_found(visible.filter(pk=pk), f"no artifact version {pk}")
        fields = self.validate_body(NewVersionReleaseSerializer)
        release = release_version(version, **fields, by=self.caller)
        return Response(_serialize_release(release.pk), status=201 if release.is_new else 200)


def _serialize_release(pk: int) -> dict[str, Any]:
    [release] = _load_release(pk)
    return dict(ReleaseSerializer(release).data)


@compiled_query("project", "sealed_by")
def _load_release(pk: int) -> QuerySet[Release]:
    return Release.objects.filter(pk=pk).annotate(barred=is_quarantined_expression())


@compiled_query("artifact_version", "artifact_version__artifact")
def _load_items(release_id: int) -> QuerySet[ReleaseItem]:
    return ReleaseItem.objects.filter(release=release_id).order_by(
        "artifact_version__artifact__name"
    )
