"""REST API for roles."""

from typing import Any

from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.create_role import create_role
from catalog.actions.update_role import update_role
from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.openapi import api_operation
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.models import Role
from catalog.models import TokenScope as Scope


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


class RolesView(BaseApiView):
    """``roles/``."""

    queryset = Role.objects.none()
    filterset_class = RoleFilter
    required_scope = Scope.ADMIN

    @api_operation("roles", "List roles", name="roles_list", response=RoleSerializer(many=True))
    def get(self, request: Request) -> Response:
        """Roles are shared by all projects."""
        return self.list_response(Role.objects.all(), RoleSerializer)

    @api_operation(
        "roles",
        "Create a role",
        name="roles_create",
        body=NewRoleSerializer,
        response=RoleSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request) -> Response:
        """Requires the global permission ``manage_people``."""
        role = create_role(**self.validate_body(NewRoleSerializer), by=self.caller)
        return Response(RoleSerializer(role).data, status=201)


class RoleView(BaseApiView):
    """``roles/{slug}/``."""

    required_scope = Scope.ADMIN

    @api_operation("roles", "Get a role", name="roles_read", response=RoleSerializer)
    def get(self, request: Request, slug: str) -> Response:
        """Includes the role's permissions."""
        return Response(RoleSerializer(_get_role(slug)).data)

    @api_operation(
        "roles",
        "Update a role",
        name="roles_change",
        body=RoleChangesSerializer,
        response=RoleSerializer,
        scope=Scope.ADMIN,
    )
    def patch(self, request: Request, slug: str) -> Response:
        """Requires the global permission ``manage_people``.

        Applies immediately to all users with the role.
        """
        role = _get_role(slug)
        changed = update_role(role, **self.validate_body(RoleChangesSerializer), by=self.caller)
        return Response(RoleSerializer(changed).data)


def _get_role(slug: str) -> Role:
    return get_or_not_found(Role.objects.filter(slug=slug), f"no role {slug}")
