"""REST API for linked identities, which attribute commits and models to accounts."""

from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.add_identity import add_identity
from catalog.actions.remove_identity import remove_identity
from catalog.api.endpoint import get_or_not_found
from catalog.api.service_accounts import get_visible_service_account
from catalog.api.strict import StrictCharField, StrictChoiceField, StrictSerializer
from catalog.api.users import IdentitySerializer, get_user_by_username
from catalog.api.viewsets import BaseViewSet, Delete, Post
from catalog.models import Identity, IdentityKind


class NewIdentitySerializer(StrictSerializer):
    """An identity to link."""

    kind = StrictChoiceField(IdentityKind.choices)
    value = StrictCharField(max_length=254)


class UserIdentityViewSet(BaseViewSet):
    """The identities of a user."""

    tag = "people"
    serializer_class = IdentitySerializer

    @Post("Link an identity to a user", body=NewIdentitySerializer, status=201)
    def add_identity(self, request: Request, username: str) -> Response:
        """Requires ``manage_people``.

        You cannot link your own, because identities determine who can approve.
        """
        person = get_user_by_username(username)
        identity = add_identity(person, **self.validate_body(NewIdentitySerializer), by=self.caller)
        return Response(IdentitySerializer(identity).data, status=201)

    @Delete("Unlink an identity from a user", status=204)
    def remove_identity(self, request: Request, username: str, pk: int) -> Response:
        """Requires ``manage_people``. You cannot unlink your own identities."""
        rows = Identity.objects.filter(user=get_user_by_username(username), pk=pk)
        remove_identity(get_or_not_found(rows, f"no identity {pk} of {username}"), by=self.caller)
        return Response(status=204)


class ServiceAccountIdentityViewSet(BaseViewSet):
    """The identities of a service account."""

    tag = "service accounts"
    serializer_class = IdentitySerializer

    @Post("Link an identity to a service account", body=NewIdentitySerializer, status=201)
    def add_identity(self, request: Request, username: str) -> Response:
        """Requires ``manage_people``. The bot's commits then no longer count as having an unknown author."""
        user = get_visible_service_account(username, self.caller).user
        identity = add_identity(user, **self.validate_body(NewIdentitySerializer), by=self.caller)
        return Response(IdentitySerializer(identity).data, status=201)

    @Delete("Unlink an identity from a service account", status=204)
    def remove_identity(self, request: Request, username: str, pk: int) -> Response:
        """Requires ``manage_people``."""
        rows = Identity.objects.filter(
            user=get_visible_service_account(username, self.caller).user, pk=pk
        )
        remove_identity(get_or_not_found(rows, f"no identity {pk} of {username}"), by=self.caller)
        return Response(status=204)
