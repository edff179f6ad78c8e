"""Endpoints for the OIDC trusts of a service account."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.endpoint import Endpoint, one
from catalog.api.service_accounts import visible_account
from catalog.api.strict import Choice, StrictSerializer, Text
from catalog.models import ApiToken
from catalog.models import TokenScope as Scope
from integrations.ci_identity.actions.end_trust import end_trust
from integrations.ci_identity.actions.trust import OPENED, trust
from integrations.ci_identity.models import Trust


class TrustSerializer(serializers.Serializer[Any]):
    """An OIDC trust: CI jobs with these claims can authenticate as the service account."""

    id = serializers.IntegerField()
    service_account = serializers.CharField(source="account.user.username")
    kind = serializers.CharField(help_text="The type of CI system.")
    issuer = serializers.CharField()
    claims = serializers.DictField(child=serializers.CharField())
    scopes = serializers.ListField(child=serializers.CharField())
    keys = serializers.DictField(allow_null=True)
    created_by = serializers.CharField(source="created_by.username")
    created_at = serializers.DateTimeField()
    last_used_at = serializers.DateTimeField(allow_null=True)
    ended_at = serializers.DateTimeField(allow_null=True)


class NewTrustSerializer(StrictSerializer):
    """A new OIDC trust, which identifies jobs by immutable IDs."""

    issuer = Text(max_length=500, help_text="The `iss` claim of the CI system's identity tokens.")
    claims = serializers.DictField(
        child=Text(max_length=500),
        help_text="Claim names and values, which must match exactly. Must include the repository's IDs.",
    )
    scopes = serializers.ListField(
        child=Choice([(str(scope), str(scope)) for scope in OPENED]),
        max_length=len(OPENED),
        required=False,
        help_text="Defaults to all available scopes.",
    )
    kind = Text(
        max_length=20,
        required=False,
        allow_blank=True,
        help_text="The type of CI system. Required if it cannot be inferred from the issuer URL.",
    )
    keys = serializers.DictField(
        required=False,
        allow_null=True,
        help_text="The issuer's public keys (a JWKS). Required if Gatehouse cannot reach the issuer.",
    )


class TrustsView(Endpoint):
    """``service-accounts/{username}/trusts/``."""

    queryset = Trust.objects.none()
    filter_backends = []
    required_scope = Scope.ADMIN

    @call(
        "CI identity",
        "List a service account's OIDC trusts",
        name="trusts_list",
        answer=TrustSerializer(many=True),
    )
    def get(self, request: Request, username: str) -> Response:
        """Newest first, including revoked trusts."""
        rows = Trust.objects.filter(account=visible_account(username, self.caller))
        return self.listed(rows.select_related("account__user", "created_by"), TrustSerializer)

    @call(
        "CI identity",
        "Add an OIDC trust",
        name="trusts_add",
        body=NewTrustSerializer,
        answer=TrustSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, username: str) -> Response:
        """Requires ``manage_service_accounts`` in the service account's project."""
        account = visible_account(username, self.caller)
        fields = self.body(NewTrustSerializer)
        token = request.auth
        caller_scopes = token.scopes if isinstance(token, ApiToken) else None
        row = trust(account, **fields, within=caller_scopes, by=self.caller)
        return Response(TrustSerializer(row).data, status=201)


class EndTrustView(Endpoint):
    """``service-accounts/{username}/trusts/{id}/end/``."""

    required_scope = Scope.ADMIN

    @call(
        "CI identity",
        "Revoke an OIDC trust",
        name="trusts_end",
        answer=TrustSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, username: str, pk: int) -> Response:
        """Requires ``manage_service_accounts``. Tokens already issued expire within 15 minutes."""
        rows = Trust.objects.filter(account=visible_account(username, self.caller), pk=pk)
        row = one(rows.select_related("account__user", "created_by"), f"no trust {pk}")
        return Response(TrustSerializer(end_trust(row, by=self.caller)).data)
