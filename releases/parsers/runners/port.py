"""Runner-independent representation of a test report."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from common.canonical import Json
from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected
from releases.parsers.junit_attributes import began_at
from releases.parsers.junit_cases import LONGEST_MESSAGE, LONGEST_NAME, MOST_TESTS
from releases.parsers.junit_runs import Runs, id_of
from releases.parsers.junit_tally import Tally, Try, Verdict


@dataclass(frozen=True, slots=True)
class Test:
    """A test with the result of its last attempt.

    Attributes:
        location: the file, class or suite that contains the test.
        failed_before: number of failed attempts before the last one.
        file: the source file or assembly, if `location` does not identify it.
        is_location_failure: whether the whole location failed. Any rerun of that location replaces
            it.
    """

    place: str
    name: str
    verdict: Verdict
    message: str = ""
    failed_before: int = 0
    file: str = ""
    is_place: bool = False


@dataclass(slots=True)
class Ran:
    """The results in a test runner's native report.

    Attributes:
        started_at: the start time as the tool wrote it, in RFC 3339 format.
        failure: an error message if the run did not start or finish.
        reports_failure: whether the tool's own status or totals indicate a failure.
        records_retries: whether the format shows tests that passed only on retry.
        holds_secrets: whether the tool writes its environment or configuration into the report.
    """

    tests: Sequence[Test]
    name: str = ""
    began: str = ""
    seconds: float = 0
    failure: str = ""
    says_failed: bool = False
    records_retries: bool = False
    holds_secrets: bool = False

    def tally(self) -> Tally:
        """Count the tests. Tests with the same name count separately."""
        if len(self.tests) > MOST_TESTS:
            raise EvidenceRejected(f"The report has more than {MOST_TESTS} tests.")
        tally = Tally(root_seconds=round(self.seconds, 3), is_timed=self.seconds > 0)
        for index, test in enumerate(self.tests):
            name = clip(f"{test.place}.{test.name}" if test.place else test.name, LONGEST_NAME)
            message = clip(test.message, LONGEST_MESSAGE)
            names = (test.place,) if test.is_place else (test.file, test.place, test.name)
            key = (index << 64) + id_of(*names)
            tally.take(
                {key: [Try(test.verdict, name, message, test.failed_before)]},
                hides_failed_tries=False,
            )
        return tally

    def runs(self, tally: Tally) -> Runs:
        """Return the record that later reports are compared with."""
        started_at = began_at({"timestamp": self.began}) or 0
        location_ids = frozenset(
            id_of(location) for location in {test.place for test in self.tests} if location
        )
        return Runs(started_at, started_at + self.seconds, 0, tally.ran, location_ids)


@dataclass(frozen=True, slots=True)
class Runner:
    """Reader for one JSON report format.

    Attributes:
        recognizes: returns whether a document is in this format. It must not match any other
            format.
    """

    name: str
    recognizes: Callable[[Json], bool] = field(repr=False)
    read: Callable[[Json], Ran] = field(repr=False)
