"""Access tokens from the OAuth client credentials grant (RFC 6749, 4.4)."""

import base64
import json
import re
import time
from contextlib import suppress
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Final
from urllib.parse import urlencode

from common.http import guard

RENEWAL_MARGIN_SECONDS: Final = 60
DEFAULT_LIFETIME_SECONDS: Final = 300
_ERROR_CODE: Final = re.compile(r'"error"\s*:\s*"([a-z_]{1,40})"')

_tokens: dict[OAuthClient, tuple[str, float]] = {}
"""The token and its renewal time, by client. Kept out of the shared cache."""


class TokenUnavailable(Exception):
    """No access token could be obtained. The message contains no secret."""

    def __init__(self, message: str, *, is_transient: bool) -> None:
        super().__init__(message)
        self.is_transient = is_transient


@dataclass(frozen=True, kw_only=True)
class OAuthClient:
    """A client's credentials. Only clients with the same secret share a cached token.

    Attributes:
        advice: what to check if the token endpoint rejects the client.
        uses_basic: whether the credentials are sent with HTTP Basic instead of in the body.
        ca_file: a PEM file of trusted CAs, or empty for the default CAs.
    """

    token_url: str
    client_id: str
    client_secret: str = field(repr=False)
    scope: str = ""
    advice: str
    uses_basic: bool = False
    ca_file: str = ""

    def get_access_token(self) -> str:
        """Return the cached token, or request a new one if it is about to expire.

        Raises:
            TokenUnavailable: The token endpoint is unreachable or rejected the request.
        """
        token, renew_at = _tokens.get(self, ("", 0.0))
        if time.time() >= renew_at:
            token, lifetime = self._request_token()
            _tokens[self] = (token, time.time() + lifetime - RENEWAL_MARGIN_SECONDS)
        return token

    def discard_access_token(self) -> None:
        """Discard the cached token after a server rejected it."""
        _tokens.pop(self, None)

    def _request_token(self) -> tuple[str, float]:
        form = {"grant_type": "client_credentials", "scope": self.scope}
        headers = {
            "Content-Type": "application/x-www-form-urlencoded",
            "Accept": "application/json",
        }
        if self.uses_basic:
            pair = base64.b64encode(f"{self.client_id}:{self.client_secret}".encode()).decode()
            headers["Authorization"] = f"Basic {pair}"
        else:
            form |= {"client_id": self.client_id, "client_secret": self.client_secret}
        body = urlencode({name: value for name, value in form.items() if value}).encode()
        try:
            response = guard.send("POST", self.token_url, body, headers, ca_file=self.ca_file)
        except guard.OutboundRequestError as error:
            raise TokenUnavailable(
                f"Cannot get an OAuth token. {error.message}",
                is_transient=isinstance(error, guard.OutboundHostUnavailable),
            ) from error
        with suppress(ValueError, LookupError, TypeError):
            grant = json.loads(response.content)
            token = grant["access_token"]
            is_valid = isinstance(token, str) and token.isascii() and token.isprintable()
            if response.status == HTTPStatus.OK and is_valid:
                return token, float(grant.get("expires_in", DEFAULT_LIFETIME_SECONDS))
        code = _ERROR_CODE.search(response.text)
        raise TokenUnavailable(
            f"The OAuth token endpoint returned HTTP {response.status}{f' ({code[1]})' if code else ''} "
            f"and no token. {self.advice}",
            is_transient=response.status == HTTPStatus.TOO_MANY_REQUESTS
            or response.status >= HTTPStatus.INTERNAL_SERVER_ERROR,
        )
