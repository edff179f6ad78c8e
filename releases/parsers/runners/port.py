"""What a test runner's own report comes down to."""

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
    """One test as its last try ended.

    Attributes:
        place: the file, class or suite that it is in.
        failed_before: how many tries before the last one failed.
        file: the source file or assembly, where `place` does not name it.
        is_place: whether it stands for a failure of the whole place, which any rerun of that place replaces.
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
    """One report.

    Attributes:
        began: as the tool writes it, in RFC 3339.
        failure: a sentence, where the tool says that the run did not finish or did not begin.
        says_failed: whether the tool's own verdict or totals say that the run failed.
        records_retries: whether the format shows tests that passed only when they were retried.
        holds_secrets: whether the tool writes the environment or its configuration into the report.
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
        """Return the counts. Tests that only share their name are several tests."""
        if len(self.tests) > MOST_TESTS:
            raise EvidenceRejected(f"The report has more than {MOST_TESTS} tests.")
        tally = Tally(root_seconds=round(self.seconds, 3), is_timed=self.seconds > 0)
        for number, test in enumerate(self.tests):
            name = clip(f"{test.place}.{test.name}" if test.place else test.name, LONGEST_NAME)
            message = clip(test.message, LONGEST_MESSAGE)
            names = (test.place,) if test.is_place else (test.file, test.place, test.name)
            key = (number << 64) + id_of(*names)
            tally.take(
                {key: [Try(test.verdict, name, message, test.failed_before)]},
                hides_failed_tries=False,
            )
        return tally

    def runs(self, tally: Tally) -> Runs:
        """Return what later reports are compared with."""
        began = began_at({"timestamp": self.began}) or 0
        places = frozenset(id_of(place) for place in {test.place for test in self.tests} if place)
        return Runs(began, began + self.seconds, 0, tally.ran, places)


@dataclass(frozen=True, slots=True)
class Runner:
    """One form of report.

    Attributes:
        recognises: whether a document is of this form; narrow enough that no other form says yes too.
    """

    name: str
    recognises: Callable[[Json], bool] = field(repr=False)
    read: Callable[[Json], Ran] = field(repr=False)
