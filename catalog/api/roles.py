"""REST API for roles."""

from typing import Any

from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.create_role import create_role
from catalog.actions.update_role import update_role
from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Patch, Post
from catalog.models import Role


class RoleSerializer(serializers.Serializer[Any]):
    """A named set of permissions. Built-in roles cannot be changed."""

    id = serializers.IntegerField()
    slug = serializers.CharField()
    title = serializers.CharField()
    description = serializers.CharField()
    permissions = serializers.ListField(child=serializers.CharField())
    built_in = serializers.BooleanField()


class NewRoleSerializer(StrictSerializer):
    """A new role, with permissions such as ``view_project`` and ``approve_change``."""

    slug = StrictCharField(max_length=63)
    title = StrictCharField(max_length=100)
    permissions = serializers.ListField(child=StrictCharField(max_length=60), max_length=50)
    description = StrictCharField(max_length=300, required=False, allow_blank=True)


class RoleChangesSerializer(StrictSerializer):
    """The fields to update. Omitted fields are unchanged."""

    title = StrictCharField(max_length=100, required=False)
    permissions = serializers.ListField(
        child=StrictCharField(max_length=60), max_length=50, required=False
    )
    description = StrictCharField(max_length=300, required=False, allow_blank=True)


class RoleFilter(filters.FilterSet):
    """Filters for the role list."""

    class Meta:
        model = Role
        fields = ["slug", "built_in"]


class RoleViewSet(BaseViewSet):
    """Built-in and custom roles."""

    tag = "roles"
    serializer_class = RoleSerializer
    filterset_class = RoleFilter

    @Get("List roles")
    def list(self, request: Request) -> Response:
        """Roles are shared by all projects."""
        return self.list_response(Role.objects.all(), RoleSerializer)

    @Post("Create a role", body=NewRoleSerializer, status=201)
    def create(self, request: Request) -> Response:
        """Requires the global permission ``manage_people``."""
        role = create_role(**self.validate_body(NewRoleSerializer), by=self.caller)
        return Response(RoleSerializer(role).data, status=201)

    @Get("Get a role")
    def read(self, request: Request, slug: str) -> Response:
        """Includes the role's permissions."""
        return Response(RoleSerializer(_get_role(slug)).data)

    @Patch("Update a role", body=RoleChangesSerializer)
    def change(self, request: Request, slug: str) -> Response:
        """Requires the global permission ``manage_people``.

        Applies immediately to all users with the role.
        """
        role = _get_role(slug)
        changed = update_role(role, **self.validate_body(RoleChangesSerializer), by=self.caller)
        return Response(RoleSerializer(changed).data)


def _get_role(slug: str) -> Role:
    return get_or_not_found(Role.objects.filter(slug=slug), f"no role {slug}")
