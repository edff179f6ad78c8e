"""Endpoints where a CI job exchanges its identity token for an API token."""

from typing import Any

from rest_framework import serializers
from rest_framework.permissions import AllowAny
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.endpoint import Endpoint
from catalog.api.strict import StrictSerializer, Text
from integrations.ci_identity.actions.exchange import exchange
from integrations.ci_identity.verifying import LONGEST, audience


class AudienceSerializer(serializers.Serializer[Any]):
    """The audience that a job must request for its identity token."""

    audience = serializers.CharField()


class IdentityTokenSerializer(StrictSerializer):
    """A CI job's OIDC identity token."""

    token = Text(
        max_length=LONGEST, help_text="The CI system's identity token (a JWT). It can be used once."
    )
    project = Text(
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


class AudienceView(Endpoint):
    """``ci/audience/``."""

    authentication_classes = []
    permission_classes = [AllowAny]

    @call(
        "CI identity",
        "Get the audience for identity tokens",
        name="ci_audience",
        answer=AudienceSerializer,
    )
    def get(self, request: Request) -> Response:
        """Requires no authentication, because a job calls this before it has a token."""
        return Response({"audience": audience()})


class JobTokensView(Endpoint):
    """``ci/tokens/``: authenticated by the identity token's signature, not by an account."""

    authentication_classes = []
    permission_classes = [AllowAny]

    @call(
        "CI identity",
        "Exchange a CI identity token",
        name="ci_tokens_exchange",
        body=IdentityTokenSerializer,
        answer=JobTokenSerializer,
        status=201,
    )
    def post(self, request: Request) -> Response:
        """Returns a 15-minute API token if a service account trusts the job.

        An identity token can be used once. Because some CI systems issue only one per job, a caller
        that sent an `Idempotency-Key` can repeat the exchange with the same key until the identity
        token expires.
        """
        fields = self.body(IdentityTokenSerializer)
        key = request.headers.get("Idempotency-Key", "")
        token, plaintext = exchange(fields["token"], key=key, project=fields.get("project", ""))
        payload = {
            "token": plaintext,
            "expires_at": token.expires_at,
            "service_account": token.user.username,
        }
        response = Response(payload, status=201)
        response["Cache-Control"] = "no-store"
        response.kept_instead = payload | {"token": None}  # type: ignore[attr-defined]  # read by the idempotency middleware
        return response
