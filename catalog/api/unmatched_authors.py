"""REST API for the authors who match no account, and for claims to be one of them."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.identity_claims import (
    claim_identity,
    confirm_identity_claim,
    reject_identity_claim,
)
from catalog.api.endpoint import get_or_not_found
from catalog.api.identities import NewIdentitySerializer
from catalog.api.users import IdentitySerializer
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.artifacts.unmatched_authors import find_unmatched_authors, get_claims
from catalog.models import IdentityClaim, IdentityKind
from catalog.models import TokenScope as Scope


class IdentityClaimSerializer(serializers.Serializer[Any]):
    """A user's unconfirmed claim to be an author."""

    id = serializers.IntegerField()
    user = serializers.CharField(source="user.username")


class UnmatchedAuthorSerializer(serializers.Serializer[Any]):
    """An author who matches no account."""

    kind = serializers.ChoiceField(IdentityKind.choices)
    value = serializers.CharField()
    name = serializers.CharField()
    artifact_version = serializers.IntegerField(
        source="version.pk", help_text="The newest version with this author."
    )
    suggestions = serializers.ListField(
        child=serializers.CharField(),
        source="suggested_usernames",
        help_text="Members with a similar name or address.",
    )
    claims = IdentityClaimSerializer(many=True)


class UnmatchedAuthorsSerializer(serializers.Serializer[Any]):
    """A project's unmatched authors, most recent first."""

    results = UnmatchedAuthorSerializer(many=True)


class UnmatchedAuthorViewSet(BaseViewSet):
    """A project's unmatched authors, and the claims to be one of them."""

    tag = "people"
    operation_prefix = "unmatched_authors"

    @Get(
        "List unmatched authors", name="unmatched_authors_list", response=UnmatchedAuthorsSerializer
    )
    def list_all(self, request: Request, slug: str) -> Response:
        """Leaves out Git providers, dependency bots and coding agents, which need no account."""
        authors = find_unmatched_authors(self.get_project(slug))
        return Response(UnmatchedAuthorsSerializer({"results": authors}).data)

    @Post(
        "Request a match with an author",
        body=NewIdentitySerializer,
        response=IdentityClaimSerializer,
        status=201,
        scope=Scope.APPROVE,
    )
    def claim(self, request: Request, slug: str) -> Response:
        """You count as this author at once. The author stays unknown until someone else confirms it."""
        claim = claim_identity(
            self.get_project(slug), **self.validate_body(NewIdentitySerializer), by=self.caller
        )
        return Response(IdentityClaimSerializer(claim).data, status=201)

    @Post("Verify a match request", response=IdentitySerializer, scope=Scope.APPROVE)
    def confirm(self, request: Request, slug: str, pk: int) -> Response:
        """Requires ``manage_people``, or ``approve_change`` or ``manage_members`` in all their projects."""
        return Response(
            IdentitySerializer(
                confirm_identity_claim(self.get_claim(slug, pk), by=self.caller)
            ).data
        )

    @Post("Reject a match request", status=204, scope=Scope.APPROVE)
    def reject(self, request: Request, slug: str, pk: int) -> Response:
        """Requires the same permissions as confirming it. You cannot decide your own claim."""
        reject_identity_claim(self.get_claim(slug, pk), by=self.caller)
        return Response(status=204)

    def get_claim(self, slug: str, pk: int) -> IdentityClaim:
        return get_or_not_found(
            get_claims(self.get_project(slug)).filter(pk=pk), f"no match request {pk}"
        )
