"""Runner-independent representation of a test report."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.facts.platforms import Platform
from report_formats.parsing.bounded_read import truncate_line
from report_formats.readers.junit.attributes import parse_suite_start
from report_formats.readers.junit.cases import MAX_MESSAGE_LENGTH, MAX_NAME_LENGTH, MAX_TESTS
from report_formats.readers.junit.reruns import JUnitRunRecord, compute_test_id
from report_formats.readers.junit.summary import CaseAttempt, JUnitTotals, Verdict


@dataclass(frozen=True, slots=True)
class RunnerTest:
    """A test with the result of its last attempt.

    Attributes:
        location: the file, class or suite that contains the test.
        failed_before: number of failed attempts before the last one.
        file: the source file or assembly, if `location` does not identify it.
        is_location_failure: whether the whole location failed. Any rerun of that location replaces
            it.
    """

    location: str
    name: str
    verdict: Verdict
    message: str = ""
    failed_before: int = 0
    file: str = ""
    is_location_failure: bool = False


@dataclass(slots=True)
class RunnerReport:
    """The results in a test runner's native report.

    Attributes:
        started_at: the start time as the tool wrote it, in RFC 3339 format.
        failure: an error message if the run did not start or finish.
        reports_failure: whether the tool's own status or totals indicate a failure.
        records_retries: whether the format shows tests that passed only on retry.
        holds_secrets: whether the tool writes its environment or configuration into the report.
    """

    tests: Sequence[RunnerTest]
    name: str = ""
    started_at: str = ""
    seconds: float = 0
    failure: str = ""
    reports_failure: bool = False
    records_retries: bool = False
    holds_secrets: bool = False
    platform: Platform = frozenset()

    def count_tests(self) -> JUnitTotals:
        """Count the tests. Tests with the same name count separately."""
        if len(self.tests) > MAX_TESTS:
            raise EvidenceRejected(f"The report has more than {MAX_TESTS} tests.")
        tally = JUnitTotals(root_seconds=round(self.seconds, 3), is_timed=self.seconds > 0)
        for index, test in enumerate(self.tests):
            name = truncate_line(
                f"{test.location}.{test.name}" if test.location else test.name, MAX_NAME_LENGTH
            )
            message = truncate_line(test.message, MAX_MESSAGE_LENGTH)
            names = (
                (test.location,)
                if test.is_location_failure
                else (test.file, test.location, test.name)
            )
            key = (index << 64) + compute_test_id(*names)
            tally.add_suite(
                {key: [CaseAttempt(test.verdict, name, message, test.failed_before)]},
                hides_failed_tries=False,
            )
        return tally

    def build_run_record(self, tally: JUnitTotals) -> JUnitRunRecord:
        """Return the record that later reports are compared with."""
        started_at = parse_suite_start({"timestamp": self.started_at}) or 0
        location_ids = frozenset(
            compute_test_id(location)
            for location in {test.location for test in self.tests}
            if location
        )
        return JUnitRunRecord(started_at, started_at + self.seconds, 0, tally.results, location_ids)


@dataclass(frozen=True, slots=True)
class RunnerReader:
    """Reader for one JSON report format.

    Attributes:
        recognizes: returns whether a document is in this format. It must not match any other
            format.
    """

    name: str
    recognizes: Callable[[Json], bool] = field(repr=False)
    read: Callable[[Json], RunnerReport] = field(repr=False)
