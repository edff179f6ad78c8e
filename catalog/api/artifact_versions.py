"""REST API for artifact versions."""

from django.http import HttpResponse
from django_filters import rest_framework as filters
from rest_framework.request import Request

from catalog.actions.add_authors import add_authors
from catalog.actions.register_artifact_version import register_artifact_version
from catalog.actions.register_by_tag import register_by_tag
from catalog.api.artifact_version_queries import VERSION_LIST_QUERY, get_version_json
from catalog.api.artifact_version_serializers import (
    ArtifactVersionSerializer,
    MissingAuthorsSerializer,
    NewArtifactVersionSerializer,
)
from catalog.api.json_list import clean_filters
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.artifacts.claims import is_confirmed_ci
from catalog.artifacts.definitions import DEFINED_KINDS
from catalog.errors import DomainError, NotFound
from catalog.models import ArtifactKind, ArtifactVersion, User, UserKind
from catalog.models import TokenScope as Scope

_SOURCE_FIELDS = (
    "repository", "commit", "authors", "authors_since", "commits", "truncated", "build_url",
    "starting_commit", "earlier_authors", "paths", "other_commits", "changed_paths", "tag_object",
    "outside_commits",
)  # fmt: skip


class ArtifactVersionFilter(filters.FilterSet):
    """Filters for the artifact version list."""

    artifact = filters.CharFilter(
        "artifact__name", help_text="The artifact's name, or its name in a model registry."
    )
    kind = filters.ChoiceFilter(field_name="artifact__kind", choices=ArtifactKind.choices)
    version = filters.CharFilter("version")
    digest = filters.CharFilter("digest")
    trusted = filters.BooleanFilter(
        help_text="If true, confirmed CI gets only the versions whose source CI reported. It has no "
        "effect for other callers."
    )


class ProjectArtifactVersionViewSet(BaseViewSet):
    """The artifact versions of a project."""

    tag = "artifact versions"
    required_scope = Scope.ARTIFACTS
    serializer_class = ArtifactVersionSerializer
    filterset_class = ArtifactVersionFilter
    max_body_bytes = 24 * 1024 * 1024  # for the files of a folder

    @Get("List the artifact versions of a project")
    def list(self, request: Request, slug: str) -> HttpResponse:
        """Newest first."""
        filter_values = clean_filters(ArtifactVersionFilter, request.query_params)
        if filter_values.pop("trusted", False) and is_confirmed_ci(self.caller):
            filter_values["not_by"] = UserKind.PERSON.value
        return self.raw_list_response(
            VERSION_LIST_QUERY.build_fetcher([], {**filter_values, "of": self.get_project(slug).pk})
        )

    @Post(
        "Register an artifact version",
        body=NewArtifactVersionSerializer,
        status=201,
        other_statuses={200: "This version was already registered. Nothing changed."},
    )
    def register(self, request: Request, slug: str) -> HttpResponse:
        """Requires ``register_artifact``. Returns 409 if the label is registered with another digest."""
        project = self.get_project(slug)
        fields = self.validate_body(NewArtifactVersionSerializer)
        source = fields.pop("source", {})
        has_content = fields.keys() & {"digest", "definition"} or fields["kind"] in DEFINED_KINDS
        register = register_artifact_version if has_content else register_by_tag
        try:
            version, is_new = register(project, **fields, **source, by=self.caller)
        except DomainError as error:
            error.fields = {
                _to_request_field(name): errors for name, errors in error.fields.items()
            }
            raise
        return self.raw_json_response(get_version_json(version.pk), status=201 if is_new else 200)


class ArtifactVersionViewSet(BaseViewSet):
    """One artifact version."""

    tag = "artifact versions"
    serializer_class = ArtifactVersionSerializer

    @Get("Get an artifact version")
    def read(self, request: Request, pk: int) -> HttpResponse:
        """Looks up the version by ID."""
        return self.raw_json_response(get_version_json(get_visible_version(pk, self.caller).pk))

    @Post(
        "Add authors to an artifact version", body=MissingAuthorsSerializer, scope=Scope.ARTIFACTS
    )
    def add_authors(self, request: Request, pk: int) -> HttpResponse:
        """Requires ``register_artifact``.

        Authors cannot be removed, and you can no longer approve the version.
        """
        version = get_visible_version(pk, self.caller)
        fields = {"authors": [], **self.validate_body(MissingAuthorsSerializer)}
        add_authors(version, **fields, by=self.caller)
        return self.raw_json_response(get_version_json(pk))


def get_visible_version(pk: int, caller: User) -> ArtifactVersion:
    """Return the version, or raise ``NotFound`` if it does not exist or is not visible."""
    version = ArtifactVersion.objects.visible_to(caller).filter(pk=pk).first()
    if version is None:
        raise NotFound(f"There is no artifact version {pk} that you have access to.")
    return version


def _to_request_field(name: str) -> str:
    return f"source.{name}" if name.partition("[")[0] in _SOURCE_FIELDS else name
