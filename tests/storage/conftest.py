"""Fixtures for an installation whose files are in SeaweedFS."""

from dataclasses import replace

import pytest

from tests.audit.conftest import restored, run_as_superuser, signing
from tests.audit.privacy.conftest import erased, officers

__all__ = ["erased", "officers", "restored", "run_as_superuser", "signing"]


@pytest.fixture
def local_directories(settings, tmp_path):
    """Give the test its own empty directories."""
    settings.LOG_ROOT = tmp_path / "log"
    settings.LOCAL_STORAGES = {
        alias: {**storage, "OPTIONS": {**storage["OPTIONS"], "location": str(tmp_path / alias)}}
        for alias, storage in settings.LOCAL_STORAGES.items()
    }
    settings.STORAGES = settings.STORAGES | settings.LOCAL_STORAGES


@pytest.fixture
def bucket(settings):
    from tests.support.object_store import create_bucket, use_bucket  # noqa: PLC0415 -- needs Django

    return use_bucket(settings, create_bucket())


@pytest.fixture
def unreachable(bucket, monkeypatch):
    """The same bucket during an outage."""
    from audit.status.restore_detection import storage_breaker  # noqa: PLC0415 -- needs Django
    from tests.support.closed_port import CLOSED_URL  # noqa: PLC0415 -- likewise

    monkeypatch.setattr(storage_breaker, "_open_until", float("-inf"))  # closes it afterward
    return replace(bucket, endpoint=CLOSED_URL)


@pytest.fixture
def signed(bucket, signing):
    """Twenty entries, signed and published to the bucket."""
    from audit.publishing.location import get_log_root  # noqa: PLC0415 -- needs Django
    from tests.support.audit_log import sequence, write  # noqa: PLC0415 -- likewise

    signing.root = get_log_root()
    signing.again()
    write(times=20)
    sequence()
    signing.sign()
    return signing


@pytest.fixture
def pack_builder(signing, settings, tmp_path):
    """Builds packs from the log that the real signer publishes to the current storage."""
    from audit.publishing.location import get_log_root  # noqa: PLC0415 -- needs Django
    from tests.assurance.packs.pack_builder import PackBuilder  # noqa: PLC0415 -- likewise
    from tests.support.audit_log import sequence  # noqa: PLC0415 -- likewise

    class Published(PackBuilder):
        def seal(self, *more_keys, at=0):
            signing.root = get_log_root()
            signing.again()
            sequence()
            signing.sign()

    settings.WITNESS_POLICY_FILE = ""
    return Published(tmp_path / "unused", key=signing.key)


@pytest.fixture
def world(transactional_db, cached_world):
    return cached_world
