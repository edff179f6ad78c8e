"""Parser for test results in JUnit XML and in the native formats of other test runners.

It handles the JUnit dialects of pytest, Surefire, Gradle, Jest, GoogleTest and similar tools. JUnit
XML has no standard, and suite totals are often missing or wrong, so only the test cases are
counted. The totals have one use: a report that declares failures but lists none does not pass.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip, read_text
from releases.parsers.documents import read_document
from releases.parsers.junit_cases import CaseCounter
from releases.parsers.junit_runs import Runs, what_stays
from releases.parsers.junit_tally import MOST_FAILURES, Tally, Verdict
from releases.parsers.kind import Kind, as_list, name_of_all, summed, summed_if_known
from releases.parsers.look import Look, root_of
from releases.parsers.port import Facts, Parsed
from releases.parsers.preset import Preset
from releases.parsers.runners import IN_XML, LEFT_OUT_OF_XML, go_test, runner_of, tap
from releases.parsers.runners.port import Ran
from releases.parsers.strict_json import documents_of_a_tool
from releases.parsers.values import objects
from releases.parsers.xml_feed import feed_xml
from releases.parsers.xml_tree import read_tree

JUNIT_XML: Final = "JUnit XML"
_RECORDS_RETRIES: Final = "records_retries"
_BEGINS: Final = 4096
_BEFORE_TEXT: Final = b"\xef\xbb\xbf\xff\xfe\0 \t\r\n"
_COUNTS: Final = ("tests", "passed", "failed", "errors", "skipped", "flaky", "duration_seconds")
_BY_VERDICT: Final = {
    Verdict.PASSED: "passed",
    Verdict.FAILED: "failed",
    Verdict.ERROR: "errors",
    Verdict.SKIPPED: "skipped",
}


class JUnitParser(Kind):
    """The `junit` evidence kind: test counts and failures."""

    kind = "junit"
    version = "3"
    title = "Test results"
    report = "JUnit report"
    hint = "Tests: JUnit, NUnit, xUnit, TRX, Robot, TAP, Go, Jest, Cucumber, Playwright, Cypress, pytest, …"
    facts = {
        "tests": "tests",
        "passed": "number of passed tests",
        "failed": "number of failed tests",
        "errors": "number of tests that ended in an error",
        "skipped": "number of skipped tests",
        "flaky": "number of tests that passed only on retry",
        "duration_seconds": "total duration; absent if the report has no timings",
        "records_retries": "false if the format cannot show flaky tests; otherwise absent",
        "failures": "the first 50 failed tests",
    }
    presets = (
        Preset(
            "tests",
            "All tests passed",
            "evidence.tests > 0 && evidence.failed == 0 && evidence.errors == 0",
        ),
    )
    predicate_types = ("https://in-toto.io/attestation/test-result/",)
    first_facts = _COUNTS
    lists_failures = True
    comes_in_parts = True
    tracks_cases = True
    facts_for_rules = (_RECORDS_RETRIES,)
    added_later = {"flaky": 0}

    def looks_like(self, look: Look) -> bool:
        return (
            look.root in {"testsuites", "testsuite", *IN_XML}
            or runner_of(look.document) is not None
            or go_test.is_event(next(objects(look.document), {}))
            or bool(tap.BEGINS.match(look.begins))
        )

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        runner_report = _in_another_form(stream, limit)
        if runner_report is not None:
            return _of_runner(runner_report)
        counter = CaseCounter()
        feed_xml(stream, counter, limit=limit)
        tally, origin = counter.tally, counter.origin
        facts = tally.facts()
        outcome = _outcome(facts, is_whole=not tally.lacks_failures)
        summary = _summary(facts) + _missing(tally)
        if counter.was_interrupted:
            outcome, summary = EvidenceOutcome.ERROR, f"pytest was interrupted. {summary}"
        elif tally.lacks_failures and self.may_be_silent(facts):
            outcome = EvidenceOutcome.ERROR  # so it is not mistaken for a disabled test class
        runs = origin.runs(tally).packed()
        return Parsed(outcome, facts, summary, origin.name, runs, tools=(JUNIT_XML,))

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Add up the reports. A test in two reports counts twice, as in a build matrix."""
        facts = summed(reports, (name for name in _COUNTS if name != "duration_seconds"))
        facts |= summed_if_known(reports, ("duration_seconds",))
        if any(_RECORDS_RETRIES in report.facts for report in reports):
            facts = _without_flaky(facts)
        failures = [failure for report in reports for failure in as_list(report.facts["failures"])]
        facts["failures"] = failures[:MOST_FAILURES]
        # A report in which every test was skipped does not make the total inconclusive.
        is_complete = all(
            report.outcome != EvidenceOutcome.INCONCLUSIVE or not report.facts["passed"]
            for report in reports
        )
        outcome, summary = _outcome(facts, is_whole=is_complete), _summary(facts)
        aborted = next((run for run in reports if run.outcome == EvidenceOutcome.ERROR), None)
        if aborted:
            outcome, summary = aborted.outcome, f"{summary} In one file: {aborted.summary}"
        runs = Runs.of_all([Runs.unpacked(report.ran) for report in reports]).packed()
        return [Parsed(outcome, facts, summary, name_of_all(reports), runs)]

    def as_asked(self, facts: Facts, names: Collection[str]) -> Facts:
        """Return the facts. `flaky` gets no default if the format cannot show retries."""
        return facts if _RECORDS_RETRIES in facts else super().as_asked(facts, names)

    def what_stays(self, earlier: Sequence[Parsed], later: Parsed) -> Iterator[Parsed | None]:
        """Yield each earlier report without the tests that the later report ran again."""
        earlier_runs = [Runs.unpacked(report.ran) for report in earlier]
        for report, original, runs in zip(
            earlier, earlier_runs, what_stays(earlier_runs, Runs.unpacked(later.ran)), strict=True
        ):
            if len(runs.tests) == len(original.tests):
                yield report
            else:
                yield _of_rest(report, original, runs) if runs.tests else None

    def may_be_silent(self, facts: Facts) -> bool:
        """Return whether every test was skipped, as in a disabled test class."""
        return bool(facts["tests"]) and facts["tests"] == facts["skipped"]


def _in_another_form(stream: BinaryIO, limit: int) -> Ran | None:
    """Parse a runner's native format. Return None for JUnit XML and unknown formats."""
    head = stream.read(_BEGINS).lstrip(_BEFORE_TEXT)
    stream.seek(0)
    if head[:1] == b"<":
        root = root_of(stream, limit=limit)
        if root not in IN_XML:
            return None
        left_out = LEFT_OUT_OF_XML.get(root, ())
        return IN_XML[root](read_tree(stream, limit=limit, left_out=left_out))
    head_text = head.decode(errors="replace")
    if head[:1] in {b"{", b"["}:
        return _in_json(stream, limit, is_long=bool(go_test.BEGINS.match(head_text)))
    if tap.BEGINS.match(head_text):
        return tap.tap(read_text(stream, limit=limit))
    return None


def _in_json(stream: BinaryIO, limit: int, *, is_long: bool) -> Ran | None:
    """Parse a runner's JSON. Go's event stream can be very large, so it is decoded incrementally."""
    if is_long:
        return go_test.go_test(documents_of_a_tool(read_text(stream, limit=limit)))
    document = read_document(stream, limit=limit)
    stream.seek(0)
    if go_test.is_event(next(objects(document), {})):
        return go_test.go_test(as_list(document))
    runner = runner_of(document)
    return runner.read(document) if runner else None


def _without_flaky(facts: Facts) -> dict[str, Json]:
    other_facts = {name: value for name, value in facts.items() if name != "flaky"}
    return {**other_facts, _RECORDS_RETRIES: False}


def _of_runner(runner_report: Ran) -> Parsed:
    tally = runner_report.tally()
    facts = tally.facts()
    if not runner_report.records_retries:
        facts = _without_flaky(facts)
    outcome, summary = _outcome(facts, is_whole=True), _summary(facts)
    failure = runner_report.failure
    if not failure and runner_report.says_failed and not tally.bad:
        failure = (
            "The test runner reports a failed run but lists no failed tests. Check the job log."
        )
    if failure:
        outcome, summary = EvidenceOutcome.ERROR, clip(f"{failure} {summary}", 500)
    runs = runner_report.runs(tally).packed()
    return Parsed(
        outcome, facts, summary, runner_report.name, runs, holds_secrets=runner_report.holds_secrets
    )


def _of_rest(report: Parsed, original: Runs, remaining: Runs) -> Parsed:
    """Return the report without the tests that a later report ran again."""
    remaining_ids = {test.id for test in remaining.tests}
    counts = Counter(_BY_VERDICT[test.verdict] for test in remaining.tests)
    failed_ids = [test.id for test in original.tests if test.verdict.is_bad]
    facts: dict[str, Json] = {
        **report.facts,
        **{name: counts[name] for name in _BY_VERDICT.values()},
        "tests": len(remaining.tests),
        "flaky": sum(test.is_flaky for test in remaining.tests),
        "failures": [
            failure
            for id_, failure in zip(failed_ids, as_list(report.facts["failures"]), strict=False)
            if id_ in remaining_ids
        ],
    }
    if _RECORDS_RETRIES in facts:
        facts = _without_flaky(facts)
    is_complete = report.outcome != EvidenceOutcome.INCONCLUSIVE or not report.facts["passed"]
    outcome = _outcome(facts, is_whole=is_complete)
    summary = f"{_summary(facts)} The other tests were rerun later."
    if report.outcome == EvidenceOutcome.ERROR:
        outcome, summary = (
            report.outcome,
            report.summary,
        )  # a partial rerun does not complete an aborted run
    return replace(report, outcome=outcome, facts=facts, summary=summary, ran=remaining.packed())


def _outcome(facts: Facts, *, is_whole: bool) -> EvidenceOutcome:
    if facts["failed"] or facts["errors"]:
        return EvidenceOutcome.FAIL
    return EvidenceOutcome.PASS if facts["passed"] and is_whole else EvidenceOutcome.INCONCLUSIVE


def _summary(facts: Facts) -> str:
    if not facts["tests"]:
        return "The report contains no tests."
    counts = [f"{facts[name]} {label}" for name, label in _WORDS if facts[name]]
    tests = "1 test" if facts["tests"] == 1 else f"{facts['tests']} tests"
    summary = f"{tests}: {', '.join(counts)}."
    if facts.get("flaky"):
        summary += f" {facts['flaky']} passed only on retry."
    if facts["skipped"] == facts["tests"]:
        return f"{summary} No tests ran."
    return summary


def _missing(tally: Tally) -> str:
    if not tally.lacks_failures or not tally.tests:
        return ""
    listed_count = tally.failed_before or "none"
    return f" The report's totals count {tally.declared_bad} failed, but it lists {listed_count}."


_WORDS: Final = (
    ("passed", "passed"),
    ("failed", "failed"),
    ("errors", "ended in an error"),
    ("skipped", "skipped"),
)
