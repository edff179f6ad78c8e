"""The demo sends no messages and shows them on the mailbox page instead."""

import pytest
from django.core import mail
from django.test import Client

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
