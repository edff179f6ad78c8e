"""REST API for users."""

from typing import Any

from django_filters import rest_framework as filters
from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.change_person import change_person
from catalog.actions.create_person import create_person
from catalog.actions.deactivate_person import deactivate_person
from catalog.actions.reactivate_person import reactivate_person
from catalog.actions.set_portal_permissions import set_portal_permissions
from catalog.api.describe import call
from catalog.api.endpoint import Endpoint, one
from catalog.api.strict import StrictSerializer, Text
from catalog.api.under_way import PendingWorkChoiceSerializer, may_go_on
from catalog.models import Identity, IdentityKind, User, UserKind
from catalog.models import TokenScope as Scope
from catalog.permissions import PortalPermission, administers


@extend_schema_serializer(component_name="Person")
class UserSerializer(serializers.Serializer[Any]):
    """A user's public profile."""

    username = serializers.CharField()
    name = serializers.CharField(source="display_name")
    job_title = serializers.CharField()
    is_active = serializers.BooleanField()


class IdentitySerializer(serializers.Serializer[Any]):
    """An email address or username that identifies a user in another system."""

    id = serializers.IntegerField()
    kind = serializers.ChoiceField(IdentityKind.choices)
    value = serializers.CharField()


@extend_schema_serializer(component_name="PersonInFull")
class UserDetailSerializer(UserSerializer):
    """A user. Email, identities and permissions are visible only to that user and to user managers."""

    email = serializers.CharField(allow_null=True)
    identities = IdentitySerializer(many=True, allow_null=True)
    portal_permissions = serializers.ListField(child=serializers.CharField(), allow_null=True)


@extend_schema_serializer(component_name="NewPerson")
class NewUserSerializer(StrictSerializer):
    """A new user. Without a password, the user cannot sign in until one is set."""

    username = Text(max_length=150)
    full_name = Text(max_length=150, required=False, allow_blank=True)
    email = Text(max_length=254, required=False, allow_blank=True)
    job_title = Text(max_length=100, required=False, allow_blank=True)
    password = Text(max_length=128, required=False, trim_whitespace=False)


@extend_schema_serializer(component_name="PersonChanges")
class UserUpdateSerializer(StrictSerializer):
    """The fields to update. Omitted fields are unchanged."""

    full_name = Text(max_length=150, required=False, allow_blank=True)
    email = Text(max_length=254, required=False, allow_blank=True)
    job_title = Text(max_length=100, required=False, allow_blank=True)


@extend_schema_serializer(component_name="PortalPermissions")
class GlobalPermissionsSerializer(StrictSerializer):
    """The user's complete set of global permissions, such as ``add_project``."""

    permissions = serializers.ListField(child=Text(max_length=60), max_length=20)


class PersonFilter(filters.FilterSet):
    """Filters for the user list."""

    username = filters.CharFilter("username")
    is_active = filters.BooleanFilter("is_active")


class PeopleView(Endpoint):
    """``people/``."""

    queryset = User.objects.none()
    filterset_class = PersonFilter
    required_scope = Scope.ADMIN

    @call("people", "List users", name="people_list", answer=UserSerializer(many=True))
    def get(self, request: Request) -> Response:
        """Newest first. Service accounts are listed per project."""
        return self.listed(User.objects.filter(kind=UserKind.PERSON), UserSerializer)

    @call(
        "people",
        "Create a user",
        name="people_create",
        body=NewUserSerializer,
        answer=UserDetailSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request) -> Response:
        """Requires the global permission ``manage_people``. The new user has no roles."""
        person = create_person(
            **self.body(NewUserSerializer), password_is_given=True, by=self.caller
        )
        return Response(_in_full(person, self.caller), status=201)


class PersonView(Endpoint):
    """``people/{username}/``."""

    required_scope = Scope.ADMIN

    @call("people", "Get a user", name="people_read", answer=UserDetailSerializer)
    def get(self, request: Request, username: str) -> Response:
        """Email, identities and permissions are null unless you are this user or have ``manage_people``."""
        return Response(_in_full(person_named(username), self.caller))

    @call(
        "people",
        "Update a user",
        name="people_change",
        body=UserUpdateSerializer,
        answer=UserDetailSerializer,
        scope=Scope.ADMIN,
    )
    def patch(self, request: Request, username: str) -> Response:
        """Requires the global permission ``manage_people``, except for your own name and job title."""
        fields = self.body(UserUpdateSerializer)
        person = change_person(person_named(username), **fields, by=self.caller)
        return Response(_in_full(person, self.caller))


class DeactivatePersonView(Endpoint):
    """``people/{username}/deactivate/``."""

    required_scope = Scope.ADMIN

    @call(
        "people",
        "Deactivate a user",
        name="people_deactivate",
        body=PendingWorkChoiceSerializer,
        answer=UserDetailSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, username: str) -> Response:
        """Requires ``manage_people``.

        Revokes the user's tokens permanently; past decisions stay on record.

        Pending work that the user started is stopped, unless ``under_way`` is ``go_on``.
        """
        keep_pending_work = may_go_on(self.body(PendingWorkChoiceSerializer))
        person = deactivate_person(
            person_named(username), keep_pending_work=keep_pending_work, by=self.caller
        )
        return Response(_in_full(person, self.caller))


class ReactivatePersonView(Endpoint):
    """``people/{username}/reactivate/``."""

    required_scope = Scope.ADMIN

    @call(
        "people",
        "Reactivate a user",
        name="people_reactivate",
        answer=UserDetailSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, username: str) -> Response:
        """Requires ``manage_people``. Unexpired roles apply again, and tokens stay revoked."""
        person = reactivate_person(person_named(username), by=self.caller)
        return Response(_in_full(person, self.caller))


class PortalPermissionsView(Endpoint):
    """``people/{username}/portal-permissions/``."""

    required_scope = Scope.ADMIN

    @call(
        "people",
        "Set a user's global permissions",
        name="people_portal_permissions",
        body=GlobalPermissionsSerializer,
        answer=UserDetailSerializer,
        scope=Scope.ADMIN,
    )
    def put(self, request: Request, username: str) -> Response:
        """Superusers only."""
        permissions = self.body(GlobalPermissionsSerializer)["permissions"]
        person = set_portal_permissions(
            person_named(username), permissions=permissions, by=self.caller
        )
        return Response(_in_full(person, self.caller))


def person_named(username: str) -> User:
    """Return the personal account with this username, or raise ``NotFound``."""
    users = User.objects.filter(kind=UserKind.PERSON)
    return one(users.filter(username=username), f"no user {username!r:.80}")


def _in_full(person: User, caller: User) -> dict[str, Any]:
    data = dict(UserSerializer(person).data)
    can_see_details = caller.pk == person.pk or manages_people(caller)
    data["email"] = person.email if can_see_details else None
    data["identities"] = _identities(person) if can_see_details else None
    data["portal_permissions"] = _portal_permissions(person) if can_see_details else None
    return data


def manages_people(user: User) -> bool:
    """Return whether the user can see other users' private details."""
    return administers(user) or user.has_perm(PortalPermission.MANAGE_PEOPLE.value)


def _identities(person: User) -> Any:
    rows = Identity.objects.filter(user=person).order_by("id")
    return IdentitySerializer(rows, many=True).data


def _portal_permissions(person: User) -> list[str]:
    granted = [name.value for name in PortalPermission if person.has_perm(name.value)]
    return [name.partition(".")[2] for name in granted]
