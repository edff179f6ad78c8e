"""A real worker starts the import, which is killed halfway."""

import os

import psycopg
from django.utils import timezone

from audit.models import Event
from deployments.advisories.actions import request_sync
from deployments.advisories.importing import RECORDS_PER_BATCH
from deployments.advisories.models import Advisory, FeedSettings
from deployments.advisories.tasks import sweep
from tests import factories
from tests.deployments.advisories.mirror import record
from tests.deployments.advisories.results import gaps, matches
from tests.deployments.inventory.reports import sbom, upload
from tests.support.wait import wait_for


def test_killed_import_keeps_matches_and_resumes(live_worker, mirror):
    report = upload(factories.version(factories.project()), sbom("pkg:npm/a@1.0.0"))
    mirror.publish(record("OLD-1", "npm", "a"))
    mirror.enable()
    synced_at = wait_for(lambda: FeedSettings.load().synced_at, seconds=120)
    wait_for(lambda: not FeedSettings.load().is_syncing)
    mirror.records.clear()
    others = (record(f"B-{number}", "npm", "b") for number in range(RECORDS_PER_BATCH))
    mirror.publish(record("NEW-1", "npm", "a"), *others, record("OLD-1", "npm", "a", fixed="2.0.0"))

    with psycopg.connect(os.environ["DATABASE_URL"]) as other:
        # The second batch waits for this row.
        other.execute("SELECT FROM advisories_advisory WHERE name = 'OLD-1' FOR UPDATE")
        request_sync(by=factories.admin())
        wait_for(Advisory.objects.filter(name="NEW-1").exists, seconds=120)
        assert live_worker.wait_until_idle(), "the import occupies a worker"
        live_worker.kill()

    assert matches("name", "fixed_in") == [("OLD-1", "")]
    assert FeedSettings.load().synced_at == synced_at
    assert gaps(report) == ["pending npm"]

    FeedSettings.objects.update(lease_until=timezone.now())
    live_worker.start()
    sweep.delay()
    wait_for(lambda: not FeedSettings.load().is_syncing, seconds=120)

    assert matches("name", "fixed_in") == [("NEW-1", ""), ("OLD-1", "2.0.0")]
    assert not gaps(report)
    assert Event.objects.filter(type="advisories.synced").count() == 2
