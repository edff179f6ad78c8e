"""REST API for teams."""

from typing import Any

from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.add_team_member import add_team_member
from catalog.actions.create_team import create_team
from catalog.actions.remove_team_member import remove_team_member
from catalog.actions.rename_team import rename_team
from catalog.actions.retire_team import retire_team
from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import RelatedNamesField, StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Delete, Get, Patch, Post
from catalog.errors import InvalidInput
from catalog.models import Team, User


class TeamSerializer(serializers.Serializer[Any]):
    """A team and the usernames of its members."""

    id = serializers.IntegerField()
    slug = serializers.CharField()
    name = serializers.CharField()
    members = RelatedNamesField(attribute="username")
    directory_groups = serializers.ListField(
        child=serializers.CharField(), help_text="The groups that members are synced from."
    )
    retired_at = serializers.DateTimeField(allow_null=True)


class NewTeamSerializer(StrictSerializer):
    """A new, empty team."""

    slug = StrictCharField(max_length=63)
    name = StrictCharField(max_length=100)


class TeamChangesSerializer(StrictSerializer):
    """A new display name. The slug cannot change."""

    name = StrictCharField(max_length=100)


class NewTeamMemberSerializer(StrictSerializer):
    """The username of the user to add."""

    user = StrictCharField(max_length=150)


class TeamFilter(filters.FilterSet):
    """Filters for the team list."""

    class Meta:
        model = Team
        fields = ["slug"]


class TeamViewSet(BaseViewSet):
    """Teams and their members."""

    tag = "teams"
    serializer_class = TeamSerializer
    filterset_class = TeamFilter

    @Get("List teams")
    def list(self, request: Request) -> Response:
        """Teams are shared by all projects and visible to all users. Retired teams are not listed."""
        return self.list_response(Team.objects.in_use().prefetch_related("members"), TeamSerializer)

    @Post("Create a team", body=NewTeamSerializer, status=201)
    def create(self, request: Request) -> Response:
        """Requires the global permission ``manage_people``."""
        team = create_team(**self.validate_body(NewTeamSerializer), by=self.caller)
        return Response(TeamSerializer(team).data, status=201)

    @Get("Get a team")
    def read(self, request: Request, slug: str) -> Response:
        """Includes the team's members."""
        return Response(TeamSerializer(_get_team(slug)).data)

    @Patch("Rename a team", body=TeamChangesSerializer)
    def update(self, request: Request, slug: str) -> Response:
        """Requires the global permission ``manage_people``."""
        team = _get_team(slug)
        renamed = rename_team(team, **self.validate_body(TeamChangesSerializer), by=self.caller)
        return Response(TeamSerializer(renamed).data)

    @Delete("Retire a team", status=204)
    def retire(self, request: Request, slug: str) -> Response:
        """Requires ``manage_people``, and a team without members. Its roles end, and its slug stays taken."""
        retire_team(_get_team(slug), by=self.caller)
        return Response(status=204)

    @Post("Add a user to a team", body=NewTeamMemberSerializer)
    def add_member(self, request: Request, slug: str) -> Response:
        """Requires the global permission ``manage_people``. The user gets the team's roles immediately."""
        team = _get_team(slug)
        username = self.validate_body(NewTeamMemberSerializer)["user"]
        person = User.objects.filter(username=username).first()
        if person is None:
            raise InvalidInput.for_field("user", f"No user is named {username!r:.80}.")
        return Response(TeamSerializer(add_team_member(team, person, by=self.caller)).data)

    @Delete("Remove a user from a team", status=204)
    def remove_member(self, request: Request, slug: str, username: str) -> Response:
        """Requires the global permission ``manage_people``. The user loses the team's roles immediately."""
        person = get_or_not_found(
            User.objects.filter(username=username), f"no user {username!r:.80}"
        )
        remove_team_member(_get_team(slug), person, by=self.caller)
        return Response(status=204)


def _get_team(slug: str) -> Team:
    return get_or_not_found(Team.objects.filter(slug=slug), f"no team {slug}")
