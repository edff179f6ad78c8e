"""API endpoint for the current account and its token."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.models import ApiToken
from catalog.permissions import GlobalPermission


class TokenInUse(serializers.Serializer[Any]):
    """The API token used for this request."""

    prefix = serializers.CharField()
    name = serializers.CharField()
    scopes = serializers.ListField(child=serializers.CharField())
    expires_at = serializers.DateTimeField()


class Me(serializers.Serializer[Any]):
    """The authenticated account."""

    username = serializers.CharField()
    name = serializers.CharField()
    kind = serializers.CharField()
    portal_permissions = serializers.ListField(child=serializers.CharField())
    token = TokenInUse(allow_null=True)


class MeView(BaseApiView):
    """``GET /api/v1/me/``."""

    @api_operation("me", "Get the current account and token", name="me", response=Me)
    def get(self, request: Request) -> Response:
        """Returns the account that the token or session belongs to."""
        granted = [str(name) for name in GlobalPermission if self.caller.has_perm(name.value)]
        return Response(
            {
                "username": self.caller.username,
                "name": self.caller.display_name,
                "kind": self.caller.kind,
                "portal_permissions": [name.partition(".")[2] for name in granted],
                "token": _serialize_token(request.auth),
            }
        )


def _serialize_token(token: object) -> dict[str, Any] | None:
    if not isinstance(token, ApiToken):
        return None
    return {
        "prefix": token.prefix,
        "name": token.name,
        "scopes": token.scopes,
        "expires_at": token.expires_at,
    }
