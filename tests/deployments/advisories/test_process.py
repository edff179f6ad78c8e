"""The worker keeps the lease for a slow process, and reports one that fails."""

import sys
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest
from django.db import connection
from django.utils import timezone

from deployments.advisories import process
from deployments.advisories.lease import acquire_lease
from deployments.advisories.models import Feed, FeedSettings
from tests.support.wait import wait_for

WAIT_FOR_FILE = "import os, sys, time\nwhile not os.path.exists(sys.argv[1]): time.sleep(0.02)"


@pytest.fixture(autouse=True)
def short_poll(monkeypatch):
    monkeypatch.setattr(process, "POLL_SECONDS", 0.05)


@pytest.mark.django_db(transaction=True)
def test_lease_is_renewed_while_the_process_starts(mirror, tmp_path):
    def run():
        process.run_process(lease, [sys.executable, "-c", WAIT_FOR_FILE, str(started)])
        connection.close()

    mirror.enable()
    lease, started = acquire_lease(), tmp_path / "started"
    with ThreadPoolExecutor(1) as pool:
        worker = pool.submit(run)
        try:
            for _ in range(2):
                FeedSettings.objects.update(lease_until=timezone.now() - timedelta(seconds=1))
                wait_for(lambda: FeedSettings.load().lease_until > timezone.now())
                assert acquire_lease() is None
        finally:
            started.touch()
    worker.result()


@pytest.mark.parametrize(("code", "status"), [("exit(3)", 3), ("while True: pass", -9)])
def test_failed_process_is_shown_on_its_feeds(db, mirror, monkeypatch, code, status):
    monkeypatch.setattr(process, "MAX_SECONDS", 0 if status < 0 else 60)
    mirror.enable()
    Feed.objects.create(name="npm")

    process.run_process(acquire_lease(), [sys.executable, "-c", code])

    assert f"ended with status {status}." in Feed.objects.get().error
