"""REST API for listing and creating environments. The detail endpoint is in ``deployments``."""

from typing import Any, Final

from django.http import HttpResponse
from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.create_environment import create_environment
from catalog.api.json_list import UTC_TIMESTAMP_SQL, JsonListQuery, clean_filters
from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictIntegerField,
    StrictSerializer,
)
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.models import Environment, Tier

MAX_POSITION_VALUE = 32767


class EnvironmentSerializer(serializers.Serializer[Any]):
    """A deployment environment of a project."""

    id = serializers.IntegerField()
    project = serializers.CharField(source="project.slug")
    name = serializers.CharField()
    former_names = serializers.ListField(
        child=serializers.CharField(),
        source="other_names",
        help_text="Former names, which still resolve to this environment.",
    )
    tier = serializers.ChoiceField(Tier.choices)
    position = serializers.IntegerField()
    protected = serializers.BooleanField(
        help_text="Changes that could weaken this environment need approval from a second person."
    )
    auto_promote = serializers.BooleanField(
        help_text="Whether a release verified in the previous environment is requested here automatically."
    )
    report_only = serializers.BooleanField(
        help_text="Pipelines deploy at once. Gatehouse records what the policy would have blocked."
    )
    created_at = serializers.DateTimeField()
    retired_at = serializers.DateTimeField(
        allow_null=True, help_text="When the environment was retired."
    )


class CreatedEnvironmentSerializer(EnvironmentSerializer):
    """An environment that was just created."""

    warnings = serializers.SerializerMethodField(
        help_text="Not empty if a production environment is unprotected."
    )

    def get_warnings(self, environment: Environment) -> list[str]:
        return list_protection_warnings(environment)


def list_protection_warnings(environment: Environment) -> list[str]:
    if environment.protected or environment.tier != Tier.PRODUCTION:
        return []
    warning = (
        f"{environment.name} is not protected, so one person can change its policy, target or "
        'approvers. To protect it, update it with "protected": true.'
    )
    return [warning]


class NewEnvironmentSerializer(StrictSerializer):
    """A new environment. Without a position, it is last in the promotion order."""

    name = StrictCharField(max_length=63)
    tier = StrictChoiceField(Tier.choices)
    position = StrictIntegerField(min_value=0, max_value=MAX_POSITION_VALUE, required=False)
    protected = serializers.BooleanField(required=False)


class EnvironmentFilter(filters.FilterSet):
    """Filters for the environment list."""

    class Meta:
        model = Environment
        fields = ["name", "tier"]


_LIST_QUERY: Final = JsonListQuery(
    key="e.id",
    source="catalog_environment e",
    document=f"""json_build_object(
        'id', e.id,
        'project', p.slug,
        'name', e.name,
        'former_names', array_remove(e.former_names, e.name),
        'tier', e.tier,
        'position', e.position,
        'protected', e.protected,
        'auto_promote', e.auto_promote,
        'report_only', e.report_only,
        'created_at', {UTC_TIMESTAMP_SQL.format("e.created_at")},
        'retired_at', {UTC_TIMESTAMP_SQL.format("e.retired_at")}
    )""",
    joins="JOIN catalog_project p ON p.id = e.project_id",
    conditions={
        "of": "e.project_id = %(of)s",
        "name": "e.name = %(name)s",
        "tier": "e.tier = %(tier)s",
    },
)


class EnvironmentViewSet(BaseViewSet):
    """The environments of a project."""

    tag = "environments"
    serializer_class = EnvironmentSerializer
    filterset_class = EnvironmentFilter

    @Get("List the environments of a project")
    def list(self, request: Request, slug: str) -> HttpResponse:
        """Newest first. ``position`` gives the promotion order."""
        project = self.get_project(slug)
        values = {**clean_filters(EnvironmentFilter, request.query_params), "of": project.pk}
        return self.raw_list_response(_LIST_QUERY.build_fetcher([], values))

    @Post(
        "Create an environment",
        body=NewEnvironmentSerializer,
        response=CreatedEnvironmentSerializer,
        status=201,
    )
    def create(self, request: Request, slug: str) -> Response:
        """Requires ``manage_project``."""
        project = self.get_project(slug)
        environment = create_environment(
            project, **self.validate_body(NewEnvironmentSerializer), by=self.caller
        )
        return Response(CreatedEnvironmentSerializer(environment).data, status=201)
