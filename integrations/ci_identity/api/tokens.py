"""Endpoints where a CI job exchanges its identity token for an API token."""

from typing import Any

from rest_framework import serializers
from rest_framework.permissions import AllowAny
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.api.strict import StrictCharField, StrictSerializer
from integrations.ci_identity.actions.exchange_token import exchange_identity_token
from integrations.ci_identity.verification import MAX_TOKEN_LENGTH, get_audience


class AudienceSerializer(serializers.Serializer[Any]):
    """The audience that a job must request for its identity token."""

    audience = serializers.CharField()


class IdentityTokenSerializer(StrictSerializer):
    """A CI job's OIDC identity token."""

    token = StrictCharField(
        max_length=MAX_TOKEN_LENGTH,
        help_text="The CI system's identity token (a JWT). It can be used once.",
    )
    project = StrictCharField(
        max_length=63,
        required=False,
        allow_blank=True,
        help_text="The project slug. Required if several projects trust the same job.",
    )


class JobTokenSerializer(serializers.Serializer[Any]):
    """An API token that is valid for 15 minutes."""

    token = serializers.CharField(allow_null=True)
    expires_at = serializers.DateTimeField()
    service_account = serializers.CharField()


class AudienceView(BaseApiView):
    """``ci/audience/``."""

    authentication_classes = []
    permission_classes = [AllowAny]

    @api_operation(
        "CI identity",
        "Get the audience for identity tokens",
        name="ci_audience",
        response=AudienceSerializer,
    )
    def get(self, request: Request) -> Response:
        """Requires no authentication, because a job calls this before it has a token."""
        return Response({"audience": get_audience()})


class JobTokensView(BaseApiView):
    """``ci/tokens/``: authenticated by the identity token's signature, not by an account."""

    authentication_classes = []
    permission_classes = [AllowAny]

    @api_operation(
        "CI identity",
        "Exchange a CI identity token",
        name="ci_tokens_exchange",
        body=IdentityTokenSerializer,
        response=JobTokenSerializer,
        status=201,
    )
    def post(self, request: Request) -> Response:
        """Returns a 15-minute API token if a service account trusts the job.

        An identity token can be used once. Because some CI systems issue only one per job, a caller
        that sent an `Idempotency-Key` can repeat the exchange with the same key until the identity
        token expires.
        """
        fields = self.validate_body(IdentityTokenSerializer)
        key = request.headers.get("Idempotency-Key", "")
        token, plaintext = exchange_identity_token(
            fields["token"], key=key, project=fields.get("project", "")
        )
        payload = {
            "token": plaintext,
            "expires_at": token.expires_at,
            "service_account": token.user.username,
        }
        response = Response(payload, status=201)
        response["Cache-Control"] = "no-store"
        response.kept_instead = payload | {"token": None}  # type: ignore[attr-defined]  # read by the idempotency middleware
        return response
