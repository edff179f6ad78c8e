"""REST API for SCIM tokens and the accounts that SCIM manages."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import StrictCharField, StrictIntegerField, StrictSerializer
from catalog.api.viewsets import Delete, Get, Post
from catalog.protection.errors import ApprovalRequired
from integrations.directory.actions.link_accounts import MAX_ACCOUNTS, link_accounts
from integrations.directory.actions.tokens import issue_scim_token, revoke_scim_token
from integrations.directory.api.base import BaseDirectoryViewSet
from integrations.directory.forms import find_accounts
from integrations.directory.models import MAX_NAME_LENGTH, DirectoryUser
from integrations.directory.tokens import generate_scim_token


class ScimTokenSerializer(serializers.Serializer[Any]):
    """A SCIM token, without its value."""

    id = serializers.IntegerField()
    prefix = serializers.CharField()
    created_at = serializers.DateTimeField()
    expires_at = serializers.DateTimeField()
    last_used_at = serializers.DateTimeField(allow_null=True)
    revoked_at = serializers.DateTimeField(allow_null=True)


class IssuedScimTokenSerializer(ScimTokenSerializer):
    """A new SCIM token."""

    token = serializers.CharField(allow_null=True, help_text="Null in a replayed response.")


class NewScimTokenSerializer(StrictSerializer):
    """The lifetime of a new SCIM token."""

    days = StrictIntegerField(default=365)


class ScimUserSerializer(serializers.Serializer[Any]):
    """An account that the provider manages."""

    id = serializers.IntegerField()
    user = serializers.CharField(source="user.username")
    scim_id = serializers.UUIDField()
    user_name = serializers.CharField()
    external_id = serializers.CharField()
    is_active = serializers.BooleanField(help_text="As reported by the provider.")


class AccountLinkSerializer(StrictSerializer):
    """An account, and its `userName` in the provider (default: its email address)."""

    user = StrictCharField(max_length=150)
    user_name = StrictCharField(max_length=MAX_NAME_LENGTH, required=False)


class AccountLinksSerializer(StrictSerializer):
    """Existing accounts to bring under SCIM."""

    accounts = serializers.ListField(child=AccountLinkSerializer(), max_length=MAX_ACCOUNTS)


class ScimTokenViewSet(BaseDirectoryViewSet):
    """The SCIM tokens of an identity provider."""

    tag = "directory"
    operation_prefix = "scim_tokens"
    serializer_class = ScimTokenSerializer

    @Get("List SCIM tokens")
    def list(self, request: Request, slug: str) -> Response:
        """Requires the global permission ``manage_people``. Includes expired and revoked tokens."""
        tokens = self.get_provider(slug).scim_tokens.all()
        return self.list_response(tokens, ScimTokenSerializer)

    @Post(
        "Issue a SCIM token",
        body=NewScimTokenSerializer,
        response=IssuedScimTokenSerializer,
        status=201,
    )
    def create(self, request: Request, slug: str) -> Response:
        """Superusers only. A 202 response also has ``token``, which works once the change is approved."""
        source = self.get_provider(slug)
        fields = self.validate_body(NewScimTokenSerializer)
        plaintext, stored = generate_scim_token()
        try:
            token = issue_scim_token(source, **stored, **fields, by=self.caller)
        except ApprovalRequired as proposal:
            data, status = {**proposal.extra, "detail": proposal.message}, 202
        else:
            data, status = dict(ScimTokenSerializer(token).data), 201
        response = Response(data | {"token": plaintext}, status=status)
        response["Cache-Control"] = "no-store"
        response.kept_instead = data | {"token": None}  # type: ignore[attr-defined]  # read by the idempotency middleware
        return response

    @Delete("Revoke a SCIM token", status=204)
    def revoke(self, request: Request, slug: str, pk: int) -> Response:
        """Superusers only. Provisioned users and groups stay as they are."""
        tokens = self.get_provider(slug).scim_tokens.filter(pk=pk)
        revoke_scim_token(get_or_not_found(tokens, f"no SCIM token {pk}"), by=self.caller)
        return Response(status=204)


class ScimUserViewSet(BaseDirectoryViewSet):
    """The accounts that an identity provider manages with SCIM."""

    tag = "directory"
    operation_prefix = "scim_users"
    serializer_class = ScimUserSerializer

    @Get("List the accounts that SCIM manages")
    def list(self, request: Request, slug: str) -> Response:
        """Requires the global permission ``manage_people``."""
        entries = DirectoryUser.objects.visible_to_provider(self.get_provider(slug))
        return self.list_response(entries.select_related("user"), ScimUserSerializer)

    @Post("Bring existing accounts under SCIM", body=AccountLinksSerializer, status=204)
    def link(self, request: Request, slug: str) -> Response:
        """Superusers only. Links all of the accounts or none."""
        source = self.get_provider(slug)
        links = self.validate_body(AccountLinksSerializer)["accounts"]
        accounts = find_accounts([(link["user"], link.get("user_name", "")) for link in links])
        link_accounts(source, accounts=accounts, by=self.caller)
        return Response(status=204)
