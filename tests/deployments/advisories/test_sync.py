"""The schedule, and downloads that go wrong."""

import json
import struct
import zipfile
from datetime import timedelta

import pytest
from django.db.models import F
from django.utils import timezone

from audit.models import Event
from deployments.advisories.actions import configure_feeds
from deployments.advisories.archive import MAX_MEMBER_BYTES
from deployments.advisories.importing import MAX_ARCHIVE_BYTES, MAX_KEV_BYTES
from deployments.advisories.lease import acquire_lease
from deployments.advisories.models import Feed, FeedSettings
from deployments.advisories.sync import synchronize
from deployments.advisories.tasks import sweep
from releases.evidence.indexing import remove_from_index
from tests import factories
from tests.deployments.advisories.mirror import build_archive, record, run_pending
from tests.deployments.advisories.results import gaps, matches

NPM, KEV, CVE = "/npm/all.zip", "/kev.json", "CVE-2024-1000"
RECORDS = [record("A-1", "npm", "a", aliases=[CVE]), record("A-2", "npm", "b")]


@pytest.fixture
def report(index, mirror):
    report = index("pkg:npm/a@1.0.0")
    mirror.publish(*RECORDS)
    mirror.set_exploited(CVE)
    mirror.sync()
    mirror.requests.clear()
    return report


def pass_time(**duration):
    delta = timedelta(**duration)
    Feed.objects.update(due_at=F("due_at") - delta, synced_at=F("synced_at") - delta)


def read_doubts(report):
    return gaps(report), FeedSettings.load().is_kev_unknown


def understate_size():
    content = bytearray(build_archive([], bomb=b" " * 2**20))
    struct.pack_into("<L", content, content.rindex(b"PK\x01\x02") + 24, 10)
    return bytes(content)


BAD_DOWNLOADS = {
    "no bytes": (NPM, lambda: b"", "truncated"),
    "no members": (NPM, lambda: build_archive([]), "no records"),
    "other ecosystem": (NPM, lambda: build_archive([record("A-1", "Go", "a")]), "no records"),
    "truncated": (NPM, lambda: build_archive(RECORDS)[:-30], "truncated"),
    "without its start": (NPM, lambda: build_archive(RECORDS)[30:], "truncated"),
    "disconnected": (NPM, lambda: (200, {"Content-Length": 99}, b"PK"), "did not respond"),
    "few records": (NPM, lambda: build_archive(RECORDS[1:]), "lacks 2 of 3"),
    "unreadable": (NPM, lambda: build_archive(RECORDS, a="{", b="[]"), "unreadable"),
    "oversized": (NPM, lambda: (200, {"Content-Length": MAX_ARCHIVE_BYTES + 1}, b""), "larger"),
    "large member": (NPM, lambda: build_archive([], a=b" " * (MAX_MEMBER_BYTES + 1)), "too large"),
    "large in total": (
        NPM,
        lambda: build_archive([], **dict.fromkeys("abc", b"x" * 10**7)),
        "too large",
    ),
    "understated size": (NPM, understate_size, "damaged"),
    "missing": (NPM, lambda: (404, {}, b""), "HTTP 404"),
    "redirect loop": (NPM, lambda: (302, {"Location": NPM}, b""), "too many times"),
    "invalid redirect": (NPM, lambda: (302, {"Location": "http://["}, b""), "invalid URL"),
    "KEV no bytes": (KEV, lambda: b"", "truncated"),
    "KEV truncated": (KEV, lambda: b'{"vulnerabilities": [', "truncated"),
    "KEV empty": (KEV, lambda: b'{"count": 0, "vulnerabilities": []}', "no records"),
    "KEV miscounted": (KEV, lambda: b'{"count": 2, "vulnerabilities": [{}]}', "1 of its 2"),
    "KEV few entries": (KEV, lambda: b'{"vulnerabilities": [{"cveID": "CVE-2020-1"}]}', "lacks"),
    "KEV oversized": (KEV, lambda: b" " * (MAX_KEV_BYTES + 1), "larger"),
}


@pytest.mark.parametrize("case", BAD_DOWNLOADS)
def test_bad_download_keeps_matches_and_gives_no_all_clear(report, mirror, case):
    path, build, message = BAD_DOWNLOADS[case]
    name, synced_at = "npm" if path == NPM else "KEV", FeedSettings.load().synced_at
    mirror.responses[path] = build()

    mirror.sync()

    assert message in Feed.objects.get(name=name).error
    assert matches("name", "is_exploited") == [(CVE, True)]
    assert read_doubts(report) == ((["stale npm"], False) if path == NPM else ([], True))
    assert FeedSettings.load().synced_at == synced_at
    assert Event.objects.filter(type="advisories.sync_failed").count() == 1
    mirror.responses.clear()
    run_pending()
    assert any(read_doubts(report))
    pass_time(minutes=6)
    run_pending()
    assert not any(read_doubts(report))


def test_administrator_can_accept_removals(report, mirror):
    mirror.records.clear()
    mirror.sync(accept_removals=True)

    assert (matches("status"), gaps(report)) == (["unknown"], ["missing_record a"])
    assert not FeedSettings.load().accepts_removals
    mirror.sync()
    assert not Feed.objects.get(name="npm").error


@pytest.mark.parametrize("content", ["{", json.dumps(record("A-1", "npm", None))])
def test_unreadable_record_keeps_its_last_version(report, mirror, content):
    mirror.responses[NPM] = build_archive(RECORDS, **{"A-1": content})
    mirror.sync()

    assert (matches(), Feed.objects.get(name="npm").skipped) == ([CVE], 1)


def test_zip64_archive(report, mirror, monkeypatch):
    monkeypatch.setattr(zipfile, "ZIP64_LIMIT", 10)
    mirror.publish(record("A-3", "npm", "a"))
    content = mirror.build_file(NPM)
    mirror.responses[NPM] = content[:-10] + b"\xff" * 8 + content[-2:]
    mirror.sync()

    assert matches() == ["A-3", CVE]


def test_redirects_pass_through_the_guard(report, mirror, settings):
    location = f"http://localhost:{mirror.server_port}/npm/moved.zip"
    mirror.responses[NPM] = 302, {"Location": location}, b""
    mirror.sync()
    assert not gaps(report)

    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    mirror.sync()
    assert "OUTGOING_ALLOWED_HOSTS" in Feed.objects.get(name="npm").error
    assert mirror.requests.count("/npm/moved.zip") == 1


def test_daily_sync_and_staleness(report, mirror):
    pass_time(hours=23)
    run_pending()
    assert (mirror.requests, gaps(report)) == ([], [])

    pass_time(hours=26)
    assert read_doubts(report) == (["stale npm"], True)
    run_pending()
    assert (sorted(mirror.requests), gaps(report)) == ([KEV, NPM], [])
    assert Event.objects.filter(type="advisories.synced").count() == 2


def test_mirror_that_is_no_longer_updated_becomes_stale(report, mirror):
    Feed.objects.update(changed_at=timezone.now() - timedelta(days=31))
    mirror.set_exploited("CVE-2027-1")
    mirror.sync()
    assert (matches(), gaps(report)) == ([CVE], ["stale npm"])


def test_sweep_matches_a_new_report_without_a_download(report, index, mirror):
    later = index("pkg:npm/b@1.0.0")
    assert gaps(later) == ["pending"]

    sweep()

    assert (matches(), gaps(later), mirror.requests) == (["A-2", CVE], [], [])


def test_only_ecosystems_in_use_are_downloaded(report, index, mirror):
    index("pkg:pypi/a@1.0")
    run_pending()
    assert mirror.requests == ["/PyPI/all.zip"]

    remove_from_index([report.pk])
    mirror.sync()
    assert NPM not in mirror.requests


def test_turning_the_feeds_off_stops_the_sync(index, mirror):
    report = index("pkg:npm/a@1.0.0")
    mirror.enable()
    lease = acquire_lease()
    assert acquire_lease() is None

    configure_feeds(enabled=False, by=factories.admin())
    synchronize(lease)
    sweep()

    assert (mirror.requests, gaps(report)) == ([], ["off"])
