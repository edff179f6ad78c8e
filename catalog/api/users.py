"""REST API for users."""

from typing import Any

from django_filters import rest_framework as filters
from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.create_user import create_user
from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.reactivate_user import reactivate_user
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.actions.update_user import update_user
from catalog.api.endpoint import get_or_not_found
from catalog.api.pending_work import PendingWorkChoiceSerializer, should_keep_pending_work
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Patch, Post, Put
from catalog.models import Identity, IdentityKind, User, UserKind
from catalog.permissions import GlobalPermission, is_administrator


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

    username = StrictCharField(max_length=150)
    full_name = StrictCharField(max_length=150, required=False, allow_blank=True)
    email = StrictCharField(max_length=254, required=False, allow_blank=True)
    job_title = StrictCharField(max_length=100, required=False, allow_blank=True)
    password = StrictCharField(max_length=128, required=False, trim_whitespace=False)


@extend_schema_serializer(component_name="PersonChanges")
class UserUpdateSerializer(StrictSerializer):
    """The fields to update. Omitted fields are unchanged."""

    full_name = StrictCharField(max_length=150, required=False, allow_blank=True)
    email = StrictCharField(max_length=254, required=False, allow_blank=True)
    job_title = StrictCharField(max_length=100, required=False, allow_blank=True)


@extend_schema_serializer(component_name="PortalPermissions")
class GlobalPermissionsSerializer(StrictSerializer):
    """The user's complete set of global permissions, such as ``add_project``."""

    permissions = serializers.ListField(child=StrictCharField(max_length=60), max_length=20)


class UserFilter(filters.FilterSet):
    """Filters for the user list."""

    username = filters.CharFilter("username")
    is_active = filters.BooleanFilter("is_active")


class UserViewSet(BaseViewSet):
    """Personal accounts."""

    tag = "people"
    serializer_class = UserDetailSerializer
    filterset_class = UserFilter

    @Get("List users", response=UserSerializer(many=True))
    def list(self, request: Request) -> Response:
        """Newest first. Service accounts are listed per project."""
        return self.list_response(User.objects.filter(kind=UserKind.PERSON), UserSerializer)

    @Post("Create a user", body=NewUserSerializer, status=201)
    def create(self, request: Request) -> Response:
        """Requires the global permission ``manage_people``. The new user has no roles."""
        person = create_user(
            **self.validate_body(NewUserSerializer), password_is_given=True, by=self.caller
        )
        return Response(_serialize_user(person, self.caller), status=201)

    @Get("Get a user")
    def read(self, request: Request, username: str) -> Response:
        """Email, identities and permissions are null unless you are this user or have ``manage_people``."""
        return Response(_serialize_user(get_user_by_username(username), self.caller))

    @Patch("Update a user", body=UserUpdateSerializer)
    def change(self, request: Request, username: str) -> Response:
        """Requires the global permission ``manage_people``, except for your own name and job title."""
        fields = self.validate_body(UserUpdateSerializer)
        person = update_user(get_user_by_username(username), **fields, by=self.caller)
        return Response(_serialize_user(person, self.caller))

    @Post("Deactivate a user", body=PendingWorkChoiceSerializer)
    def deactivate(self, request: Request, username: str) -> Response:
        """Requires ``manage_people``.

        Revokes the user's tokens permanently; past decisions stay on record.

        Pending work that the user started is stopped, unless ``under_way`` is ``go_on``.
        """
        keep_pending_work = should_keep_pending_work(
            self.validate_body(PendingWorkChoiceSerializer)
        )
        person = deactivate_user(
            get_user_by_username(username), keep_pending_work=keep_pending_work, by=self.caller
        )
        return Response(_serialize_user(person, self.caller))

    @Post("Reactivate a user")
    def reactivate(self, request: Request, username: str) -> Response:
        """Requires ``manage_people``. Unexpired roles apply again, and tokens stay revoked."""
        person = reactivate_user(get_user_by_username(username), by=self.caller)
        return Response(_serialize_user(person, self.caller))

    @Put("Set a user's global permissions", body=GlobalPermissionsSerializer)
    def portal_permissions(self, request: Request, username: str) -> Response:
        """Superusers only."""
        permissions = self.validate_body(GlobalPermissionsSerializer)["permissions"]
        person = set_global_permissions(
            get_user_by_username(username), permissions=permissions, by=self.caller
        )
        return Response(_serialize_user(person, self.caller))


def get_user_by_username(username: str) -> User:
    """Return the personal account with this username, or raise ``NotFound``."""
    users = User.objects.filter(kind=UserKind.PERSON)
    return get_or_not_found(users.filter(username=username), f"no user {username!r:.80}")


def _serialize_user(person: User, caller: User) -> dict[str, Any]:
    data = dict(UserSerializer(person).data)
    can_see_details = caller.pk == person.pk or can_manage_users(caller)
    data["email"] = person.email if can_see_details else None
    data["identities"] = _serialize_identities(person) if can_see_details else None
    data["portal_permissions"] = _get_global_permissions(person) if can_see_details else None
    return data


def can_manage_users(user: User) -> bool:
    """Return whether the user can see other users' private details."""
    return is_administrator(user) or user.has_perm(GlobalPermission.MANAGE_USERS.value)


def _serialize_identities(person: User) -> Any:
    rows = Identity.objects.filter(user=person).order_by("id")
    return IdentitySerializer(rows, many=True).data


def _get_global_permissions(person: User) -> list[str]:
    granted = [name.value for name in GlobalPermission if person.has_perm(name.value)]
    return [name.partition(".")[2] for name in granted]
