"""Bearer token authentication and scope checks."""

from datetime import UTC, datetime, timedelta
from functools import cache
from typing import TYPE_CHECKING, Final

from django.db import DEFAULT_DB_ALIAS
from django.db.models import Model
from django.http import HttpRequest
from django.utils import timezone
from rest_framework.authentication import BaseAuthentication
from rest_framework.exceptions import AuthenticationFailed
from rest_framework.permissions import SAFE_METHODS, BasePermission
from rest_framework.request import Request

from audit.entries.timestamps import format_utc
from audit.recording.origin import set_origin_token
from catalog.accounts.tokens import TOKEN_PATTERN, hash_token
from catalog.errors import NotPermitted
from catalog.models import ApiToken, User
from catalog.models import TokenScope as Scope
from common.credential_expiry import NOTICE_PERIOD
from common.db.prepared_statements import run_prepared_statement
from common.db.raw_sql import fetch_rows

if TYPE_CHECKING:
    from rest_framework.views import (
        APIView,
    )  # avoids a cycle: DRF imports this module from its settings

INVALID_CREDENTIALS_MESSAGE: Final = (
    "The bearer token is invalid. It is unknown or revoked, or its account is deactivated."
)
_CACHE_ATTRIBUTE: Final = "token_account"
"""Caches the result on the request, because the idempotency middleware authenticates first."""
LAST_USED_UPDATE_INTERVAL: Final = timedelta(minutes=10)
"""Each update is a durable commit, which would otherwise be part of most polls."""

# Skips the row if a concurrent request is already updating it.
_UPDATE_LAST_USED_SQL = """
UPDATE catalog_apitoken SET last_used_at = %s WHERE id IN (
    SELECT id FROM catalog_apitoken WHERE id = %s FOR UPDATE SKIP LOCKED
) RETURNING id
"""


class TokenAuthentication(BaseAuthentication):
    """Authenticates ``Authorization: Bearer gh_…``. Errors name the cause only for an expired token."""

    def authenticate(self, request: Request | HttpRequest) -> tuple[User, ApiToken] | None:
        """Return the user and token, or None if there is no bearer token. Runs one query.

        Raises:
            AuthenticationFailed: the token is invalid.
        """
        django_request = request._request if isinstance(request, Request) else request  # noqa: SLF001 -- DRF has no public accessor
        credentials = getattr(django_request, _CACHE_ATTRIBUTE, None)
        if credentials is None:
            credentials = authenticate_bearer_token(django_request.headers.get("Authorization", ""))
            setattr(django_request, _CACHE_ATTRIBUTE, credentials)
        if credentials is not None and isinstance(request, Request):  # the view is about to run
            set_origin_token(credentials[1].pk)
        return credentials

    def authenticate_header(self, request: Request) -> str:
        """Return the ``WWW-Authenticate`` challenge, so that DRF responds with 401."""
        if "Authorization" in request.headers:
            return 'Bearer realm="Gatehouse", error="invalid_token"'
        return 'Bearer realm="Gatehouse"'


def authenticate_bearer_token(authorization: str) -> tuple[User, ApiToken] | None:
    """Return the user and token for an ``Authorization`` header, or None if it is not a bearer token."""
    scheme, _, plaintext = authorization.partition(" ")
    if scheme.lower() != "bearer":
        return None
    if not TOKEN_PATTERN.fullmatch(plaintext.strip()):
        raise AuthenticationFailed(INVALID_CREDENTIALS_MESSAGE)
    now = timezone.now()
    token = _find_token(hash_token(plaintext.strip()), now)
    if token is None:
        raise AuthenticationFailed(INVALID_CREDENTIALS_MESSAGE)
    if token.expires_at <= now:
        raise AuthenticationFailed(_describe_expired_token(token))
    _update_last_used(token, now)
    return token.user, token


def _describe_expired_token(token: ApiToken) -> str:
    page = "your API tokens page" if token.user.is_person else "its service account's page"
    return (
        f"The token {token.prefix}… of {token.user.username} expired on "
        f"{token.expires_at.astimezone(UTC):%Y-%m-%d %H:%M} UTC. Create a new one on {page}."
    )


def get_expiry_headers(token: ApiToken) -> dict[str, str]:
    """Return the response headers that announce an expiry within the notice period."""
    headers = {}
    if token.is_expiring:
        headers["Gatehouse-Token-Expires"] = format_utc(token.expires_at)
    if token.secret_expires_at:
        headers["Gatehouse-Secret-Expires"] = format_utc(token.secret_expires_at)
    return headers


def _find_token(digest: str, now: datetime) -> ApiToken | None:
    """Return the token with its user, unless it is revoked or the account is deactivated."""
    params = {"digest": digest, "soon": now + NOTICE_PERIOD}
    rows = fetch_rows(_build_token_sql(), params, binary=True)
    if not rows:
        return None
    *row, unconfirmed_roles, secret_expires_at = rows[0]
    token_columns, user_columns = _get_column_names(ApiToken), _get_column_names(User)
    token: ApiToken = ApiToken.from_db(DEFAULT_DB_ALIAS, token_columns, row[: len(token_columns)])
    token.user = User.from_db(DEFAULT_DB_ALIAS, user_columns, row[len(token_columns) :])
    token.user.confirmation_ids = [*token.confirmation_ids, *(unconfirmed_roles or ())]
    token.user.job_source = (token.job_repository, token.job_commit)
    token.user.job_starter = token.job_starter
    token.secret_expires_at = secret_expires_at
    return token


@cache
def _build_token_sql() -> str:
    columns = [f'token."{name}"' for name in _get_column_names(ApiToken)]
    columns += [f'account."{name}"' for name in _get_column_names(User)]
    return f"""
        SELECT {", ".join(columns)}, CASE WHEN account.kind = 'service' THEN ARRAY(
            SELECT unnest(confirmation_ids) FROM catalog_membership
            WHERE user_id = account.id AND ended_at IS NULL
        ) END, CASE WHEN account.kind = 'service' THEN (
            SELECT min(expires_at) FROM secrets_storedsecret
            WHERE expires_at < %(soon)s AND ciphertext <> '' AND project_id = (
                SELECT project_id FROM catalog_serviceaccount WHERE user_id = account.id
            )
        ) END
        FROM catalog_apitoken token JOIN catalog_user account ON account.id = token.user_id
        WHERE token.digest = %(digest)s AND token.revoked_at IS NULL AND account.is_active
    """  # noqa: S608 -- built from model column names


@cache
def _get_column_names(model: type[Model]) -> list[str]:
    return [field.attname for field in model._meta.concrete_fields]


def recheck_token(request: Request) -> None:
    """Raise ``AuthenticationFailed`` if the token expired or was revoked during a long-polling request."""
    token = request.auth
    if not isinstance(token, ApiToken):
        return
    if token.expires_at <= timezone.now():
        raise AuthenticationFailed(_describe_expired_token(token))
    if not ApiToken.objects.usable().filter(pk=token.pk).exists():
        raise AuthenticationFailed(INVALID_CREDENTIALS_MESSAGE)


def _update_last_used(token: ApiToken, now: datetime) -> None:
    if token.last_used_at is None or now - token.last_used_at >= LAST_USED_UPDATE_INTERVAL:
        run_prepared_statement(_UPDATE_LAST_USED_SQL, [now, token.pk])


class HasTokenScope(BasePermission):
    """Requires the ``read`` scope for safe methods and the view's ``required_scope`` for all others.

    A view with ``serves_deployment_jobs`` also accepts the ``deployments`` scope. In a view with
    ``writes_on_get``, no method is safe. Scopes only restrict. Actions check the account's permissions.
    """

    def has_permission(self, request: Request, view: "APIView") -> bool:
        """Return True, or raise ``NotPermitted`` naming the missing scope."""
        token = request.auth
        if not isinstance(token, ApiToken):
            return True
        is_read = request.method in SAFE_METHODS and not getattr(view, "writes_on_get", False)
        required = Scope.READ if is_read else get_required_scope(view)
        is_job = (
            required != Scope.READ
            and getattr(view, "serves_deployment_jobs", False)
            and Scope.DEPLOYMENTS in token.scopes
        )
        if required not in token.scopes and not is_job:
            scopes = ", ".join(sorted(token.scopes)) or "none"
            raise NotPermitted(
                f"This request requires a token with the {str(required)!r} scope. The token's "
                f"scopes are: {scopes}.",
                extra={"required_scope": str(required)},
            )
        return True


def get_required_scope(view: "APIView") -> Scope:
    """Return the scope that the view requires for writes (default: ``admin``)."""
    return getattr(view, "required_scope", Scope.ADMIN)
