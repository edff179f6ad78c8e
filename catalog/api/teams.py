"""REST API for teams."""

from typing import Any

from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.add_team_member import add_team_member
from catalog.actions.create_team import create_team
from catalog.actions.remove_team_member import remove_team_member
from catalog.api.describe import call
from catalog.api.endpoint import Endpoint, one
from catalog.api.strict import Names, StrictSerializer, Text
from catalog.errors import InvalidInput
from catalog.models import Team, User
from catalog.models import TokenScope as Scope


class TeamSerializer(serializers.Serializer[Any]):
    """A team and the usernames of its members."""

    id = serializers.IntegerField()
    slug = serializers.CharField()
    name = serializers.CharField()
    members = Names(of="username")


class NewTeamSerializer(StrictSerializer):
    """A new, empty team."""

    slug = Text(max_length=63)
    name = Text(max_length=100)


class NewTeamMemberSerializer(StrictSerializer):
    """The username of the user to add."""

    user = Text(max_length=150)


class TeamFilter(filters.FilterSet):
    """Filters for the team list."""

    class Meta:
        model = Team
        fields = ["slug"]


class TeamsView(Endpoint):
    """``teams/``."""

    queryset = Team.objects.none()
    filterset_class = TeamFilter
    required_scope = Scope.ADMIN

    @call("teams", "List teams", name="teams_list", answer=TeamSerializer(many=True))
    def get(self, request: Request) -> Response:
        """Teams are shared by all projects and visible to all users."""
        return self.listed(Team.objects.prefetch_related("members"), TeamSerializer)

    @call(
        "teams",
        "Create a team",
        name="teams_create",
        body=NewTeamSerializer,
        answer=TeamSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request) -> Response:
        """Requires the global permission ``manage_people``."""
        team = create_team(**self.body(NewTeamSerializer), by=self.caller)
        return Response(TeamSerializer(team).data, status=201)


class TeamView(Endpoint):
    """``teams/{slug}/``."""

    @call("teams", "Get a team", name="teams_read", answer=TeamSerializer)
    def get(self, request: Request, slug: str) -> Response:
        """Includes the team's members."""
        return Response(TeamSerializer(_team(slug)).data)


class TeamMembersView(Endpoint):
    """``teams/{slug}/members/``."""

    required_scope = Scope.ADMIN

    @call(
        "teams",
        "Add a user to a team",
        name="teams_add_member",
        body=NewTeamMemberSerializer,
        answer=TeamSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str) -> Response:
        """Requires the global permission ``manage_people``. The user gets the team's roles immediately."""
        team = _team(slug)
        username = self.body(NewTeamMemberSerializer)["user"]
        person = User.objects.filter(username=username).first()
        if person is None:
            raise InvalidInput.of("user", f"No user is named {username!r:.80}.")
        return Response(TeamSerializer(add_team_member(team, person, by=self.caller)).data)


class TeamMemberView(Endpoint):
    """``teams/{slug}/members/{username}/``."""

    required_scope = Scope.ADMIN

    @call(
        "teams",
        "Remove a user from a team",
        name="teams_remove_member",
        status=204,
        scope=Scope.ADMIN,
    )
    def delete(self, request: Request, slug: str, username: str) -> Response:
        """Requires the global permission ``manage_people``. The user loses the team's roles immediately."""
        person = one(User.objects.filter(username=username), f"no user {username!r:.80}")
        remove_team_member(_team(slug), person, by=self.caller)
        return Response(status=204)


def _team(slug: str) -> Team:
    return one(Team.objects.filter(slug=slug), f"no team {slug}")
