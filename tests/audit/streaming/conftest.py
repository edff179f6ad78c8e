"""Fixtures for streaming tests: a log, destinations and an administrator."""

import pytest


@pytest.fixture
def log(tmp_path, settings, transactional_db):
    """`grow(n)` records n entries, and seals and signs them."""
    from tests.audit.sealed_log import SealedLog  # noqa: PLC0415 -- needs Django

    return SealedLog(tmp_path / "log", settings)


@pytest.fixture
def admin(transactional_db):
    from tests import factories  # noqa: PLC0415 -- needs Django

    return factories.admin()


@pytest.fixture
def secrets(tmp_path, settings):
    """The secrets directory, with one signing secret."""
    directory = tmp_path / "secrets"
    directory.mkdir()
    (directory / "siem").write_text("whsec_c2VjcmV0LW9mLXRoZS1zaWVt\n")
    settings.STREAMING_SECRETS_DIR = str(directory)
    settings.STREAMING_ROOT = str(tmp_path / "stream")
    return directory


@pytest.fixture
def receiver():
    from tests.deployments.webhook_receiver import Receiver  # noqa: PLC0415 -- needs Django

    receiver = Receiver()
    yield receiver
    receiver.stop()


@pytest.fixture
def webhook(log, admin, secrets, receiver):
    """A webhook destination that sends to the receiver."""
    from tests.audit.streaming.destinations import make_destination  # noqa: PLC0415 -- needs Django

    return make_destination(admin, kind="webhook", url=receiver.url, signing_secret="siem")


@pytest.fixture
def file(log, admin, secrets):
    from tests.audit.streaming.destinations import make_destination  # noqa: PLC0415 -- needs Django

    return make_destination(admin, kind="file", file_name="audit.jsonl")
