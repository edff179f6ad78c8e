"""Email delivery to a real SMTP server."""

from email import message_from_bytes
from email.policy import default

import pytest
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult
from django.core.mail import send_mail

from common.mail.backend import MailConnectionError
from devkit.launcher.ports import free_port
from integrations.notifications.models import Delivery, Subscription
from portal.system.groups.notifications import GROUP
from tests.integrations.notifications.helpers import queue_all, send_due
from tests.support.closed_port import CLOSED_PORT
from tests.support.mail_server import use_mail_server


class SmtpHandler:
    """An SMTP handler that stores messages and rejects one recipient."""

    def __init__(self):
        self.messages = []
        self.requires_sign_in = False
        self.replies = {}

    def authenticate(self, server, session, envelope, mechanism, credentials):
        return AuthResult(success=credentials.password == b"right", handled=False)

    async def handle_MAIL(self, server, session, envelope, address, options):  # noqa: N802 -- aiosmtpd's name
        if "MAIL" not in self.replies:
            envelope.mail_from = address
        return self.replies.get("MAIL", "250 OK")

    async def handle_RCPT(self, server, session, envelope, address, options):  # noqa: N802 -- aiosmtpd's name
        if self.requires_sign_in and not session.authenticated:
            return "530 5.7.0 Authentication required"
        if address.startswith("sofia"):
            return "550 5.1.1 No such user here"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):  # noqa: N802 -- aiosmtpd's name
        if reply := self.replies.get("DATA"):
            return reply
        self.messages.append(
            (envelope.rcpt_tos, message_from_bytes(envelope.content, policy=default))
        )
        return "250 OK"


@pytest.fixture
def smtp_server(settings):
    """Start an SMTP server on a free port and point Django at it."""
    handler = SmtpHandler()
    port = free_port()
    controller = Controller(
        handler,
        hostname="127.0.0.1",
        port=port,
        authenticator=handler.authenticate,
        auth_require_tls=False,
    )
    controller.start()
    use_mail_server(settings, host="127.0.0.1", port=port)
    yield handler
    controller.stop()


def test_email_has_expected_headers_and_both_bodies(world, smtp_server):
    request = world.request(reason="Überweisungen in Echtzeit")
    queue_all()
    send_due()
    ((to, message),) = smtp_server.messages
    assert to == ["tom@example.com"]
    assert message["subject"] == f"[payments] {request.label} needs approval for staging"
    assert message["auto-submitted"] == "auto-generated"
    assert message["references"] == f"<{request.label}@localhost>"
    assert "Überweisungen in Echtzeit" in message.get_body(("plain",)).get_content()
    assert "Überweisungen in Echtzeit" in message.get_body(("html",)).get_content()


def test_rejected_recipient_is_recorded_and_not_retried(world, smtp_server):
    world.request()
    queue_all()
    send_due()
    delivery = Delivery.objects.get(subscription__owner__username="sofia", state="given_up")
    assert delivery.answer == "The mail server returned 550: 5.1.1 No such user here"


def test_email_is_retried_after_server_outage(world, smtp_server, settings):
    from integrations.notifications.notifier_job import NotificationJob  # noqa: PLC0415 -- needs Django

    port, settings.MAIL_SERVER["port"] = settings.MAIL_SERVER["port"], CLOSED_PORT
    world.request()
    queue_all()
    job = NotificationJob()
    run_job(job)
    assert (
        "Cannot reach the mail server" in Subscription.objects.exclude(trouble="").first().trouble
    )
    assert "Cannot reach the mail server" in get_status()["Email"].message
    settings.MAIL_SERVER["port"] = port
    run_job(job)
    assert smtp_server.messages == []  # still backing off
    run_job(NotificationJob())
    assert len(smtp_server.messages) == 1
    assert "Email" not in get_status()


def get_status():
    return {component.name: component for component in GROUP.check()}


@pytest.mark.parametrize(
    ("command", "reply"),
    [
        ("MAIL", "553 5.7.1 Sender address rejected"),
        ("DATA", "554 Message rejected: Email address is not verified: gatehouse@localhost"),
    ],
)
def test_rejected_sender_keeps_the_messages(world, smtp_server, command, reply):
    from integrations.notifications.notifier_job import NotificationJob  # noqa: PLC0415 -- needs Django

    smtp_server.replies[command] = reply
    world.request()
    queue_all()
    run_job(NotificationJob())
    assert Delivery.objects.filter(state="waiting").exists()
    assert not Delivery.objects.filter(state="given_up", answer__contains=reply[:3]).exists()
    assert "Check DEFAULT_FROM_EMAIL" in get_status()["Email"].message


@pytest.mark.django_db
def test_status_reports_mail_that_is_not_a_notification(smtp_server, settings):
    port, settings.MAIL_SERVER["port"] = settings.MAIL_SERVER["port"], CLOSED_PORT
    with pytest.raises(MailConnectionError):
        send_mail("Invitation", "", None, ["bob@example.com"])
    assert "Cannot reach the mail server" in get_status()["Email"].message
    settings.MAIL_SERVER["port"] = port
    send_mail("Invitation", "", None, ["bob@example.com"])
    assert "Email" not in get_status()


@pytest.mark.django_db
def test_status_asks_for_a_mail_server(settings):
    assert "No mail server is configured" in get_status()["Email settings"].message
    settings.DEFAULT_FROM_EMAIL = "gatehouse@example.com"
    assert "Email settings" not in get_status()


def run_job(job):
    for pk in job.get_due_ids():
        job.run(pk, worker="test")


@pytest.mark.parametrize("wrong_password", ["wrong", ""])
def test_rejected_sign_in_keeps_the_messages(world, smtp_server, settings, wrong_password):
    from integrations.notifications.notifier_job import NotificationJob  # noqa: PLC0415 -- needs Django

    smtp_server.requires_sign_in = True
    settings.MAIL_SERVER["username"], settings.MAIL_SERVER["password"] = "gatehouse", wrong_password
    world.request()
    queue_all()
    run_job(NotificationJob())
    assert not Delivery.objects.filter(state="given_up").exists()
    assert ("535" if wrong_password else "530") in Subscription.objects.exclude(trouble="")[
        0
    ].trouble
    settings.MAIL_SERVER["password"] = "right"
    run_job(NotificationJob())
    assert len(smtp_server.messages) == 1
