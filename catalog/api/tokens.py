"""REST API for API tokens."""

from django.db.models import Q, QuerySet
from django_filters import rest_framework as filters
from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.accounts.in_progress import WorkInitiator
from catalog.actions.issue_token import issue_token
from catalog.actions.revoke_token import revoke_token
from catalog.api.confirmable import ConfirmableSerializer
from catalog.api.endpoint import get_or_not_found
from catalog.api.pending_work import (
    PendingWorkChoiceSerializer,
    UnfinishedWorkSerializer,
    serialize_unfinished_work,
    should_keep_pending_work,
)
from catalog.api.service_accounts import get_visible_service_account
from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictDateTimeField,
    StrictSerializer,
)
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.models import ApiToken, ServiceAccount, User
from catalog.models import TokenScope as Scope
from catalog.permissions import is_administrator


class TokenSerializer(ConfirmableSerializer):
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

    name = StrictCharField(max_length=100)
    scopes = serializers.ListField(
        child=StrictChoiceField(Scope.choices), max_length=len(Scope.choices)
    )
    expires_at = StrictDateTimeField()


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


class TokenViewSet(BaseViewSet):
    """The tokens of the caller and of service accounts."""

    tag = "tokens"
    serializer_class = TokenSerializer
    filterset_class = TokenFilter

    @Get(
        "List the tokens of a service account",
        name="service_account_tokens_list",
        response=TokenSerializer(many=True),
    )
    def list_for_account(self, request: Request, username: str) -> Response:
        """Includes revoked and expired tokens."""
        return self.list_tokens(get_visible_service_account(username, self.caller).user)

    @Post(
        "Issue a token for a service account",
        name="service_account_tokens_issue",
        body=NewTokenSerializer,
        response=IssuedTokenSerializer,
        status=201,
    )
    def issue_for_account(self, request: Request, username: str) -> Response:
        """Requires ``manage_service_accounts``. The token's value is returned only in this response."""
        return self.create_token(get_visible_service_account(username, self.caller).user)

    @Get("List your tokens", name="my_tokens_list")
    def list(self, request: Request) -> Response:
        """Includes revoked and expired tokens."""
        return self.list_tokens(self.caller)

    @Post(
        "Issue a personal token",
        name="my_tokens_issue",
        body=NewTokenSerializer,
        response=IssuedTokenSerializer,
        status=201,
    )
    def issue(self, request: Request) -> Response:
        """The new token cannot have more scopes than the current one. Its value is returned only once."""
        return self.create_token(self.caller)

    @Get("Get a token", response=TokenDetailSerializer)
    def read(self, request: Request, pk: int) -> Response:
        """Includes the unfinished work that the token started.

        ``audit/events/?token=`` lists its activity.
        """
        token = get_or_not_found(_get_visible_tokens(self.caller).filter(pk=pk), f"no token {pk}")
        work = serialize_unfinished_work(WorkInitiator(token.user, token), self.caller)
        return Response(TokenSerializer(token).data | {"under_way": work})

    @Post("Revoke a token", body=PendingWorkChoiceSerializer)
    def revoke(self, request: Request, pk: int) -> Response:
        """Revokes your own token or one of a service account that you manage. Idempotent.

        Pending work that the token started is stopped. To keep it, for example when rotating a
        pipeline's token, send ``under_way: "go_on"``.
        """
        token = get_or_not_found(_get_visible_tokens(self.caller).filter(pk=pk), f"no token {pk}")
        keep_pending_work = should_keep_pending_work(
            self.validate_body(PendingWorkChoiceSerializer)
        )
        return Response(
            TokenSerializer(
                revoke_token(token, keep_pending_work=keep_pending_work, by=self.caller)
            ).data
        )

    def list_tokens(self, account: User) -> Response:
        """Return a page of the account's tokens."""
        return self.list_response(
            ApiToken.objects.filter(user=account).select_related("user"), TokenSerializer
        )

    def create_token(self, account: User) -> Response:
        """Issue a token. The response stored for idempotent replays omits its value."""
        fields = self.validate_body(NewTokenSerializer)
        current_token = self.request.auth
        caller_scopes = current_token.scopes if isinstance(current_token, ApiToken) else None
        token, plaintext = issue_token(account, **fields, within=caller_scopes, by=self.caller)
        data = dict(TokenSerializer(token).data)
        response = Response(data | {"token": plaintext}, status=201)
        response["Cache-Control"] = "no-store"
        response.kept_instead = data | {"token": None}  # type: ignore[attr-defined]  # read by the idempotency middleware
        return response


def _get_visible_tokens(caller: User) -> QuerySet[ApiToken]:
    tokens = ApiToken.objects.select_related("user")
    if is_administrator(caller):
        return tokens
    service_accounts = ServiceAccount.objects.visible_to(caller).values("user_id")
    return tokens.filter(Q(user=caller) | Q(user__in=service_accounts))
