"""Determines which tests of earlier reports still count after a later report is uploaded.

Unnamed reports are distinguished by their tests, and each test counts with its latest result. The
shards of a run therefore add up, and rerunning only the failed tests replaces only those.
"""

import struct
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache
from hashlib import blake2b
from typing import Final

from report_formats.readers.junit.summary import CaseResult, Verdict

MAX_RENAMED_TESTS: Final = 5
"""Up to this many tests may all have been renamed at once.

A larger suite with no test in common is treated as a shard.
"""

_HEADER_STRUCT: Final = struct.Struct("<ddQ")
_ENTRY_STRUCT: Final = struct.Struct("<QB")
_FLAKY_FLAG: Final = 4
_LOCATION_FLAG: Final = 8


@dataclass(frozen=True, slots=True)
class JUnitRunRecord:
    """The tests that a report ran.

    Attributes:
        started_at, ended_at: Unix timestamps, or 0 if the report has none.
        suite: hash of the name of a single suite with a non-default name; otherwise 0.
        location_ids: hashes of the names of the classes and modules that contain tests.
        is_other_shard: see ``Parsed.is_other_shard``. It is not serialized.
    """

    started_at: float = 0
    ended_at: float = 0
    suite: int = 0
    tests: Sequence[CaseResult] = ()
    location_ids: Collection[int] = field(default_factory=frozenset)
    is_other_shard: bool = False

    @classmethod
    def deserialize(cls, raw: bytes) -> JUnitRunRecord:
        if not raw:
            return cls()
        started_at, ended_at, suite = _HEADER_STRUCT.unpack_from(raw)
        entries = list(_ENTRY_STRUCT.iter_unpack(raw[_HEADER_STRUCT.size :]))
        return cls(
            started_at=started_at,
            ended_at=ended_at,
            suite=suite,
            tests=[
                CaseResult(id_, Verdict(flags & 3), bool(flags & _FLAKY_FLAG))
                for id_, flags in entries
                if flags < _LOCATION_FLAG
            ],
            location_ids=frozenset(id_ for id_, flags in entries if flags >= _LOCATION_FLAG),
        )

    @classmethod
    def merge(cls, runs: Sequence[JUnitRunRecord]) -> JUnitRunRecord:
        start_times = [record.started_at for record in runs if record.started_at]
        return cls(
            started_at=min(start_times, default=0),
            ended_at=max(record.ended_at for record in runs),
            tests=[test for record in runs for test in record.tests],
            location_ids=frozenset[int]().union(*(record.location_ids for record in runs)),
        )

    def serialize(self) -> bytes:
        pack = _ENTRY_STRUCT.pack
        tests = [
            pack(id_, verdict | is_flaky * _FLAKY_FLAG) for id_, verdict, is_flaky in self.tests
        ]
        places = [pack(location_id, _LOCATION_FLAG) for location_id in sorted(self.location_ids)]
        return b"".join(
            (_HEADER_STRUCT.pack(self.started_at, self.ended_at, self.suite), *tests, *places)
        )

    def overlaps(self, other: JUnitRunRecord) -> bool:
        """Return whether the runs overlapped, as matrix jobs do and a rerun cannot.

        Records with the same start time are the same report uploaded twice.
        """
        if not (self.started_at and other.started_at) or self.started_at == other.started_at:
            return False
        return self.started_at < other.ended_at and other.started_at < self.ended_at


def compute_test_id(*names: str) -> int:
    """Return a 64-bit ID for a test (from suite, class and name), or for a class or module."""
    hasher = _hash_prefix(names[:-1]).copy()
    hasher.update(names[-1].encode())
    return int.from_bytes(hasher.digest())


@lru_cache(maxsize=4096)
def _hash_prefix(names: tuple[str, ...]) -> blake2b:
    """Return the hash state for a name prefix. Thousands of tests share a suite and class."""
    return blake2b("".join(f"{name}\0" for name in names).encode(), digest_size=8)


def remove_superseded_tests(
    earlier: Sequence[JUnitRunRecord], later: JUnitRunRecord
) -> Iterator[JUnitRunRecord]:
    """Yield each earlier record with only the tests that still count, which may be none.

    All records must belong to reports with the same name, or to unnamed reports.
    """
    remaining = dict(enumerate(earlier))
    rerun_ids = {test.id for test in later.tests}
    skipped_ids = rerun_ids - {test.id for test in later.tests if test.verdict != Verdict.SKIPPED}
    # A rerun of a test replaces it in one report only. Prefer reports in which it failed.
    for index in sorted(
        remaining,
        key=lambda position: _count_failures_among(earlier[position], rerun_ids),
        reverse=True,
    ):
        previous = earlier[index]
        if not previous.overlaps(later):
            remaining[index] = _apply_rerun(previous, later, rerun_ids, skipped_ids)
            rerun_ids -= {test.id for test in previous.tests}
    yield from remaining.values()


def _count_failures_among(runs: JUnitRunRecord, ids: Collection[int]) -> int:
    return sum(test.verdict.is_failure and test.id in ids for test in runs.tests)


def _apply_rerun(
    previous: JUnitRunRecord,
    later: JUnitRunRecord,
    rerun_ids: Collection[int],
    skipped_ids: Collection[int],
) -> JUnitRunRecord:
    def was_rerun(test: CaseResult) -> bool:
        if not test.verdict.is_failure:
            return test.id in rerun_ids
        # A class or module that failed to start is resolved once its tests have run.
        is_listed = test.id in rerun_ids or test.id in later.location_ids
        return is_listed and test.id not in skipped_ids

    remaining = [test for test in previous.tests if not was_rerun(test)]
    keeps_failures = previous.is_other_shard or _count_failures_among(previous, skipped_ids) > 0
    if len(remaining) == len(previous.tests):
        was_renamed = (
            previous.suite and previous.suite == later.suite and len(remaining) <= MAX_RENAMED_TESTS
        )
        return replace(previous, tests=()) if was_renamed and not keeps_failures else previous
    not_rerun = frozenset(previous.location_ids).difference(later.location_ids)
    # An error may stand for a whole module that failed to load.
    may_omit_failures = any(
        test.verdict == Verdict.ERROR or ((keeps_failures or not_rerun) and test.verdict.is_failure)
        for test in remaining
    )
    if _has_passes(previous.tests) and not _has_passes(remaining) and not may_omit_failures:
        # Every passed test and every module ran again, so the missing tests were deleted.
        return replace(previous, tests=())
    return replace(previous, tests=remaining, location_ids=not_rerun)


def _has_passes(tests: Collection[CaseResult]) -> bool:
    return any(test.verdict == Verdict.PASSED for test in tests)
