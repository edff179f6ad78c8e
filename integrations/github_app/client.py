"""Call GitHub as an App, and cache its installation tokens.

Source: docs.github.com, "Generating an installation access token for a GitHub App". Tokens last one
hour. They are cached in the process's memory only, so that they are never written anywhere.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any, Final, NamedTuple

from django.utils import timezone
from django.utils.dateparse import parse_datetime

from common import github
from common.http.guard import OutboundResponse
from integrations.outbound.client import (
    PermanentError,
    RateLimited,
    TransientError,
    parse_json_response,
    send_request,
)

RENEWAL_MARGIN: Final = timedelta(minutes=10)
"""Longer than any job that holds a token, plus clock drift."""


@dataclass(frozen=True)
class AppCredentials:
    """What authenticates as an App."""

    api_url: str
    app_id: str
    private_key: str = field(repr=False)

    def send(self, path: str, body: Any = b"") -> OutboundResponse:
        """POST the body with the App's JWT, or send a GET if there is no body.

        Raises:
            PermanentError: GitHub returned 404 or 422.
            TransientError: GitHub is unavailable or rejects the key.
        """
        try:
            token = github.create_github_app_jwt(self.app_id, self.private_key)
        except github.InvalidAppKey as error:
            raise TransientError(
                "The credentials are not a valid GitHub App private key. Use the App's .pem file."
            ) from error
        return send_request(
            f"{self.api_url}{path}",
            body,
            github.build_github_headers(token),
            method="POST" if body else "GET",
            final=(404, 422),
            gone=(),
            hidden=[token],
        )

    def get(self, path: str) -> dict[str, Any]:
        """Return the JSON object at this path."""
        return parse_json_object(self.send(path))

    def post(self, path: str, body: Mapping[str, Any]) -> dict[str, Any]:
        """Send the body and return the JSON object in the response."""
        return parse_json_object(self.send(path, body))


class TokenRefused(TransientError):
    """The App is not installed on the repository, or lacks a permission there."""


class _Token(NamedTuple):
    value: str
    issued_at: datetime
    expires_at: datetime


_tokens: dict[tuple[object, ...], _Token] = {}


def get_installation_token(
    app: AppCredentials,
    installation_id: int,
    repository_id: int,
    permissions: Mapping[str, str],
    *,
    max_age: timedelta = timedelta(hours=1),
) -> str:
    """Return a token for one repository.

    Raises:
        TransientError: GitHub did not issue a token.
    """
    key, now = _build_key(app, installation_id, repository_id, permissions), timezone.now()
    token = _tokens.get(key)
    if token is None or now >= min(token.expires_at - RENEWAL_MARGIN, token.issued_at + max_age):
        token = _tokens[key] = _create_token(app, installation_id, repository_id, permissions)
    return token.value


@contextmanager
def use_installation_token(
    app: AppCredentials, installation_id: int, repository_id: int, permissions: Mapping[str, str]
) -> Iterator[str]:
    """Provide a token for one repository, and forget it after a failure, in case it was revoked.

    Raises:
        TransientError: GitHub did not issue a token.
    """
    token = get_installation_token(app, installation_id, repository_id, permissions)
    try:
        yield token
    except TransientError as error:
        if not isinstance(error, RateLimited):  # all tokens of an installation share its limit
            _tokens.pop(_build_key(app, installation_id, repository_id, permissions), None)
        raise


def _build_key(
    app: AppCredentials, installation_id: int, repository_id: int, permissions: Mapping[str, str]
) -> tuple[object, ...]:
    """The key includes the private key, because anyone can name an App's ID."""
    return app, installation_id, repository_id, frozenset(permissions.items())


def _create_token(
    app: AppCredentials, installation_id: int, repository_id: int, permissions: Mapping[str, str]
) -> _Token:
    path, body = github.build_installation_token_request(
        "", installation_id, repository_id, **permissions
    )
    try:
        payload = app.post(path, body)
    except PermanentError as error:
        raise TokenRefused(
            "GitHub did not issue a token. Check that the App is installed on the repository with "
            f"the permissions {format_permissions(permissions)}. If it was reinstalled, assign the "
            f"repository again. {error.message}"
        ) from error
    if not isinstance(token := payload.get("token"), str):
        raise TransientError("GitHub did not return an installation token.")
    now = timezone.now()
    return _Token(token, now, parse_datetime(str(payload.get("expires_at"))) or now)


def parse_json_object(response: OutboundResponse) -> dict[str, Any]:
    """Return the response's JSON object, or raise ``TransientError``."""
    payload = parse_json_response(response)
    if not isinstance(payload, dict):
        raise TransientError("The response is not a JSON object. Check the GitHub URL.")
    return payload


def format_permissions(permissions: Mapping[str, str]) -> str:
    return ", ".join(f"{name} ({level})" for name, level in permissions.items())
