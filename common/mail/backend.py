"""Django's SMTP backend with the outgoing proxy, the trusted CAs and OAuth."""

import smtplib
import socket
import ssl
from contextlib import suppress
from typing import Final

from django.conf import settings
from django.core.cache import cache
from django.core.mail.backends import smtp

from common.http.oauth import OAuthClient, TokenUnavailable
from common.http.proxy import get_proxy
from common.http.tls import get_ssl_context

_ERROR_CACHE_KEY: Final = "mail-server-error"
_ERROR_SECONDS: Final = 24 * 3600


class MailConnectionError(smtplib.SMTPException):
    """Connecting or signing in failed. No message was submitted, so all can be retried."""


class _SMTP(smtplib.SMTP):
    def _get_socket(self, host: str, port: int, timeout: float) -> socket.socket:
        if proxy := get_proxy(host):
            return proxy.open_tunnel(host, port, timeout)
        return socket.create_connection((host, port), timeout)


class _SMTPOverTLS(smtplib.SMTP_SSL, _SMTP):
    """``SMTP_SSL`` wraps the socket that ``_SMTP`` opens."""


class EmailBackend(smtp.EmailBackend):
    """Sends all of Gatehouse's email."""

    @property
    def connection_class(self) -> type[smtplib.SMTP]:
        return _SMTPOverTLS if self.use_ssl else _SMTP

    @property
    def ssl_context(self) -> ssl.SSLContext:
        return get_ssl_context()

    def open(self) -> bool | None:
        """Connect and sign in, unless a connection is open. Return whether a new one was opened.

        Raises:
            MailConnectionError: The server is unreachable or rejected the connection or sign-in.
        """
        if settings.EMAIL_OAUTH_TOKEN_URL:
            self.password = ""  # keeps Django from signing in with a password
        try:
            is_new = super().open()
            if is_new and self.connection and settings.EMAIL_OAUTH_TOKEN_URL:
                self._sign_in_with_token(self.connection)
        except (OSError, TokenUnavailable) as error:  # SMTPException is an OSError
            with suppress(OSError):
                self.close()
            cache.set(_ERROR_CACHE_KEY, _describe_error(error), _ERROR_SECONDS)
            raise MailConnectionError(_describe_error(error)) from error
        if is_new:
            cache.delete(_ERROR_CACHE_KEY)
        return is_new

    def _sign_in_with_token(self, connection: smtplib.SMTP) -> None:
        client = OAuthClient(
            token_url=settings.EMAIL_OAUTH_TOKEN_URL,
            client_id=settings.EMAIL_OAUTH_CLIENT_ID,
            client_secret=settings.EMAIL_OAUTH_CLIENT_SECRET,
            scope=settings.EMAIL_OAUTH_SCOPE,
            advice="Check the EMAIL_OAUTH settings.",
        )
        credentials = f"user={self.username}\x01auth=Bearer {client.get_access_token()}\x01\x01"

        def respond(challenge: bytes | None = None) -> str:
            # A challenge describes an error. The server rejects the token after an empty response.
            return credentials if challenge is None else ""

        connection.ehlo_or_helo_if_needed()
        try:
            connection.auth("XOAUTH2", respond)
        except smtplib.SMTPAuthenticationError:
            client.discard_access_token()
            raise


def get_connection_error() -> str:
    """Return why the latest connection of any process failed, or an empty string."""
    return str(cache.get(_ERROR_CACHE_KEY, ""))


def _describe_error(error: Exception) -> str:
    if isinstance(error, smtplib.SMTPAuthenticationError):
        secret = (
            "the OAuth client's permissions"
            if settings.EMAIL_OAUTH_TOKEN_URL
            else "EMAIL_HOST_PASSWORD"
        )
        return (
            f"The mail server rejected the sign-in ({error.smtp_code}). "
            f"Check EMAIL_HOST_USER and {secret}."
        )
    if isinstance(error, TokenUnavailable):
        return str(error)
    return f"Cannot reach the mail server: {str(error).rstrip('.') or type(error).__name__}."
