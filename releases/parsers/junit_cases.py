"""Streaming reader for the test cases of a JUnit report."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from releases.parsers.bounded_read import clip
from releases.parsers.coverage_hint import WHAT_TO_DO
from releases.parsers.errors import EvidenceRejected
from releases.parsers.junit_attributes import declared_bad, seconds_in
from releases.parsers.junit_origin import Origin
from releases.parsers.junit_runs import id_of
from releases.parsers.junit_tally import PASSED, PASSED_ONCE, Tally, Try, Verdict

DEEPEST: Final = 64
MOST_TESTS: Final = 300_000
LONGEST_NAME: Final = 200
LONGEST_MESSAGE: Final = 500
# More messages are stored than are displayed, because the first failures may pass on retry.
_MOST_MESSAGES: Final = 1000

_ROOTS: Final = frozenset({"testsuites", "testsuite"})
# Verdict by child element. If a case has several, the most severe one applies.
_VERDICTS: Final = {
    "skipped": Verdict.SKIPPED,
    "failure": Verdict.FAILED,
    "error": Verdict.ERROR,
}
# Failed earlier attempts, as written by Surefire and by Gradle with mergeReruns.
_FAILED_BEFORE: Final = frozenset({"flakyFailure", "flakyError", "rerunFailure", "rerunError"})
# GoogleTest and CTest mark skipped tests with an attribute.
_NOT_RUN: Final = frozenset({"notrun", "disabled", "skipped", "suppressed", "ignored"})
# Some tools mark a failure only in the `status` attribute.
_FAILED: Final = frozenset({"fail", "failed", "failure", "error"})
# These reporters write a retried test only once, so a repeated name is a separate test.
_WRITE_LAST_TRY: Final = frozenset({"jest tests", "mocha tests", "vitest tests"})


@dataclass(slots=True)
class _Case:
    class_name: str
    name: str
    suite: str
    depth: int
    verdict: Verdict = Verdict.PASSED
    message: str = ""
    failed_before: int = 0
    says_failed: bool = False
    # The element whose text is collected as the message, because it has no `message` attribute.
    listening: str = ""

    @property
    def full_name(self) -> str:
        return ".".join(filter(None, (self.class_name, self.name))) or self.suite or "(no name)"


def _file_in(attributes: Mapping[str, str]) -> str:
    return attributes.get("file") or attributes.get("filepath") or ""


def _id(suite: str, class_name: str, name: str, file: str) -> int:
    """Return the test's ID, or the ID of its class or module if that failed to start."""
    location = class_name or name or suite
    # pytest reports a module that failed to load as a case named after the module.
    if not name or (name == location and (not file or suite == "pytest")):
        return id_of(location)
    return id_of(file, suite, class_name, name) if file else id_of(suite, class_name, name)


@dataclass(slots=True)
class _Suite:
    name: str
    file: str
    tests: dict[int, list[Try]] = field(default_factory=dict)


class CaseCounter:
    """A `feed_xml` target that collects test counts in `tally` and report metadata in `origin`."""

    def __init__(self) -> None:
        self.tally = Tally()
        self.origin = Origin()
        self.was_interrupted = False
        self._depth = 0
        self._suites: list[_Suite] = []
        self._case: _Case | None = None
        # Attributes of the open case while it has no children. This is the fast path for passed
        # tests.
        self._bare: Mapping[str, str] | None = None
        self._place = ("", "", "")
        self._file = ""
        self._cases = 0
        self._messages = 0
        self._one_case_a_test = False

    def start(self, tag: str, attributes: Mapping[str, str]) -> None:
        name = tag.rpartition("}")[2] if "}" in tag else tag
        self._depth += 1
        if self._depth > DEEPEST:
            raise EvidenceRejected(f"The report is nested deeper than {DEEPEST} levels.")
        if self._depth == 1:
            _refuse_another(name)
        if self._bare is not None:
            self._case, self._bare = self._opened(self._bare, self._depth - 1), None
        if self._case is not None:
            self._inside_case(self._case, name, attributes)
        elif name == "testcase":
            self._begin(attributes)
        elif name in _ROOTS:
            self._suite(name, attributes)
        else:
            self._beside_cases(name, attributes)

    def data(self, text: str) -> None:
        case = self._case
        if case is not None and case.listening and len(case.message) < LONGEST_MESSAGE * 4:
            case.message += text[: LONGEST_MESSAGE * 4]

    def end(self, tag: str) -> None:
        case = self._case
        if self._bare is not None:
            names = self._bare.get("classname", ""), self._bare.get("name", "")
            if not any(names) and self._suites[-1].name == "pytest":
                # pytest opens a case before the test runs and names it only once there is a result.
                self.was_interrupted = True
            else:
                self._keep(*names, PASSED)
            self._bare = None
        elif case is not None:
            if case.listening and case.listening == tag.rpartition("}")[2]:
                case.listening = ""
            if case.depth == self._depth:
                self._keep(case.class_name, case.name, self._ended(case))
                self._case = None
        elif len(self._suites) == self._depth and tag.rpartition("}")[2] in _ROOTS:
            suite = self._suites.pop()
            self.tally.take(suite.tests, hides_failed_tries=suite.name == "pytest")
        self._depth -= 1

    def _suite(self, name: str, attributes: Mapping[str, str]) -> None:
        suite_name = attributes.get("name", "")
        outer_file = self._suites[-1].file if self._suites else ""
        self._suites.append(_Suite(suite_name, _file_in(attributes) or outer_file))
        self.origin.add_suite(self._depth, attributes)
        self._one_case_a_test |= suite_name.lower() in _WRITE_LAST_TRY
        seconds = seconds_in(attributes)
        self.tally.is_timed |= seconds is not None
        if self._depth == 1:
            # Surefire is identified by its schema URL. It records retries as child elements.
            self._one_case_a_test |= any("surefire" in value for value in attributes.values())
            self.tally.root_seconds = seconds
            self.tally.declared_by_root = declared_bad(attributes)
        elif self._depth == 2:  # noqa: PLR2004 -- directly below the root
            self.tally.suite_seconds += seconds or 0.0
            self.tally.declared_by_suites += declared_bad(attributes)
        else:
            self.tally.declared_by_root = max(self.tally.declared_by_root, declared_bad(attributes))

    def _beside_cases(self, name: str, attributes: Mapping[str, str]) -> None:
        if name in {"failure", "error"} and self._depth == len(self._suites) + 1:
            # A suite that failed to start counts as one case.
            self._case = _Case("", "", self._suites[-1].name, self._depth)
            _blame(self._case, name, attributes)
        elif name == "property" and attributes.get("name", "").startswith("surefire."):
            self._one_case_a_test = True

    def _begin(self, attributes: Mapping[str, str]) -> None:
        self._cases += 1
        if self._cases > MOST_TESTS:
            raise EvidenceRejected(f"The report has more than {MOST_TESTS} tests.")
        self._file = _file_in(attributes) or self._suites[-1].file
        location = (self._suites[-1].name, attributes.get("classname", ""), self._file)
        if location != self._place:
            self._place = location
            self.origin.add_place(*location)
        if (seconds := seconds_in(attributes)) is not None:
            self.tally.case_seconds += seconds
            self.tally.is_timed = True
        if "status" in attributes or "result" in attributes:
            self._case = self._opened(attributes, self._depth)
        else:
            self._bare = attributes

    def _opened(self, attributes: Mapping[str, str], depth: int) -> _Case:
        class_name, name = attributes.get("classname", ""), attributes.get("name", "")
        case = _Case(class_name, name, self._suites[-1].name, depth)
        if any(
            attributes.get(attribute, "").lower() in _NOT_RUN for attribute in ("status", "result")
        ):
            case.verdict = Verdict.SKIPPED
        case.says_failed = attributes.get("status", "").lower() in _FAILED
        return case

    def _inside_case(self, case: _Case, name: str, attributes: Mapping[str, str]) -> None:
        if self._depth != case.depth + 1:
            return
        if name in _VERDICTS:
            _blame(case, name, attributes)
        elif name in _FAILED_BEFORE:
            case.failed_before += 1

    def _keep(self, class_name: str, name: str, attempt: Try) -> None:
        """Store the attempt until the suite ends, because a retry of the same test may follow."""
        suite = self._suites[-1]
        key = _id(suite.name, class_name, name, self._file)
        if not name or self._one_case_a_test:
            key += len(suite.tests) << 64
        attempts = suite.tests.get(key)
        if attempts is None:
            suite.tests[key] = PASSED_ONCE if attempt is PASSED else [attempt]
        elif attempts is PASSED_ONCE:
            suite.tests[key] = [PASSED, attempt]
        else:
            attempts.append(attempt)

    def _ended(self, case: _Case) -> Try:
        if case.says_failed and not case.verdict:
            case.verdict = Verdict.FAILED
        if not case.verdict and not case.failed_before:
            return PASSED
        if not case.verdict.is_bad or self._messages >= _MOST_MESSAGES:
            return Try(case.verdict, failed_before=case.failed_before)
        self._messages += 1
        return Try(
            case.verdict,
            clip(case.full_name, LONGEST_NAME),
            clip(case.message, LONGEST_MESSAGE),
            case.failed_before,
        )


def _blame(case: _Case, name: str, attributes: Mapping[str, str]) -> None:
    verdict = _VERDICTS[name]
    if verdict <= case.verdict:
        return
    case.verdict = verdict
    case.message = attributes.get("message") or ""
    case.listening = "" if case.message else name


def _refuse_another(root: str) -> None:
    if root not in _ROOTS:
        raise EvidenceRejected(
            f"The report's root element is <{clip(root, 60)}>. A JUnit report must start with "
            f"<testsuites> or <testsuite>.{f' {WHAT_TO_DO}' if root == 'coverage' else ''}"
        )
