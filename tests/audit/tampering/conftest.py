"""A sealed and published log for tests to tamper with."""

import pytest

from tests.audit.sealed_log import SealedLog


@pytest.fixture
def log(tmp_path, settings):
    log = SealedLog(tmp_path / "log", settings)
    log.grow(12, "thing/1")
    log.grow(8, "thing/2")
    return log


@pytest.fixture
def findings():
    """Return a function that verifies the log and joins its findings."""
    from audit.integrity.verification import verify_log  # noqa: PLC0415 -- needs Django

    return lambda: " ".join(verify_log().findings)
