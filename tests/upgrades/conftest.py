"""Fixtures that migrate each released version's data once and give each test its own copy."""

from contextlib import nullcontext
from datetime import timedelta

import pytest
from django.test import override_settings

from tests.support.fast_migrations import fast_migrations
from tests.upgrades.released import PREVIOUS, RELEASED


@pytest.fixture(scope="module", params=RELEASED)
def stored(request, django_db_setup, django_db_blocker, tmp_path_factory):
    from tests.upgrades.stored import Snapshot  # noqa: PLC0415 -- needs Django

    with django_db_blocker.unblock():
        stored = Snapshot.restore(request.param, tmp_path_factory.mktemp("released"))
        yield stored
        stored.drop()


@pytest.fixture(scope="module")
def migrated(stored):
    upgraded = stored.copy(f"{stored.database}_migrated")
    with (
        # The default is the log of `make run`, beside which this database would count as restored.
        override_settings(LOG_ROOT=stored.home / "log"),
        nullcontext() if stored.version == PREVIOUS else fast_migrations(),
    ):
        upgraded.migrate()
    yield upgraded
    upgraded.drop()


@pytest.fixture
def opened(migrated, settings):
    """Open a copy of a release's migrated data."""
    from tests.support.database import server  # noqa: PLC0415 -- needs Django

    stored = migrated.copy(f"{migrated.database}_opened")
    home = stored.home
    settings.LOG_ROOT = home / "log"
    settings.WITNESS_POLICY_FILE = str(home / "witness" / "policy")
    settings.DATABASE_SIGNER_URL = server().url("gatehouse_signer", stored.database)
    settings.PACK_KEY_FILE = str(home / "pack-key")
    settings.STORAGES = {
        name: {**storage, "OPTIONS": {**storage["OPTIONS"], "location": str(home / name)}}
        if name in {"evidence", "packs"}
        else storage
        for name, storage in settings.STORAGES.items()
    }
    with stored.connected():
        yield stored
    stored.drop()


@pytest.fixture
def upgraded(stored, opened, monkeypatch):
    """Open a release's migrated data, with the clock set to an hour after its last event."""
    from django.utils import timezone  # noqa: PLC0415 -- needs Django

    [[stopped]] = stored.rows("SELECT max(recorded_at) FROM audit_event")
    offset = timezone.now() - stopped - timedelta(hours=1)
    now = timezone.now
    monkeypatch.setattr(timezone, "now", lambda: now() - offset)
    return opened
