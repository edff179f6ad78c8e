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

from releases.parsers.junit_tally import Ran, Verdict

FEW: Final = 5
"""Up to this many tests may all have been renamed at once.

A larger suite with no test in common is treated as a shard.
"""

_HEAD: Final = struct.Struct("<ddQ")
_TEST: Final = struct.Struct("<QB")
_FLAKY: Final = 4
_PLACE: Final = 8


@dataclass(frozen=True, slots=True)
class Runs:
    """The tests that a report ran.

    Attributes:
        started_at, ended_at: Unix timestamps, or 0 if the report has none.
        suite: hash of the name of a single suite with a non-default name; otherwise 0.
        location_ids: hashes of the names of the classes and modules that contain tests.
    """

    began: float = 0
    ended: float = 0
    suite: int = 0
    tests: Sequence[Ran] = ()
    places: Collection[int] = field(default_factory=frozenset)

    @classmethod
    def unpacked(cls, raw: bytes) -> "Runs":
        if not raw:
            return cls()
        started_at, ended_at, suite = _HEAD.unpack_from(raw)
        entries = list(_TEST.iter_unpack(raw[_HEAD.size :]))
        return cls(
            began=started_at,
            ended=ended_at,
            suite=suite,
            tests=[
                Ran(id_, Verdict(flags & 3), bool(flags & _FLAKY))
                for id_, flags in entries
                if flags < _PLACE
            ],
            places=frozenset(id_ for id_, flags in entries if flags >= _PLACE),
        )

    @classmethod
    def of_all(cls, runs: Sequence["Runs"]) -> "Runs":
        """Merge the records of a report's files."""
        start_times = [record.began for record in runs if record.began]
        return cls(
            began=min(start_times, default=0),
            ended=max(record.ended for record in runs),
            tests=[test for record in runs for test in record.tests],
            places=frozenset[int]().union(*(record.places for record in runs)),
        )

    def packed(self) -> bytes:
        pack = _TEST.pack
        tests = [pack(id_, verdict | is_flaky * _FLAKY) for id_, verdict, is_flaky in self.tests]
        places = [pack(location_id, _PLACE) for location_id in sorted(self.places)]
        return b"".join((_HEAD.pack(self.began, self.ended, self.suite), *tests, *places))

    def ran_beside(self, other: "Runs") -> bool:
        """Return whether the runs overlapped, as matrix jobs do and a rerun cannot.

        Records with the same start time are the same report uploaded twice.
        """
        if not (self.began and other.began) or self.began == other.began:
            return False
        return self.began < other.ended and other.began < self.ended


def id_of(*names: str) -> int:
    """Return a 64-bit ID for a test (from suite, class and name), or for a class or module."""
    hasher = _begun(names[:-1]).copy()
    hasher.update(names[-1].encode())
    return int.from_bytes(hasher.digest())


@lru_cache(maxsize=4096)
def _begun(names: tuple[str, ...]) -> blake2b:
    """Return the hash state for a name prefix. Thousands of tests share a suite and class."""
    return blake2b("".join(f"{name}\0" for name in names).encode(), digest_size=8)


def what_stays(earlier: Sequence[Runs], later: Runs) -> Iterator[Runs]:
    """Yield each earlier record with only the tests that still count, which may be none.

    All records must belong to reports with the same name, or to unnamed reports.
    """
    remaining = dict(enumerate(earlier))
    rerun_ids = {test.id for test in later.tests}
    # A rerun of a test replaces it in one report only. Prefer reports in which it failed.
    for index in sorted(
        remaining, key=lambda position: _failed_among(earlier[position], rerun_ids), reverse=True
    ):
        previous = earlier[index]
        if not previous.ran_beside(later):
            remaining[index] = _after(previous, later, rerun_ids)
            rerun_ids -= {test.id for test in previous.tests}
    yield from remaining.values()


def _failed_among(runs: Runs, ids: Collection[int]) -> int:
    return sum(test.verdict.is_bad and test.id in ids for test in runs.tests)


def _after(previous: Runs, later: Runs, rerun_ids: Collection[int]) -> Runs:
    remaining = [
        test
        for test in previous.tests
        # A class or module that failed to start is resolved once its tests have run.
        if test.id not in rerun_ids and not (test.verdict.is_bad and test.id in later.places)
    ]
    if len(remaining) == len(previous.tests):
        was_renamed = previous.suite and previous.suite == later.suite and len(remaining) <= FEW
        return replace(previous, tests=()) if was_renamed else previous
    if _has_passes(previous.tests) and not _has_passes(remaining):
        # Every passed test ran again, so this is a full rerun and the missing tests were deleted.
        return replace(previous, tests=())
    return replace(previous, tests=remaining)


def _has_passes(tests: Collection[Ran]) -> bool:
    return any(test.verdict == Verdict.PASSED for test in tests)
