"""Counts test results. Each test counts once, with the result of its last attempt."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import IntEnum
from typing import Final, NamedTuple

from common.canonical import Json

MAX_LISTED_FAILURES: Final = 50
_ID_MASK: Final = 2**64 - 1


class Verdict(IntEnum):
    """A test's result, ordered by severity."""

    PASSED = 0
    SKIPPED = 1
    FAILED = 2
    ERROR = 3

    @property
    def is_failure(self) -> bool:
        return self >= Verdict.FAILED


@dataclass(frozen=True, slots=True)
class CaseAttempt:
    """One attempt of a test. Only failed attempts need a name and message.

    Attributes:
        failed_before: number of earlier failed attempts, which are not counted as tests.
    """

    verdict: Verdict
    name: str = ""
    message: str = ""
    failed_before: int = 0


_PASSED: Final = Verdict.PASSED
PASSED: Final = CaseAttempt(_PASSED)
SINGLE_PASSED_ATTEMPT: Final = [PASSED]
"""Shared list for the common case of a single passing attempt. Never mutate it."""


class CaseResult(NamedTuple):
    """A test's final result. `id` is a hash of its name, which keeps large reports small."""

    id: int
    verdict: Verdict
    is_flaky: bool = False


@dataclass(slots=True)
class JUnitTotals:
    """Test counts, where tests = passed + failed + errors + skipped.

    The `declared_` fields are the failure totals stated by the root element and its child suites.
    """

    counts: list[int] = field(default_factory=lambda: [0 for _ in Verdict])
    """Indexed by verdict."""
    flaky: int = 0
    failed_before: int = 0
    declared_by_root: int = 0
    declared_by_suites: int = 0
    is_timed: bool = False
    root_seconds: float | None = None
    suite_seconds: float = 0.0
    case_seconds: float = 0.0
    failures: list[dict[str, Json]] = field(default_factory=list)
    results: list[CaseResult] = field(default_factory=list)

    @property
    def tests(self) -> int:
        return sum(self.counts)

    @property
    def failure_count(self) -> int:
        return self.counts[Verdict.FAILED] + self.counts[Verdict.ERROR]

    @property
    def declared_failures(self) -> int:
        return max(self.declared_by_root, self.declared_by_suites)

    @property
    def has_unlisted_failures(self) -> bool:
        """Whether the totals declare failures that no failed test or attempt accounts for."""
        return not self.failure_count and self.declared_failures > self.failed_before

    @property
    def duration_seconds(self) -> float:
        """The root's duration, or else the sum of the top-level suites, or else the sum of the cases."""
        return round(self.root_seconds or self.suite_seconds or self.case_seconds, 3)

    def facts(self) -> dict[str, Json]:
        return {
            "tests": self.tests,
            "passed": self.counts[Verdict.PASSED],
            "failed": self.counts[Verdict.FAILED],
            "errors": self.counts[Verdict.ERROR],
            "skipped": self.counts[Verdict.SKIPPED],
            "flaky": self.flaky,
            **({"duration_seconds": self.duration_seconds} if self.is_timed else {}),
            "failures": self.failures,
        }

    def add_suite(
        self, suite: Mapping[int, Sequence[CaseAttempt]], *, hides_failed_tries: bool
    ) -> None:
        """Count the tests of a finished suite. The low 64 bits of each key are the test ID."""
        for key, attempts in suite.items():
            if attempts is SINGLE_PASSED_ATTEMPT:
                self.counts[_PASSED] += 1
                self.results.append(CaseResult(key & _ID_MASK, _PASSED))
                continue
            for attempt in _collapse_retries(attempts, hides_failed_tries=hides_failed_tries):
                self._count(key, attempt)

    def _count(self, key: int, test: CaseAttempt) -> None:
        self.counts[test.verdict] += 1
        is_flaky = test.verdict == Verdict.PASSED and test.failed_before > 0
        self.failed_before += test.failed_before
        self.flaky += is_flaky
        self.results.append(CaseResult(key & _ID_MASK, test.verdict, is_flaky))
        if test.verdict.is_failure and len(self.failures) < MAX_LISTED_FAILURES:
            self.failures.append({"name": test.name, "message": test.message})


def _collapse_retries(
    attempts: Sequence[CaseAttempt], *, hides_failed_tries: bool
) -> Sequence[CaseAttempt]:
    """Return the attempts that count as tests, given a suite's cases with the same name.

    gotestsum and Gradle write one case per attempt and stop after a pass. Those cases are one test
    with the last attempt's result. Cases that continue after a pass, such as the rows of a data
    provider, are separate tests.

    Args:
        hides_failed_tries: whether failed attempts look like passes (pytest-rerunfailures).
    """
    *earlier, last = attempts
    if not earlier or last.verdict == Verdict.SKIPPED:
        return attempts
    was_retried = all(attempt.verdict.is_failure for attempt in earlier) or (
        hides_failed_tries and all(attempt.verdict == Verdict.PASSED for attempt in earlier)
    )
    if not was_retried:
        return attempts
    failed = sum(1 + attempt.failed_before for attempt in earlier)
    return (replace(last, failed_before=last.failed_before + failed),)
