"""GitHub's REST API conventions: URLs, headers and App authentication. Sends no requests."""

import time
from collections.abc import Mapping
from datetime import datetime
from typing import Any, Final

import jwt

API_VERSION: Final = "2022-11-28"


class InvalidAppKey(ValueError):
    """The text is not the RSA private key of a GitHub App."""


def get_github_api_url(origin: str) -> str:
    """Return the API root for ``scheme://host``: GitHub's hosted service, or an Enterprise Server."""
    scheme, _, host = origin.partition("://")
    is_hosted = host == "github.com" or host.endswith(".ghe.com")
    return f"{scheme}://api.{host}" if is_hosted else f"{origin}/api/v3"


def build_github_headers(token: str) -> dict[str, str]:
    """Return the headers for an API request. An empty token makes the request anonymous."""
    return {
        "accept": "application/vnd.github+json",
        "x-github-api-version": API_VERSION,
        **({"authorization": f"Bearer {token}"} if token else {}),
    }


def create_github_app_jwt(app_id: str, private_key: str) -> str:
    """Return a JWT that authenticates as a GitHub App.

    GitHub allows a lifetime of ten minutes, and recommends backdating by one for clock drift.

    Raises:
        InvalidAppKey: the key cannot sign with RS256.
    """
    now = int(time.time())
    claims = {"iss": app_id, "iat": now - 60, "exp": now + 540}
    try:
        return jwt.encode(claims, jwt.Key.load(private_key, "RS256"))
    except (ValueError, TypeError, jwt.PyJWTError) as error:
        raise InvalidAppKey from error


def build_installation_token_request(
    api: str, installation_id: int, repository_id: int, **permissions: str
) -> tuple[str, dict[str, Any]]:
    """Return the URL and body that request a one-hour token for a single repository."""
    url = f"{api}/app/installations/{installation_id}/access_tokens"
    return url, {"repository_ids": [repository_id], "permissions": permissions}


def read_token_expiry(headers: Mapping[str, str]) -> datetime | None:
    """Return the expiry of a personal access token, as in ``2030-01-01 12:00:00 UTC`` or ``… -0500``.

    https://github.blog/changelog/2021-07-26-expiration-options-for-personal-access-tokens/
    """
    text = headers.get("github-authentication-token-expiration", "").replace("UTC", "+0000")
    try:
        return datetime.strptime(text, "%Y-%m-%d %H:%M:%S %z")
    except ValueError:
        return None
