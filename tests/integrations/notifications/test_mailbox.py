"""Nothing leaves a demo; a page shows what would have."""

import pytest
from django.core import mail
from django.test import Client

from tests.integrations.notifications.helpers import read, send


@pytest.fixture
def demo(settings, tmp_path):
    settings.MESSAGES_STAY_IN = "devkit.mailbox.keeping.keep"
    settings.MAILBOX_ROOT = tmp_path / "mailbox"
    settings.ROOT_URLCONF = "devkit.urls"


def page_of(person):
    client = Client()
    client.force_login(person, backend="django.contrib.auth.backends.ModelBackend")
    return client.get("/mailbox/").content.decode()


def test_each_reads_their_own_and_nothing_leaves(world, demo):
    request = world.request(reason="<script>alert(1)</script>")
    read()
    send()
    assert mail.outbox == []
    page = page_of(world.tom)
    assert f"{request.label} needs a signature" in page
    assert f"/change-requests/{request.label}/" in page and "<script>alert" not in page
    assert "Nothing yet" in page_of(world.vera)
