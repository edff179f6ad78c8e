"""Mail as a real server gets it."""

from email import message_from_bytes
from email.policy import default

import pytest
from aiosmtpd.controller import Controller

from devkit.launcher.ports import free_port
from integrations.notifications.models import Delivery, Subscription
from tests.integrations.notifications.helpers import read, send


class Postbox:
    """Keeps letters; refuses whom it does not know."""

    def __init__(self):
        self.letters = []

    async def handle_RCPT(self, server, session, envelope, address, options):  # noqa: N802 -- aiosmtpd's name
        if address.startswith("sofia"):
            return "550 5.1.1 No such user here"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):  # noqa: N802 -- aiosmtpd's name
        self.letters.append(
            (envelope.rcpt_tos, message_from_bytes(envelope.content, policy=default))
        )
        return "250 OK"


@pytest.fixture
def postbox(settings):
    """A server on a port of its own; Django sends to it."""
    box = Postbox()
    port = free_port()
    controller = Controller(box, hostname="127.0.0.1", port=port)
    controller.start()
    settings.EMAIL_BACKEND = "django.core.mail.backends.smtp.EmailBackend"
    settings.EMAIL_HOST = "127.0.0.1"
    settings.EMAIL_PORT = port
    yield box
    controller.stop()


def test_a_letter_arrives_with_what_mail_programs_need(world, postbox):
    request = world.request(reason="Überweisungen in Echtzeit")
    read()
    send()
    ((to, letter),) = postbox.letters
    assert to == ["tom@example.com"]
    assert letter["subject"] == f"[payments] {request.label} needs a signature for staging"
    assert letter["auto-submitted"] == "auto-generated"
    assert letter["references"] == f"<{request.label}@localhost>"
    assert "Überweisungen in Echtzeit" in letter.get_body(("plain",)).get_content()
    assert "Überweisungen in Echtzeit" in letter.get_body(("html",)).get_content()


def test_an_address_that_the_server_refuses_is_said_and_not_tried_again(world, postbox):
    world.request()
    read()
    send()
    lost = Delivery.objects.get(subscription__owner__username="sofia", state="given_up")
    assert lost.answer == "The mail server answered 550: 5.1.1 No such user here"


def test_while_the_mail_server_is_away_nothing_is_lost(world, postbox, settings):
    from integrations.notifications.notifier_job import NotificationJob  # noqa: PLC0415 -- needs Django

    port, settings.EMAIL_PORT = settings.EMAIL_PORT, 1
    world.request()
    read()
    errand = NotificationJob()
    go_round(errand)
    assert "does not answer" in Subscription.objects.exclude(trouble="").first().trouble
    settings.EMAIL_PORT = port
    go_round(errand)
    assert postbox.letters == []  # left alone for some seconds
    go_round(NotificationJob())
    assert len(postbox.letters) == 1


def go_round(errand):
    for pk in errand.due():
        errand.run(pk, worker="test")
