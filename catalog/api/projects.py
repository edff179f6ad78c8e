"""REST API for projects."""

from typing import Any

from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.create_project import create_project
from catalog.actions.update_project import update_project
from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.api.strict import StrictCharField, StrictChoiceField, StrictSerializer
from catalog.artifacts.source_paths import MAX_PATH_LENGTH
from catalog.models import Project, RiskTier
from catalog.models import TokenScope as Scope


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


class ProjectsView(BaseApiView):
    """``projects/``."""

    queryset = Project.objects.none()
    filterset_class = ProjectFilter
    required_scope = Scope.ADMIN

    @api_operation(
        "projects",
        "List projects",
        name="projects_list",
        response=ProjectSerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Newest first."""
        return self.list_response(Project.objects.visible_to(self.caller), ProjectSerializer)

    @api_operation(
        "projects",
        "Create a project",
        name="projects_create",
        body=NewProjectSerializer,
        response=ProjectSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request) -> Response:
        """Requires the global permission ``add_project``."""
        project = create_project(**self.validate_body(NewProjectSerializer), by=self.caller)
        return Response(ProjectSerializer(project).data, status=201)


class ProjectView(BaseApiView):
    """``projects/{slug}/``."""

    required_scope = Scope.ADMIN

    @api_operation("projects", "Get a project", name="projects_read", response=ProjectSerializer)
    def get(self, request: Request, slug: str) -> Response:
        """Returns 404 if you do not have access to the project."""
        return Response(ProjectSerializer(self.get_project(slug)).data)

    @api_operation(
        "projects",
        "Update a project",
        name="projects_change",
        body=ProjectChangesSerializer,
        response=ProjectSerializer,
        scope=Scope.ADMIN,
    )
    def patch(self, request: Request, slug: str) -> Response:
        """Requires ``manage_project``."""
        project = self.get_project(slug)
        changed = update_project(
            project, **self.validate_body(ProjectChangesSerializer), by=self.caller
        )
        return Response(ProjectSerializer(changed).data)
