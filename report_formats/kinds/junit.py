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
from report_formats.facts.platforms import parse_platform
from report_formats.gate_presets import Preset
from report_formats.kind import (
    AdverseFact,
    Kind,
    as_list,
    get_shared_name,
    list_names,
    sum_facts,
    sum_shared_facts,
)
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import read_text, truncate_line
from report_formats.parsing.console_text import has_go_events, starts_with_json
from report_formats.parsing.json_or_xml import read_document
from report_formats.parsing.json_values import iter_objects
from report_formats.parsing.strict_json import iter_tool_json_documents
from report_formats.parsing.xml_stream import feed_xml
from report_formats.parsing.xml_tree import read_xml_tree
from report_formats.port import Facts, Parsed
from report_formats.readers.junit.cases import CaseCounter
from report_formats.readers.junit.reruns import JUnitRunRecord, remove_superseded_tests
from report_formats.readers.junit.summary import MAX_LISTED_FAILURES, JUnitTotals, Verdict
from report_formats.readers.test_runners import (
    SKIPPED_XML_ELEMENTS,
    XML_READERS,
    find_runner_reader,
    go_test,
    tap,
)
from report_formats.readers.test_runners.base import RunnerReport
from report_formats.sniffing import ReportPreview, read_root_name

JUNIT_XML: Final = "JUnit XML"
_RECORDS_RETRIES: Final = "records_retries"
_SNIFF_BYTES: Final = 4096
_LEADING_BYTES: Final = b"\xef\xbb\xbf\xff\xfe\0 \t\r\n"
_COUNT_FACTS: Final = (
    "tests",
    "passed",
    "failed",
    "errors",
    "skipped",
    "flaky",
    "duration_seconds",
)
_FACT_BY_VERDICT: Final = {
    Verdict.PASSED: "passed",
    Verdict.FAILED: "failed",
    Verdict.ERROR: "errors",
    Verdict.SKIPPED: "skipped",
}


class JUnitParser(Kind):
    """The `junit` evidence kind: test counts and failures."""

    kind = "junit"
    is_test = True
    version = "4"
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
    problem_nouns = {
        "flaky": ("test passed only on retry", "tests passed only on retry"),
        "skipped": ("skipped test", "skipped tests"),
    }
    next_step = "Fix the tests"
    presets = (
        Preset(
            "tests",
            "All tests passed",
            "evidence.tests > 0 && evidence.failed == 0 && evidence.errors == 0",
        ),
    )
    predicate_types = ("https://in-toto.io/attestation/test-result/",)
    first_facts = _COUNT_FACTS
    lists_failures = True
    comes_in_parts = True
    tracks_cases = True
    facts_for_rules = (_RECORDS_RETRIES,)
    added_later = {"flaky": 0}
    adverse_facts = (
        AdverseFact("flaky", "Tests that passed only on retry"),
        AdverseFact("skipped", "More tests were skipped than passed", above="passed"),
    )

    def looks_like(self, look: ReportPreview) -> bool:
        return (
            look.root in {"testsuites", "testsuite", *XML_READERS}
            or find_runner_reader(look.document) is not None
            or go_test.is_go_test_event(next(iter_objects(look.document), {}))
            or tap.is_tap(look.begins)
        )

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        runner_report = _read_native_format(stream, limit)
        if runner_report is not None:
            return _build_runner_result(runner_report)
        counter = CaseCounter()
        feed_xml(stream, counter, limit=limit)
        tally, origin = counter.tally, counter.origin
        facts = tally.facts()
        outcome = _evaluate_outcome(facts, is_complete=not tally.has_unlisted_failures)
        summary = _format_summary(facts) + _format_missing_failures(tally)
        if counter.was_interrupted:
            outcome, summary = EvidenceOutcome.ERROR, f"pytest was interrupted. {summary}"
        elif tally.has_unlisted_failures and self.may_be_silent(facts):
            outcome = EvidenceOutcome.ERROR  # so it is not mistaken for a disabled test class
        runs = origin.build_run_record(tally).serialize()
        platform = parse_platform(*origin.platform_names)
        return Parsed(
            outcome, facts, summary, origin.name, runs, tools=(JUNIT_XML,), platform=platform
        )

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Add up the reports. A test in two reports counts twice, as in a build matrix."""
        facts = sum_facts(reports, (name for name in _COUNT_FACTS if name != "duration_seconds"))
        facts |= sum_shared_facts(reports, ("duration_seconds",))
        if any(_RECORDS_RETRIES in report.facts for report in reports):
            facts = _mark_retries_unknown(facts)
        failures = [failure for report in reports for failure in as_list(report.facts["failures"])]
        facts["failures"] = failures[:MAX_LISTED_FAILURES]
        # A report in which every test was skipped does not make the total inconclusive.
        is_complete = all(
            report.outcome != EvidenceOutcome.INCONCLUSIVE or not report.facts["passed"]
            for report in reports
        )
        outcome, summary = _evaluate_outcome(facts, is_complete=is_complete), _format_summary(facts)
        aborted = next((run for run in reports if run.outcome == EvidenceOutcome.ERROR), None)
        if aborted:
            outcome, summary = aborted.outcome, f"{summary} In one file: {aborted.summary}"
        runs = JUnitRunRecord.merge(
            [JUnitRunRecord.deserialize(report.ran) for report in reports]
        ).serialize()
        return [Parsed(outcome, facts, summary, get_shared_name(reports), runs)]

    def as_asked(self, facts: Facts, names: Collection[str]) -> Facts:
        """Return the facts. `flaky` gets no default if the format cannot show retries."""
        return facts if _RECORDS_RETRIES in facts else super().as_asked(facts, names)

    def what_stays(self, earlier: Sequence[Parsed], later: Parsed) -> Iterator[Parsed | None]:
        """Yield each earlier report without the tests that the later report ran again."""
        earlier_runs = [
            replace(JUnitRunRecord.deserialize(report.ran), is_other_shard=report.is_other_shard)
            for report in earlier
        ]
        for report, original, runs in zip(
            earlier,
            earlier_runs,
            remove_superseded_tests(earlier_runs, JUnitRunRecord.deserialize(later.ran)),
            strict=True,
        ):
            if len(runs.tests) == len(original.tests):
                yield report
            else:
                yield _build_remaining_result(report, original, runs) if runs.tests else None

    def can_rerun_in_part(self, report: Parsed) -> bool:
        """Not if a failed test is in several files: a rerun of one matrix cell would end all failures."""
        tests = JUnitRunRecord.deserialize(report.ran).tests
        runs = Counter(test.id for test in tests)
        return all(runs[test.id] == 1 for test in tests if test.verdict.is_failure)

    def without_times(self, report: Parsed) -> Parsed:
        runs = replace(JUnitRunRecord.deserialize(report.ran), started_at=0, ended_at=0)
        return replace(report, ran=runs.serialize())

    def describe_failure(self, facts: Facts, name: str) -> str:
        """Describe failures and errors together, because the report lists them together."""
        if name not in {"failed", "errors"}:
            return super().describe_failure(facts, name)
        count = int(str(facts["failed"])) + int(str(facts["errors"]))
        tests = "1 test" if facts["tests"] == 1 else f"{facts['tests']} tests"
        names = list_names([row.name for row in self.rows(facts)], count)
        return (
            f"{count} of {tests} failed{' or ended in an error' if facts['errors'] else ''}{names}"
        )

    def may_be_silent(self, facts: Facts) -> bool:
        """Return whether every test was skipped, as in a disabled test class."""
        return bool(facts["tests"]) and facts["tests"] == facts["skipped"]


def _read_native_format(stream: BinaryIO, limit: int) -> RunnerReport | None:
    """Parse a runner's native format. Return None for JUnit XML and unknown formats."""
    head = stream.read(_SNIFF_BYTES).lstrip(_LEADING_BYTES)
    stream.seek(0)
    if head[:1] == b"<":
        root = read_root_name(stream, limit=limit)
        if root not in XML_READERS:
            return None
        left_out = SKIPPED_XML_ELEMENTS.get(root, ())
        return XML_READERS[root](read_xml_tree(stream, limit=limit, left_out=left_out))
    text = read_text(stream, limit=limit)
    stream.seek(0)
    if has_go_events(text):  # the stream can be very large, so it is decoded incrementally
        return go_test.read_go_test(iter_tool_json_documents(text, with_text=True))
    if starts_with_json(text):
        return _read_native_json(stream, limit)
    return tap.read_tap(text) if tap.is_tap(text) else None


def _read_native_json(stream: BinaryIO, limit: int) -> RunnerReport | None:
    document = read_document(stream, limit=limit)
    stream.seek(0)
    if go_test.is_go_test_event(next(iter_objects(document), {})):
        return go_test.read_go_test(as_list(document))
    runner = find_runner_reader(document)
    return runner.read(document) if runner else None


def _mark_retries_unknown(facts: Facts) -> dict[str, Json]:
    other_facts = {name: value for name, value in facts.items() if name != "flaky"}
    return {**other_facts, _RECORDS_RETRIES: False}


def _build_runner_result(runner_report: RunnerReport) -> Parsed:
    tally = runner_report.count_tests()
    facts = tally.facts()
    if not runner_report.records_retries:
        facts = _mark_retries_unknown(facts)
    outcome, summary = _evaluate_outcome(facts, is_complete=True), _format_summary(facts)
    failure = runner_report.failure
    if not failure and runner_report.reports_failure and not tally.failure_count:
        failure = (
            "The test runner reports a failed run but lists no failed tests. Check the job log."
        )
    if failure:
        outcome, summary = EvidenceOutcome.ERROR, truncate_line(f"{failure} {summary}", 500)
    runs = runner_report.build_run_record(tally).serialize()
    return Parsed(
        outcome,
        facts,
        summary,
        runner_report.name,
        runs,
        holds_secrets=runner_report.holds_secrets,
        platform=runner_report.platform,
    )


def _build_remaining_result(
    report: Parsed, original: JUnitRunRecord, remaining: JUnitRunRecord
) -> Parsed:
    """Return the report without the tests that a later report ran again."""
    remaining_ids = {test.id for test in remaining.tests}
    counts = Counter(_FACT_BY_VERDICT[test.verdict] for test in remaining.tests)
    failed_ids = [test.id for test in original.tests if test.verdict.is_failure]
    facts: dict[str, Json] = {
        **report.facts,
        **{name: counts[name] for name in _FACT_BY_VERDICT.values()},
        "tests": len(remaining.tests),
        "flaky": sum(test.is_flaky for test in remaining.tests),
        "failures": [
            failure
            for id_, failure in zip(failed_ids, as_list(report.facts["failures"]), strict=False)
            if id_ in remaining_ids
        ],
    }
    if _RECORDS_RETRIES in facts:
        facts = _mark_retries_unknown(facts)
    is_complete = report.outcome != EvidenceOutcome.INCONCLUSIVE or not report.facts["passed"]
    outcome = _evaluate_outcome(facts, is_complete=is_complete)
    summary = f"{_format_summary(facts)} The other tests were rerun later."
    if report.outcome == EvidenceOutcome.ERROR:
        outcome, summary = (
            report.outcome,
            report.summary,
        )  # a partial rerun does not complete an aborted run
    return replace(report, outcome=outcome, facts=facts, summary=summary, ran=remaining.serialize())


def _evaluate_outcome(facts: Facts, *, is_complete: bool) -> EvidenceOutcome:
    if facts["failed"] or facts["errors"]:
        return EvidenceOutcome.FAIL
    return EvidenceOutcome.PASS if facts["passed"] and is_complete else EvidenceOutcome.INCONCLUSIVE


def _format_summary(facts: Facts) -> str:
    if not facts["tests"]:
        return "The report contains no tests."
    counts = [f"{facts[name]} {label}" for name, label in _COUNT_LABELS if facts[name]]
    tests = "1 test" if facts["tests"] == 1 else f"{facts['tests']} tests"
    summary = f"{tests}: {', '.join(counts)}."
    if facts.get("flaky"):
        summary += f" {facts['flaky']} passed only on retry."
    if facts["skipped"] == facts["tests"]:
        return f"{summary} No tests ran."
    return summary


def _format_missing_failures(tally: JUnitTotals) -> str:
    if not tally.has_unlisted_failures or not tally.tests:
        return ""
    listed_count = tally.failed_before or "none"
    return (
        f" The report's totals count {tally.declared_failures} failed, but it lists {listed_count}."
    )


_COUNT_LABELS: Final = (
    ("passed", "passed"),
    ("failed", "failed"),
    ("errors", "ended in an error"),
    ("skipped", "skipped"),
)
