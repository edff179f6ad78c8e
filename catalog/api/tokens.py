"""REST API for API tokens."""

from typing import Any

from django.db.models import Q, QuerySet
from django_filters import rest_framework as filters
from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.issue_token import issue_token
from catalog.actions.revoke_token import revoke_token
from catalog.api.describe import call
from catalog.api.endpoint import Endpoint, one
from catalog.api.service_accounts import visible_account
from catalog.api.strict import Choice, Moment, StrictSerializer, Text
from catalog.api.under_way import (
    PendingWorkChoiceSerializer,
    UnfinishedWorkSerializer,
    may_go_on,
    shown_under_way,
)
from catalog.models import ApiToken, ServiceAccount, User
from catalog.models import TokenScope as Scope
from catalog.permissions import administers
from catalog.under_way import Cause


class TokenSerializer(serializers.Serializer[Any]):
    """A token's metadata, without its value."""

    id = serializers.IntegerField()
    account = serializers.CharField(source="user.username")
    name = serializers.CharField()
    prefix = serializers.CharField(help_text="The token's first characters, for identification.")
    scopes = serializers.ListField(child=serializers.ChoiceField(Scope.choices))
    created_at = serializers.DateTimeField()
    expires_at = serializers.DateTimeField()
    last_used_at = serializers.DateTimeField(allow_null=True)
    revoked_at = serializers.DateTimeField(allow_null=True)


class IssuedTokenSerializer(TokenSerializer):
    """A new token with its value, which is returned only once."""

    token = serializers.CharField(
        allow_null=True, help_text="Null when the response is replayed for an idempotency key."
    )


@extend_schema_serializer(component_name="TokenInFull")
class TokenDetailSerializer(TokenSerializer):
    """A token with the unfinished work that it started."""

    under_way = UnfinishedWorkSerializer(
        many=True, help_text="Unfinished work that was started with this token."
    )


class NewTokenSerializer(StrictSerializer):
    """A token to issue. Scopes only restrict what the account's roles allow."""

    name = Text(max_length=100)
    scopes = serializers.ListField(child=Choice(Scope.choices), max_length=len(Scope.choices))
    expires_at = Moment()


class TokenFilter(filters.FilterSet):
    """Filters for the token list."""

    usable = filters.BooleanFilter(method="only_usable")

    def only_usable(
        self,
        queryset: QuerySet[ApiToken],
        name: str,
        value: bool,  # noqa: FBT001 -- django-filter's signature
    ) -> QuerySet[ApiToken]:
        """Filter by whether the token is currently usable."""
        usable = ApiToken.objects.usable().values("pk")
        return queryset.filter(pk__in=usable) if value else queryset.exclude(pk__in=usable)


class Tokens(Endpoint):
    """Base view for listing and issuing one account's tokens."""

    queryset = ApiToken.objects.none()
    filterset_class = TokenFilter
    required_scope = Scope.ADMIN

    def page(self, account: User) -> Response:
        """Return a page of the account's tokens."""
        return self.listed(
            ApiToken.objects.filter(user=account).select_related("user"), TokenSerializer
        )

    def issue(self, account: User) -> Response:
        """Issue a token. The response stored for idempotent replays omits its value."""
        fields = self.body(NewTokenSerializer)
        current_token = self.request.auth
        caller_scopes = current_token.scopes if isinstance(current_token, ApiToken) else None
        token, plaintext = issue_token(account, **fields, within=caller_scopes, by=self.caller)
        data = dict(TokenSerializer(token).data)
        response = Response(data | {"token": plaintext}, status=201)
        response["Cache-Control"] = "no-store"
        response.kept_instead = data | {"token": None}  # type: ignore[attr-defined]  # read by the idempotency middleware
        return response


class AccountTokensView(Tokens):
    """``service-accounts/{username}/tokens/``."""

    @call(
        "tokens",
        "List the tokens of a service account",
        name="service_account_tokens_list",
        answer=TokenSerializer(many=True),
    )
    def get(self, request: Request, username: str) -> Response:
        """Includes revoked and expired tokens."""
        return self.page(visible_account(username, self.caller).user)

    @call(
        "tokens",
        "Issue a token for a service account",
        name="service_account_tokens_issue",
        body=NewTokenSerializer,
        answer=IssuedTokenSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, username: str) -> Response:
        """Requires ``manage_service_accounts``. The token's value is returned only in this response."""
        return self.issue(visible_account(username, self.caller).user)


class MyTokensView(Tokens):
    """``me/tokens/``."""

    @call("tokens", "List your tokens", name="my_tokens_list", answer=TokenSerializer(many=True))
    def get(self, request: Request) -> Response:
        """Includes revoked and expired tokens."""
        return self.page(self.caller)

    @call(
        "tokens",
        "Issue a personal token",
        name="my_tokens_issue",
        body=NewTokenSerializer,
        answer=IssuedTokenSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request) -> Response:
        """The new token cannot have more scopes than the current one. Its value is returned only once."""
        return self.issue(self.caller)


class TokenView(Endpoint):
    """``tokens/{id}/``."""

    @call("tokens", "Get a token", name="tokens_read", answer=TokenDetailSerializer)
    def get(self, request: Request, pk: int) -> Response:
        """Includes the unfinished work that the token started.

        ``audit/events/?token=`` lists its activity.
        """
        token = one(_visible(self.caller).filter(pk=pk), f"no token {pk}")
        work = shown_under_way(Cause(token.user, token), self.caller)
        return Response(TokenSerializer(token).data | {"under_way": work})


class RevokeTokenView(Endpoint):
    """``tokens/{id}/revoke/``."""

    required_scope = Scope.ADMIN

    @call(
        "tokens",
        "Revoke a token",
        name="tokens_revoke",
        body=PendingWorkChoiceSerializer,
        answer=TokenSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Revokes your own token or one of a service account that you manage. Idempotent.

        Pending work that the token started is stopped. To keep it, for example when rotating a
        pipeline's token, send ``under_way: "go_on"``.
        """
        token = one(_visible(self.caller).filter(pk=pk), f"no token {pk}")
        keep_pending_work = may_go_on(self.body(PendingWorkChoiceSerializer))
        return Response(
            TokenSerializer(
                revoke_token(token, keep_pending_work=keep_pending_work, by=self.caller)
            ).data
        )


def _visible(caller: User) -> QuerySet[ApiToken]:
    tokens = ApiToken.objects.select_related("user")
    if administers(caller):
        return tokens
    service_accounts = ServiceAccount.objects.visible_to(caller).values("user_id")
    return tokens.filter(Q(user=caller) | Q(user__in=service_accounts))
