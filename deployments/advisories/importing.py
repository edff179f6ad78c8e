"""Download a feed and store the records that changed.

Each batch also marks the package versions that it concerns, so an import can stop at any point.
"""

import tempfile
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any, Final

import orjson
from django.conf import settings

from common.db.arrays import is_in
from common.db.bulk import hash_to_id, insert_rows
from common.http.download import iter_download
from deployments.advisories.archive import iter_members, read_member
from deployments.advisories.errors import FeedError
from deployments.advisories.lease import FeedLease
from deployments.advisories.matching import mark_packages, mark_vulnerabilities
from deployments.advisories.models import (
    KEV,
    Advisory,
    AffectedPackage,
    ExploitedVulnerability,
    Feed,
)
from deployments.advisories.records import CVE, RECORD_FORMAT, UBUNTU_PREFIX, Record, parse_record
from deployments.advisories.stale_marks import mark_all_stale
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, iter_objects

MAX_ARCHIVE_BYTES: Final = 2 * 2**30
MAX_KEV_BYTES: Final = 16 * 2**20
MAX_DOWNLOAD_SECONDS: Final = 3600
RECORDS_PER_BATCH: Final = 1000
_BYTES_PER_BATCH: Final = 8 * 2**20
_TOLERATED_SHARE: Final = 0.05
"""Of the records, how many may be missing or unreadable. A single one is always tolerated."""


@dataclass
class FeedImport:
    """Sets the counts on ``feed`` without saving it.

    Attributes:
        changed: the number of records that were added or replaced, or that left the feed.
    """

    feed: Feed
    lease: FeedLease
    accepts_removals: bool = False
    changed: int = 0

    def run(self) -> None:
        """Import the feed, or raise ``FeedError``, ``OutboundRequestError`` or ``OSError``."""
        self.feed.skipped = self.feed.missing = 0
        if self.feed.name == KEV:
            self._import_catalog(b"".join(self._download(self.lease.row.kev_url, MAX_KEV_BYTES)))
            return
        url = f"{self.lease.row.osv_url.rstrip('/')}/{self.feed.name}/all.zip"
        Path(settings.PACK_SCRATCH).mkdir(mode=0o750, parents=True, exist_ok=True)
        with tempfile.TemporaryFile(dir=settings.PACK_SCRATCH) as file:
            file.writelines(self._download(url, MAX_ARCHIVE_BYTES))
            file.flush()
            self._import_archive(file)

    def _download(self, url: str, max_bytes: int) -> Iterator[bytes]:
        for chunk in iter_download(url, max_bytes=max_bytes, max_seconds=MAX_DOWNLOAD_SECONDS):
            self.lease.keep_alive()
            yield chunk

    def _import_catalog(self, content: bytes) -> None:
        try:
            catalog = as_mapping(orjson.loads(content))
        except ValueError:
            raise FeedError("The catalog is truncated or not JSON.") from None
        names = [get_text(entry, "cveID") for entry in iter_objects(catalog.get("vulnerabilities"))]
        if isinstance(count := catalog.get("count"), int) and count > len(names):
            raise FeedError(f"The catalog has only {len(names):,} of its {count:,} entries.")
        valid = [match[0] for name in names if (match := CVE.search(name.upper()))]
        listed, stored = (
            set(valid),
            set(ExploitedVulnerability.objects.values_list("pk", flat=True)),
        )
        self.feed.skipped = len(names) - len(valid)
        with self.lease.transaction():
            insert_rows(ExploitedVulnerability, ({"cve": name} for name in listed - stored))
            mark_vulnerabilities(listed - stored)
        self._require_complete(len(listed), len(stored - listed), len(stored))
        with self.lease.transaction():
            ExploitedVulnerability.objects.filter(pk__in=stored - listed).delete()
            mark_vulnerabilities(stored - listed)
        self.changed = len(listed ^ stored)

    def _import_archive(self, file: IO[bytes]) -> None:
        feed = self.feed
        advisories = Advisory.objects.filter(feed=feed.name, is_missing=False)
        unseen = dict(advisories.values_list("pk", "checksum"))
        stored, count, size = len(unseen), 0, 0
        batch: dict[int, Record] = {}
        for member in iter_members(file):
            if not member.name.endswith(".json"):
                continue
            pk = hash_to_id(feed.name, member.name.rpartition("/")[2])
            checksum = RECORD_FORMAT << 57 | member.size << 32 | member.crc
            if unseen.get(pk) != checksum:
                self.lease.keep_alive()
                try:
                    record = parse_record(read_member(file, member), feed.name)
                except ValueError:
                    feed.skipped += 1
                    unseen.pop(pk, None)  # Its last readable version stays.
                    continue
                if record is None:
                    continue
                record.fields.update(id=pk, feed=feed.name, checksum=checksum)
                batch[pk], size = record, size + member.size
            unseen.pop(pk, None)
            count += 1
            if len(batch) >= RECORDS_PER_BATCH or size >= _BYTES_PER_BATCH:
                self._mark_partial()
                self._replace(batch)
                batch, size = {}, 0
        self._replace(batch)
        self._require_complete(count, len(unseen), stored)
        removed = list(unseen)
        for start in range(0, len(removed), RECORDS_PER_BATCH):
            self._mark_missing(removed[start : start + RECORDS_PER_BATCH])
        releases = advisories.exclude(releases=[]).values_list("releases", flat=True).distinct()
        feed.releases = sorted({release for listed in releases for release in listed})
        # Saved before matching, which would take a release that left the feed for a correction.
        with self.lease.transaction():
            Feed.objects.filter(pk=feed.pk).update(releases=feed.releases)

    def _mark_partial(self) -> None:
        with self.lease.transaction():
            if Feed.objects.filter(pk=self.feed.pk, is_partial=False).update(is_partial=True):
                mark_all_stale()

    def _require_complete(self, count: int, missing: int, stored: int) -> None:
        if self.feed.skipped > max(1, count * _TOLERATED_SHARE):
            raise FeedError(f"{self.feed.skipped:,} records are unreadable.")
        if not count:
            raise FeedError("The download has no records.")
        if missing > max(1, stored * _TOLERATED_SHARE) and not self.accepts_removals:
            self.feed.missing = missing
            raise FeedError(f"The download lacks {missing:,} of {stored:,} known records.")
        self.feed.records = count

    def _mark_missing(self, ids: Collection[int]) -> None:
        packages = AffectedPackage.objects.filter(is_in("advisory", ids))
        with self.lease.transaction():
            mark_packages(packages.values_list("key", flat=True).distinct())
            Advisory.objects.filter(is_in("id", ids)).update(is_missing=True)
        self.changed += len(ids)

    def _replace(self, records: Mapping[int, Record]) -> None:
        advisories = Advisory.objects.filter(is_in("id", records))
        packages = AffectedPackage.objects.filter(is_in("advisory", records))
        rows = [
            {"advisory_id": pk, "key": key, "entries": entries}
            for pk, record in records.items()
            for key, entries in record.packages.items()
        ]
        fields = [record.fields for record in records.values()]
        with self.lease.transaction():
            keys = {key for record in records.values() for key in record.packages}
            mark_packages(keys.union(packages.values_list("key", flat=True)))
            # The matches of other packages can take their severity from these advisories.
            earlier = advisories.values("identifiers", "severity", "is_withdrawn")
            rerated = {name for name, _ in _list_ratings(earlier) ^ _list_ratings(fields)}
            # Ubuntu's record of a CVE also decides for the packages that it does not list.
            decided = {
                row["name"].removeprefix(UBUNTU_PREFIX)
                for row in fields
                if row["name"].startswith(UBUNTU_PREFIX)
            }
            mark_vulnerabilities(rerated | decided)
            packages.delete()
            advisories.delete()
            insert_rows(Advisory, fields)
            insert_rows(AffectedPackage, rows)
        self.changed += len(records)


def _list_ratings(advisories: Iterable[Mapping[str, Any]]) -> set[tuple[str, str]]:
    return {
        (name, advisory["severity"])
        for advisory in advisories
        if advisory["severity"] and not advisory["is_withdrawn"]
        for name in advisory["identifiers"]
    }
