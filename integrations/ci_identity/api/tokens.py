"""Where a job shows what its CI says of it, and gets a token."""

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
    """For whom a job has to ask its CI for an identity token."""

    audience = serializers.CharField()


class IdentityTokenSerializer(StrictSerializer):
    """What a CI says of one of its jobs."""

    token = Text(max_length=LONGEST, help_text="The CI's identity token (a JWT). It works once.")
    project = Text(
        max_length=63,
        required=False,
        allow_blank=True,
        help_text="Which one is meant, where several trust the same job.",
    )


class JobTokenSerializer(serializers.Serializer[Any]):
    """A token for a quarter of an hour."""

    token = serializers.CharField(allow_null=True)
    expires_at = serializers.DateTimeField()
    service_account = serializers.CharField()


class AudienceView(Endpoint):
    """``ci/audience/``."""

    authentication_classes = []
    permission_classes = [AllowAny]

    @call(
        "CI identity",
        "For whom identity tokens have to be",
        name="ci_audience",
        answer=AudienceSerializer,
    )
    def get(self, request: Request) -> Response:
        """Open to everybody: a job asks this before it has anything to show."""
        return Response({"audience": audience()})


class JobTokensView(Endpoint):
    """``ci/tokens/``: no account calls here, the CI's signature is the permission."""

    authentication_classes = []
    permission_classes = [AllowAny]

    @call(
        "CI identity",
        "Exchange a CI's identity token",
        name="ci_tokens_exchange",
        body=IdentityTokenSerializer,
        answer=JobTokenSerializer,
        status=201,
    )
    def post(self, request: Request) -> Response:
        """For jobs that a machine trusts. The token lasts 15 minutes.

        An identity token works once. Who sent an `Idempotency-Key` with it gets a further token with the same
        key while the identity token lasts: some CIs give one for a whole job.
        """
        fields = self.body(IdentityTokenSerializer)
        key = request.headers.get("Idempotency-Key", "")
        token, plain = exchange(fields["token"], key=key, project=fields.get("project", ""))
        answer = {
            "token": plain,
            "expires_at": token.expires_at,
            "service_account": token.user.username,
        }
        response = Response(answer, status=201)
        response["Cache-Control"] = "no-store"
        response.kept_instead = answer | {"token": None}  # type: ignore[attr-defined]  # read by the idempotency middleware
        return response
