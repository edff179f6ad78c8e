"""Streaming reader for the test cases of a JUnit report."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from report_formats.errors import EvidenceRejected
from report_formats.parsing.bounded_read import truncate_line
from report_formats.readers.coverage.detection import COVERAGE_KIND_HINT
from report_formats.readers.junit.attributes import count_declared_failures, parse_duration_seconds
from report_formats.readers.junit.metadata import JUnitMetadata
from report_formats.readers.junit.reruns import compute_test_id
from report_formats.readers.junit.summary import (
    PASSED,
    SINGLE_PASSED_ATTEMPT,
    CaseAttempt,
    JUnitTotals,
    Verdict,
)

MAX_DEPTH: Final = 64
MAX_TESTS: Final = 300_000
MAX_NAME_LENGTH: Final = 200
MAX_MESSAGE_LENGTH: Final = 500
# More messages are stored than are displayed, because the first failures may pass on retry.
_MAX_MESSAGES: Final = 1000

_SUITE_ELEMENTS: Final = frozenset({"testsuites", "testsuite"})
# Verdict by child element. If a case has several, the most severe one applies.
_VERDICTS: Final = {
    "skipped": Verdict.SKIPPED,
    "failure": Verdict.FAILED,
    "error": Verdict.ERROR,
}
# Failed earlier attempts, as written by Surefire and by Gradle with mergeReruns.
_RETRY_ELEMENTS: Final = frozenset({"flakyFailure", "flakyError", "rerunFailure", "rerunError"})
# GoogleTest and CTest mark skipped tests with an attribute.
_SKIPPED_STATUSES: Final = frozenset({"notrun", "disabled", "skipped", "suppressed", "ignored"})
# Some tools mark a failure only in the `status` attribute.
_FAILED_STATUSES: Final = frozenset({"fail", "failed", "failure", "error"})
# These reporters write a retried test only once, so a repeated name is a separate test.
_LAST_ATTEMPT_ONLY_SUITES: Final = frozenset({"jest tests", "mocha tests", "vitest tests"})
# Surefire and Ant write Java's system properties, and gotestsum `go1.22 linux/arm64`.
_PLATFORM_PROPERTIES: Final = frozenset(
    {"os.name", "os.arch", "go.version", "os", "arch", "platform"}
)


@dataclass(slots=True)
class _Case:
    class_name: str
    name: str
    suite: str
    depth: int
    verdict: Verdict = Verdict.PASSED
    message: str = ""
    failed_before: int = 0
    has_failed_status: bool = False
    # The element whose text is collected as the message, because it has no `message` attribute.
    message_element: str = ""

    @property
    def full_name(self) -> str:
        return ".".join(filter(None, (self.class_name, self.name))) or self.suite or "(no name)"


def _get_file(attributes: Mapping[str, str]) -> str:
    return attributes.get("file") or attributes.get("filepath") or ""


def _compute_case_id(suite: str, class_name: str, name: str, file: str) -> int:
    """Return the test's ID, or the ID of its class or module if that failed to start."""
    location = class_name or name or suite
    # pytest reports a module that failed to load as a case named after the module.
    if not name or (name == location and (not file or suite == "pytest")):
        return compute_test_id(location)
    return (
        compute_test_id(file, suite, class_name, name)
        if file
        else compute_test_id(suite, class_name, name)
    )


@dataclass(slots=True)
class _Suite:
    name: str
    file: str
    tests: dict[int, list[CaseAttempt]] = field(default_factory=dict)


class CaseCounter:
    """A `feed_xml` target that collects test counts in `tally` and report metadata in `origin`."""

    def __init__(self) -> None:
        self.tally = JUnitTotals()
        self.origin = JUnitMetadata()
        self.was_interrupted = False
        self._depth = 0
        self._suites: list[_Suite] = []
        self._case: _Case | None = None
        # Attributes of the open case while it has no children. This is the fast path for passed
        # tests.
        self._pending_attributes: Mapping[str, str] | None = None
        self._location = ("", "", "")
        self._file = ""
        self._cases = 0
        self._messages = 0
        self._has_one_case_per_test = False

    def start(self, tag: str, attributes: Mapping[str, str]) -> None:
        name = tag.rpartition("}")[2] if "}" in tag else tag
        self._depth += 1
        if self._depth > MAX_DEPTH:
            raise EvidenceRejected(f"The report is nested deeper than {MAX_DEPTH} levels.")
        if self._depth == 1:
            _require_junit_root(name)
        if self._pending_attributes is not None:
            self._case, self._pending_attributes = (
                self._create_case(self._pending_attributes, self._depth - 1),
                None,
            )
        if self._case is not None:
            self._start_case_child(self._case, name, attributes)
        elif name == "testcase":
            self._start_case(attributes)
        elif name in _SUITE_ELEMENTS:
            self._start_suite(name, attributes)
        else:
            self._start_suite_child(name, attributes)

    def data(self, text: str) -> None:
        case = self._case
        if case is not None and case.message_element and len(case.message) < MAX_MESSAGE_LENGTH * 4:
            case.message += text[: MAX_MESSAGE_LENGTH * 4]

    def end(self, tag: str) -> None:
        case = self._case
        if self._pending_attributes is not None:
            names = (
                self._pending_attributes.get("classname", ""),
                self._pending_attributes.get("name", ""),
            )
            if not any(names) and self._suites[-1].name == "pytest":
                # pytest opens a case before the test runs and names it only once there is a result.
                self.was_interrupted = True
            else:
                self._record_attempt(*names, PASSED)
            self._pending_attributes = None
        elif case is not None:
            if case.message_element and case.message_element == tag.rpartition("}")[2]:
                case.message_element = ""
            if case.depth == self._depth:
                self._record_attempt(case.class_name, case.name, self._finish_case(case))
                self._case = None
        elif len(self._suites) == self._depth and tag.rpartition("}")[2] in _SUITE_ELEMENTS:
            suite = self._suites.pop()
            self.tally.add_suite(suite.tests, hides_failed_tries=suite.name == "pytest")
        self._depth -= 1

    def _start_suite(self, name: str, attributes: Mapping[str, str]) -> None:
        suite_name = attributes.get("name", "")
        outer_file = self._suites[-1].file if self._suites else ""
        self._suites.append(_Suite(suite_name, _get_file(attributes) or outer_file))
        self.origin.add_suite(self._depth, attributes)
        self._has_one_case_per_test |= suite_name.lower() in _LAST_ATTEMPT_ONLY_SUITES
        seconds = parse_duration_seconds(attributes)
        self.tally.is_timed |= seconds is not None
        if self._depth == 1:
            # Surefire is identified by its schema URL. It records retries as child elements.
            self._has_one_case_per_test |= any("surefire" in value for value in attributes.values())
            self.tally.root_seconds = seconds
            self.tally.declared_by_root = count_declared_failures(attributes)
        elif self._depth == 2:  # noqa: PLR2004 -- directly below the root
            self.tally.suite_seconds += seconds or 0.0
            self.tally.declared_by_suites += count_declared_failures(attributes)
        else:
            self.tally.declared_by_root = max(
                self.tally.declared_by_root, count_declared_failures(attributes)
            )

    def _start_suite_child(self, name: str, attributes: Mapping[str, str]) -> None:
        if name in {"failure", "error"} and self._depth == len(self._suites) + 1:
            # A suite that failed to start counts as one case.
            self._case = _Case("", "", self._suites[-1].name, self._depth)
            _apply_verdict(self._case, name, attributes)
        elif name == "property" and attributes.get("name", "").startswith("surefire."):
            self._has_one_case_per_test = True
        elif name == "property" and attributes.get("name", "").lower() in _PLATFORM_PROPERTIES:
            self.origin.platform_names.add(attributes.get("value", ""))

    def _start_case(self, attributes: Mapping[str, str]) -> None:
        self._cases += 1
        if self._cases > MAX_TESTS:
            raise EvidenceRejected(f"The report has more than {MAX_TESTS} tests.")
        self._file = _get_file(attributes) or self._suites[-1].file
        location = (self._suites[-1].name, attributes.get("classname", ""), self._file)
        if location != self._location:
            self._location = location
            self.origin.add_location(*location)
        if (seconds := parse_duration_seconds(attributes)) is not None:
            self.tally.case_seconds += seconds
            self.tally.is_timed = True
        if "status" in attributes or "result" in attributes:
            self._case = self._create_case(attributes, self._depth)
        else:
            self._pending_attributes = attributes

    def _create_case(self, attributes: Mapping[str, str], depth: int) -> _Case:
        class_name, name = attributes.get("classname", ""), attributes.get("name", "")
        case = _Case(class_name, name, self._suites[-1].name, depth)
        if any(
            attributes.get(attribute, "").lower() in _SKIPPED_STATUSES
            for attribute in ("status", "result")
        ):
            case.verdict = Verdict.SKIPPED
        case.has_failed_status = attributes.get("status", "").lower() in _FAILED_STATUSES
        return case

    def _start_case_child(self, case: _Case, name: str, attributes: Mapping[str, str]) -> None:
        if self._depth != case.depth + 1:
            return
        if name in _VERDICTS:
            _apply_verdict(case, name, attributes)
        elif name in _RETRY_ELEMENTS:
            case.failed_before += 1

    def _record_attempt(self, class_name: str, name: str, attempt: CaseAttempt) -> None:
        """Store the attempt until the suite ends, because a retry of the same test may follow."""
        suite = self._suites[-1]
        key = _compute_case_id(suite.name, class_name, name, self._file)
        if not name or self._has_one_case_per_test:
            key += len(suite.tests) << 64
        attempts = suite.tests.get(key)
        if attempts is None:
            suite.tests[key] = SINGLE_PASSED_ATTEMPT if attempt is PASSED else [attempt]
        elif attempts is SINGLE_PASSED_ATTEMPT:
            suite.tests[key] = [PASSED, attempt]
        else:
            attempts.append(attempt)

    def _finish_case(self, case: _Case) -> CaseAttempt:
        if case.has_failed_status and not case.verdict:
            case.verdict = Verdict.FAILED
        if not case.verdict and not case.failed_before:
            return PASSED
        if not case.verdict.is_failure or self._messages >= _MAX_MESSAGES:
            return CaseAttempt(case.verdict, failed_before=case.failed_before)
        self._messages += 1
        return CaseAttempt(
            case.verdict,
            truncate_line(case.full_name, MAX_NAME_LENGTH),
            truncate_line(case.message, MAX_MESSAGE_LENGTH),
            case.failed_before,
        )


def _apply_verdict(case: _Case, name: str, attributes: Mapping[str, str]) -> None:
    verdict = _VERDICTS[name]
    if verdict <= case.verdict:
        return
    case.verdict = verdict
    case.message = attributes.get("message") or ""
    case.message_element = "" if case.message else name


def _require_junit_root(root: str) -> None:
    if root not in _SUITE_ELEMENTS:
        raise EvidenceRejected(
            f"The report's root element is <{truncate_line(root, 60)}>. A JUnit report must start with "
            f"<testsuites> or <testsuite>.{f' {COVERAGE_KIND_HINT}' if root == 'coverage' else ''}"
        )
