"""The demo sends no messages and shows them on the mailbox page instead."""

import os
import subprocess
import sys

import pytest
from django.core import mail
from django.test import Client

from catalog.actions.invitations import create_invitation
from devkit.demo.users import EMAIL_DOMAIN
from portal.tasks import send_invitation
from tests import factories
from tests.integrations.notifications.helpers import queue_all, send_due


@pytest.fixture
def demo(settings, tmp_path):
    settings.MESSAGES_STAY_IN = "devkit.mailbox.keeping.keep"
    settings.MAILBOX_ROOT = tmp_path / "mailbox"
    settings.ROOT_URLCONF = "devkit.urls"


def get_mailbox(user):
    client = Client()
    client.force_login(user, backend="django.contrib.auth.backends.ModelBackend")
    return client.get("/mailbox/").content.decode()


def test_mailbox_shows_only_own_messages_and_sends_nothing(world, demo):
    request = world.request(reason="<script>alert(1)</script>")
    queue_all()
    send_due()
    assert mail.outbox == []
    page = get_mailbox(world.tom)
    assert f"{request.label} needs approval" in page
    assert f"/change-requests/{request.label}/" in page and "<script>alert" not in page
    assert "No messages" in get_mailbox(world.vera)


@pytest.mark.parametrize("host", ["", "smtp.example.test"])
def test_email_host_sends_email_except_to_demo_accounts(world, demo, settings, tmp_path, host):
    variables = os.environ | {"EMAIL_HOST": host, "GATEHOUSE_HOME": str(tmp_path)}
    code = "import devkit.settings as s; print(s.MAILBOX_ADDRESS_SUFFIX, end='')"
    settings.MAILBOX_ADDRESS_SUFFIX = subprocess.check_output(
        [sys.executable, "-c", code], env=variables, text=True
    )
    world.request()
    queue_all()
    send_due()
    addresses = {"ada@example.com", f"ada@{EMAIL_DOMAIN}"}
    for address in addresses:
        send_invitation(create_invitation(email=address, by=factories.admin()).invitation.pk)
    sent = {message.to[0] for message in mail.outbox} & {*addresses, world.tom.email}
    assert sent == ({"ada@example.com", world.tom.email} if host else set())
