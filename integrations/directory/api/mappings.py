"""REST API for group mappings."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.members import MembershipSerializer, get_or_invalid, resolve_names
from catalog.api.openapi import api_operation
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import Delete, Get, Post
from catalog.models import Team
from catalog.models import TokenScope as Scope
from catalog.permissions import Permission, require_permission
from integrations.directory.actions.mappings import (
    delete_group_mapping,
    map_group_to_role,
    map_group_to_team,
)
from integrations.directory.api.base import BaseDirectoryViewSet
from integrations.directory.models import MAX_NAME_LENGTH
from integrations.sso.models import IdentityProvider


class GroupMappingSerializer(serializers.Serializer[Any]):
    """A group whose members are kept in a team."""

    id = serializers.IntegerField()
    group = serializers.CharField()
    team = serializers.CharField(source="team.slug")
    created_at = serializers.DateTimeField()


class NewGroupMappingSerializer(StrictSerializer):
    """A group's name or ID as the provider sends it, and a team's slug."""

    group = StrictCharField(max_length=MAX_NAME_LENGTH)
    team = StrictCharField(max_length=63)


class NewGroupRoleSerializer(StrictSerializer):
    """A role for the members of a provider's group, optionally limited to some environments."""

    provider = StrictCharField(max_length=50)
    group = StrictCharField(max_length=MAX_NAME_LENGTH)
    role = StrictCharField(max_length=63)
    environments = serializers.ListField(
        child=StrictCharField(max_length=63), required=False, max_length=200
    )


class GroupMappingViewSet(BaseDirectoryViewSet):
    """The mappings of an identity provider's groups to teams."""

    tag = "directory"
    operation_prefix = "group_mappings"
    serializer_class = GroupMappingSerializer

    @Get("List group mappings")
    def list(self, request: Request, slug: str) -> Response:
        """Requires the global permission ``manage_people``."""
        mappings = self.get_provider(slug).group_mappings.select_related("team")
        return self.list_response(mappings, GroupMappingSerializer)

    @Post("Map a group to a team", body=NewGroupMappingSerializer, status=201)
    def create(self, request: Request, slug: str) -> Response:
        """Requires the global permission ``manage_people``. Known members join the team immediately."""
        source = self.get_provider(slug)
        fields = self.validate_body(NewGroupMappingSerializer)
        team = get_or_invalid("team", fields["team"], Team.objects.filter(slug=fields["team"]))
        mapping = map_group_to_team(source, group=fields["group"], team=team, by=self.caller)
        return Response(GroupMappingSerializer(mapping).data, status=201)

    @Delete("Remove a group mapping", name="group_mappings_delete", status=204)
    def destroy(self, request: Request, slug: str, pk: int) -> Response:
        """Requires the global permission ``manage_people``. Manually added members stay in the team."""
        mappings = self.get_provider(slug).group_mappings.filter(pk=pk)
        delete_group_mapping(get_or_not_found(mappings, f"no group mapping {pk}"), by=self.caller)
        return Response(status=204)


class GroupRolesView(BaseApiView):
    """``projects/{slug}/group-roles/``."""

    @api_operation(
        "directory",
        "Map a group to a project role",
        name="group_roles_create",
        body=NewGroupRoleSerializer,
        response=MembershipSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str) -> Response:
        """Requires ``manage_members``. The role goes to a team that mirrors the group.

        List and end it like any other membership.
        """
        project = self.get_project(slug)
        require_permission(Permission.MANAGE_MEMBERS, self.caller, project)
        fields = self.validate_body(NewGroupRoleSerializer)
        providers = IdentityProvider.objects.filter(slug=fields["provider"])
        resolved = resolve_names(project, fields)
        membership = map_group_to_role(
            project,
            provider=get_or_invalid("provider", fields["provider"], providers),
            group=fields["group"],
            role=resolved["role"],
            environments=resolved["environments"],
            by=self.caller,
        )
        return Response(MembershipSerializer(membership).data, status=201)
