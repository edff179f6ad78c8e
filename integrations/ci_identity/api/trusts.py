"""Endpoints for the OIDC trusts of a service account."""

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.confirmable import ConfirmableSerializer
from catalog.api.endpoint import get_or_not_found
from catalog.api.service_accounts import get_visible_service_account
from catalog.api.strict import StrictCharField, StrictChoiceField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.models import ApiToken
from catalog.models.service_account import TRUST_SCOPES
from integrations.ci_identity.actions.create_trust import create_oidc_trust
from integrations.ci_identity.actions.revoke_trust import revoke_oidc_trust
from integrations.ci_identity.models import Trust


class TrustSerializer(ConfirmableSerializer):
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

    issuer = StrictCharField(
        max_length=500, help_text="The `iss` claim of the CI system's identity tokens."
    )
    claims = serializers.DictField(
        child=StrictCharField(max_length=500),
        help_text="Claim names and values, which must match exactly. Must include the repository's IDs.",
    )
    scopes = serializers.ListField(
        child=StrictChoiceField([(str(scope), str(scope)) for scope in TRUST_SCOPES]),
        max_length=len(TRUST_SCOPES),
        required=False,
        help_text="Defaults to all available scopes.",
    )
    kind = StrictCharField(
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


class TrustViewSet(BaseViewSet):
    """The OIDC trusts of a service account."""

    tag = "CI identity"
    operation_prefix = "trusts"
    serializer_class = TrustSerializer
    filter_backends = []

    @Get("List a service account's OIDC trusts")
    def list(self, request: Request, username: str) -> Response:
        """Newest first, including revoked trusts."""
        rows = Trust.objects.filter(account=get_visible_service_account(username, self.caller))
        return self.list_response(
            rows.select_related("account__user", "created_by"), TrustSerializer
        )

    @Post("Add an OIDC trust", body=NewTrustSerializer, status=201)
    def add(self, request: Request, username: str) -> Response:
        """Requires ``manage_service_accounts`` in the service account's project."""
        account = get_visible_service_account(username, self.caller)
        fields = self.validate_body(NewTrustSerializer)
        token = request.auth
        caller_scopes = token.scopes if isinstance(token, ApiToken) else None
        row = create_oidc_trust(account, **fields, within=caller_scopes, by=self.caller)
        return Response(TrustSerializer(row).data, status=201)

    @Post("Revoke an OIDC trust")
    def end(self, request: Request, username: str, pk: int) -> Response:
        """Requires ``manage_service_accounts``. Tokens already issued expire within 15 minutes."""
        rows = Trust.objects.filter(
            account=get_visible_service_account(username, self.caller), pk=pk
        )
        row = get_or_not_found(rows.select_related("account__user", "created_by"), f"no trust {pk}")
        return Response(TrustSerializer(revoke_oidc_trust(row, by=self.caller)).data)
