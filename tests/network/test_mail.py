"""Email with implicit TLS, STARTTLS and OAuth, through the proxy to a real SMTP server."""

import base64
from urllib.parse import parse_qs

import pytest
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult
from django.core.mail import send_mail

from common.mail.backend import MailConnectionError
from devkit.launcher.ports import free_port
from tests.support.forward_proxy import run_tls_front
from tests.support.mail_server import use_mail_server


class Mailbox:
    """Accepts the tokens in `tokens`, and rejects others as Microsoft 365 and Gmail do."""

    def __init__(self):
        self.tokens, self.count = {"token-1", "token-2"}, 0

    async def auth_XOAUTH2(self, server, arguments):  # noqa: N802 -- aiosmtpd's name
        expected = {f"user=gatehouse\x01auth=Bearer {token}\x01\x01" for token in self.tokens}
        if base64.b64decode(arguments[1]).decode() in expected:
            return AuthResult(success=True)
        await server.challenge_auth('{"status": "401"}')
        return AuthResult(success=False, handled=False)

    async def handle_DATA(self, server, session, envelope):  # noqa: N802 -- aiosmtpd's name
        if not session.authenticated:
            return "530 5.7.0 Authentication required"
        self.count += 1
        return "250 OK"


@pytest.fixture
def mailbox(proxy, ca, site, settings):
    handler, context = Mailbox(), ca.server_context("mail.test")
    controller = Controller(
        handler,
        "127.0.0.1",
        free_port(),
        server_hostname="mail.test",
        tls_context=context,
        auth_require_tls=False,
    )
    controller.start()
    site.respond = lambda: (
        200,
        {"access_token": f"token-{len(site.requests)}", "expires_in": 3600},
    )
    handler.options = use_mail_server(
        settings, host="mail.test", username="gatehouse", use_ssl=True
    )
    settings.EMAIL_OAUTH_TOKEN_URL = f"{site.url}/token"
    settings.EMAIL_OAUTH_CLIENT_ID, settings.EMAIL_OAUTH_CLIENT_SECRET = "client", "hidden"
    handler.starttls_port = controller.port
    with run_tls_front(context, controller.port) as handler.options["port"]:
        yield handler
    controller.stop()


def send():
    return send_mail("Subject", "Body", None, ["tom@example.com"])


@pytest.mark.parametrize("uses_starttls", [False, True])
def test_one_token_serves_several_messages(mailbox, proxy, site, uses_starttls):
    if uses_starttls:
        mailbox.options.update(use_ssl=False, use_tls=True, port=mailbox.starttls_port)
    assert send() + send() == mailbox.count == 2
    [(_, form)] = site.requests
    assert parse_qs(form.decode()) == {
        "grant_type": ["client_credentials"],
        "client_id": ["client"],
        "client_secret": ["hidden"],
    }
    assert proxy.targets.count(f"mail.test:{mailbox.options['port']}") == 2


def test_token_is_renewed_before_it_expires(mailbox, site):
    site.respond = lambda: (200, {"access_token": "token-1", "expires_in": "30"})
    assert send() + send() == len(site.requests) == 2


def test_rejected_token_is_replaced(mailbox):
    mailbox.tokens.remove("token-1")
    with pytest.raises(MailConnectionError, match=r"rejected the sign-in \(535\)"):
        send()
    assert send() == mailbox.count == 1


def test_rejected_client_is_reported_without_its_secret(mailbox, site):
    site.respond = lambda: (401, {"error": "invalid_client", "error_description": "hidden"})
    with pytest.raises(MailConnectionError, match=r"HTTP 401 \(invalid_client\)") as error:
        send()
    assert "hidden" not in str(error.value)


def test_certificate_must_match_the_host(mailbox):
    mailbox.options["host"] = "other.test"
    with pytest.raises(MailConnectionError, match="Hostname mismatch"):
        send()
