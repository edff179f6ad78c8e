"""What a JUnit report says in the end: every test once, as its last try ended."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import IntEnum
from typing import Final, NamedTuple

from common.canonical import Json

MOST_FAILURES: Final = 50
_ID: Final = 2**64 - 1


class Verdict(IntEnum):
    """How a test ended; of several verdicts the highest counts."""

    PASSED = 0
    SKIPPED = 1
    FAILED = 2
    ERROR = 3

    @property
    def is_bad(self) -> bool:
        return self >= Verdict.FAILED


@dataclass(frozen=True, slots=True)
class Try:
    """One run of a test; name and message only where it went wrong.

    Attributes:
        failed_before: how many tries before it failed and do not count.
    """

    verdict: Verdict
    name: str = ""
    message: str = ""
    failed_before: int = 0


_PASSED: Final = Verdict.PASSED
PASSED: Final = Try(_PASSED)
PASSED_ONCE: Final = [PASSED]
"""What nearly every test is: one list for all of them, to which nobody adds."""


class Ran(NamedTuple):
    """A test and how it ended; `id` is a hash of its name, so that a report of thousands stays small."""

    id: int
    verdict: Verdict
    is_flaky: bool = False


@dataclass(slots=True)
class Tally:
    """Every test has one outcome, so tests = passed + failed + errors + skipped.

    The `declared_` counts are what the root and the suites directly below it say went wrong.
    """

    counts: list[int] = field(default_factory=lambda: [0 for _ in Verdict])
    """By the verdict."""
    flaky: int = 0
    failed_before: int = 0
    declared_by_root: int = 0
    declared_by_suites: int = 0
    is_timed: bool = False
    root_seconds: float | None = None
    suite_seconds: float = 0.0
    case_seconds: float = 0.0
    failures: list[dict[str, Json]] = field(default_factory=list)
    ran: list[Ran] = field(default_factory=list)

    @property
    def tests(self) -> int:
        return sum(self.counts)

    @property
    def bad(self) -> int:
        return self.counts[Verdict.FAILED] + self.counts[Verdict.ERROR]

    @property
    def declared_bad(self) -> int:
        return max(self.declared_by_root, self.declared_by_suites)

    @property
    def lacks_failures(self) -> bool:
        """Whether failures are declared, and neither a failed test nor a failed try is there for them."""
        return not self.bad and self.declared_bad > self.failed_before

    @property
    def duration_seconds(self) -> float:
        """What the root says, else the sum of the outer suites, else the sum of the cases."""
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

    def take(self, suite: Mapping[int, Sequence[Try]], *, hides_failed_tries: bool) -> None:
        """Count the tests of a suite that has ended; the last 64 bits of a key are the id of the test."""
        for key, tries in suite.items():
            if tries is PASSED_ONCE:
                self.counts[_PASSED] += 1
                self.ran.append(Ran(key & _ID, _PASSED))
                continue
            for each in _counting(tries, hides_failed_tries=hides_failed_tries):
                self._count(key, each)

    def _count(self, key: int, test: Try) -> None:
        self.counts[test.verdict] += 1
        is_flaky = test.verdict == Verdict.PASSED and test.failed_before > 0
        self.failed_before += test.failed_before
        self.flaky += is_flaky
        self.ran.append(Ran(key & _ID, test.verdict, is_flaky))
        if test.verdict.is_bad and len(self.failures) < MOST_FAILURES:
            self.failures.append({"name": test.name, "message": test.message})


def _counting(tries: Sequence[Try], *, hides_failed_tries: bool) -> Sequence[Try]:
    """Return what counts of the cases that one suite has under one name.

    A test that failed and was run again is one test, and the last try decides: gotestsum and Gradle write a
    case per try, and none after one that passed. Cases that go on after a pass are several tests of one
    name, such as the rows of a data provider, and each of them counts.

    Args:
        hides_failed_tries: the cases of tries that failed look like passes (pytest-rerunfailures).
    """
    *before, last = tries
    if not before or last.verdict == Verdict.SKIPPED:
        return tries
    was_tried_again = all(each.verdict.is_bad for each in before) or (
        hides_failed_tries and all(each.verdict == Verdict.PASSED for each in before)
    )
    if not was_tried_again:
        return tries
    failed = sum(1 + each.failed_before for each in before)
    return (replace(last, failed_before=last.failed_before + failed),)
