"""REST API for projects."""

from typing import Any

from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.create_project import create_project
from catalog.actions.update_project import update_project
from catalog.api.strict import StrictCharField, StrictChoiceField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Patch, Post
from catalog.artifacts.source_paths import MAX_PATH_LENGTH
from catalog.models import Project, RiskTier


class ProjectSerializer(serializers.Serializer[Any]):
    """A product that a team ships: software, models or both."""

    id = serializers.IntegerField()
    slug = serializers.CharField()
    name = serializers.CharField()
    description = serializers.CharField()
    risk_tier = serializers.ChoiceField(RiskTier.choices)
    source_paths = serializers.DictField(child=serializers.ListField(child=serializers.CharField()))
    pipeline_files = serializers.ListField(
        child=serializers.CharField(),
        help_text="The files of the setup wizard's pipeline. They count in addition to any source paths.",
    )
    created_at = serializers.DateTimeField()
    archived_at = serializers.DateTimeField(
        allow_null=True, help_text="When the project was archived."
    )


class NewProjectSerializer(StrictSerializer):
    """A new project. The creator becomes its administrator."""

    slug = StrictCharField(max_length=63)
    name = StrictCharField(max_length=100)
    risk_tier = StrictChoiceField(RiskTier.choices)
    description = StrictCharField(max_length=2000, required=False, allow_blank=True)


class ProjectChangesSerializer(StrictSerializer):
    """The fields to update. Omitted fields are unchanged."""

    name = StrictCharField(max_length=100, required=False)
    risk_tier = StrictChoiceField(RiskTier.choices, required=False)
    source_paths = serializers.DictField(
        child=serializers.ListField(child=StrictCharField(max_length=MAX_PATH_LENGTH)),
        required=False,
        help_text="For a monorepo: by artifact name, the paths whose commits count toward its authors. "
        "`*` stands for all other artifacts. Narrowing them can require a second person.",
    )
    description = StrictCharField(max_length=2000, required=False, allow_blank=True)


class ProjectFilter(filters.FilterSet):
    """Filters for the project list."""

    class Meta:
        model = Project
        fields = ["slug", "risk_tier"]


class ProjectViewSet(BaseViewSet):
    """Projects."""

    tag = "projects"
    serializer_class = ProjectSerializer
    filterset_class = ProjectFilter

    @Get("List projects")
    def list(self, request: Request) -> Response:
        """Newest first."""
        return self.list_response(Project.objects.visible_to(self.caller), ProjectSerializer)

    @Post("Create a project", body=NewProjectSerializer, status=201)
    def create(self, request: Request) -> Response:
        """Requires the global permission ``add_project``."""
        project = create_project(**self.validate_body(NewProjectSerializer), by=self.caller)
        return Response(ProjectSerializer(project).data, status=201)

    @Get("Get a project")
    def read(self, request: Request, slug: str) -> Response:
        """Returns 404 if you do not have access to the project."""
        return Response(ProjectSerializer(self.get_project(slug)).data)

    @Patch("Update a project", body=ProjectChangesSerializer)
    def change(self, request: Request, slug: str) -> Response:
        """Requires ``manage_project``."""
        project = self.get_project(slug)
        changed = update_project(
            project, **self.validate_body(ProjectChangesSerializer), by=self.caller
        )
        return Response(ProjectSerializer(changed).data)
