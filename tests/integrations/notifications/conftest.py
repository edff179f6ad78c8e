"""Fixtures for notification tests: a sample project, a webhook receiver and secrets."""

import pytest


@pytest.fixture
def world(cached_world):
    return cached_world


@pytest.fixture
def receiver():
    from tests.deployments.webhook_receiver import Receiver  # noqa: PLC0415 -- needs Django

    receiver = Receiver()
    yield receiver
    receiver.stop()


@pytest.fixture
def secrets(tmp_path, settings, receiver):
    """A secrets directory with a signing key and a chat webhook URL."""
    directory = tmp_path / "secrets"
    directory.mkdir()
    (directory / "signing").write_text("whsec_Z2F0ZWhvdXNlLXRlc3QtdmVjdG9yLTI0Yg==\n")
    (directory / "chat").write_text(f"{receiver.url}\n")
    settings.NOTIFICATION_SECRETS_DIR = str(directory)
    return directory
