"""Test results: JUnit XML in the dialects of pytest, Surefire, Gradle, Jest, GoogleTest and their relatives.

What runners write in forms of their own is read beside this (`runners/`), into the same facts.

There is no standard, so nothing is believed but the cases themselves: the totals that suites
declare are often missing and sometimes wrong. They are used for one thing only: a report that
declares failures and shows none is not a pass.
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
    """Facts: tests, passed, failed, errors, skipped, flaky, duration_seconds, failures (name, message)."""

    kind = "junit"
    version = "3"
    title = "Test results"
    report = "JUnit report"
    hint = "Tests: JUnit, NUnit, xUnit, TRX, Robot, TAP, Go, Jest, Cucumber, Playwright, Cypress, pytest, …"
    facts = {
        "tests": "tests",
        "passed": "tests that passed",
        "failed": "tests that failed",
        "errors": "tests that ended in an error",
        "skipped": "tests that did not run",
        "flaky": "passed only when tried again",
        "duration_seconds": "how long it took; absent where the report has no times",
        "records_retries": "false where the format cannot show flaky tests; else absent",
        "failures": "the first 50 that went wrong",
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
        """Return whether it is XML of test suites, or what another runner writes."""
        return (
            look.root in {"testsuites", "testsuite", *IN_XML}
            or runner_of(look.document) is not None
            or go_test.is_event(next(objects(look.document), {}))
            or bool(tap.BEGINS.match(look.begins))
        )

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return the tests of `stream`; raise EvidenceRejected when it is no report of tests."""
        ran = _in_another_form(stream, limit)
        if ran is not None:
            return _of_runner(ran)
        counter = CaseCounter()
        feed_xml(stream, counter, limit=limit)
        tally, origin = counter.tally, counter.origin
        facts = tally.facts()
        outcome = _outcome(facts, is_whole=not tally.lacks_failures)
        summary = _summary(facts) + _missing(tally)
        if counter.was_interrupted:
            outcome, summary = EvidenceOutcome.ERROR, f"pytest was interrupted. {summary}"
        elif tally.lacks_failures and self.may_be_silent(facts):
            outcome = EvidenceOutcome.ERROR  # not to be taken for a class that is switched off
        runs = origin.runs(tally).packed()
        return Parsed(outcome, facts, summary, origin.name, runs, tools=(JUNIT_XML,))

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Return the sum: the same test in two reports is two tests, such as one for each Python."""
        facts = summed(reports, (name for name in _COUNTS if name != "duration_seconds"))
        facts |= summed_if_known(reports, ("duration_seconds",))
        if any(_RECORDS_RETRIES in report.facts for report in reports):
            facts = _without_flaky(facts)
        failures = [failure for each in reports for failure in as_list(each.facts["failures"])]
        facts["failures"] = failures[:MOST_FAILURES]
        # What is silent because all of it was skipped says nothing against the others.
        is_whole = all(
            each.outcome != EvidenceOutcome.INCONCLUSIVE or not each.facts["passed"]
            for each in reports
        )
        outcome, summary = _outcome(facts, is_whole=is_whole), _summary(facts)
        aborted = next((run for run in reports if run.outcome == EvidenceOutcome.ERROR), None)
        if aborted:
            outcome, summary = aborted.outcome, f"{summary} In one file: {aborted.summary}"
        runs = Runs.of_all([Runs.unpacked(report.ran) for report in reports]).packed()
        return [Parsed(outcome, facts, summary, name_of_all(reports), runs)]

    def as_asked(self, facts: Facts, names: Collection[str]) -> Facts:
        """Return the facts; `flaky` stays absent where the format cannot show it."""
        return facts if _RECORDS_RETRIES in facts else super().as_asked(facts, names)

    def what_stays(self, earlier: Sequence[Parsed], later: Parsed) -> Iterator[Parsed | None]:
        """Yield for each earlier report the tests that the later one did not run again."""
        before = [Runs.unpacked(each.ran) for each in earlier]
        for report, was, runs in zip(
            earlier, before, what_stays(before, Runs.unpacked(later.ran)), strict=True
        ):
            if len(runs.tests) == len(was.tests):
                yield report
            else:
                yield _of_rest(report, was, runs) if runs.tests else None

    def may_be_silent(self, facts: Facts) -> bool:
        """Return whether all tests were skipped, as those of a class that is switched off."""
        return bool(facts["tests"]) and facts["tests"] == facts["skipped"]


def _in_another_form(stream: BinaryIO, limit: int) -> Ran | None:
    """Return what a runner wrote in a form of its own; None for JUnit's, and for what nobody knows."""
    begins = stream.read(_BEGINS).lstrip(_BEFORE_TEXT)
    stream.seek(0)
    if begins[:1] == b"<":
        root = root_of(stream, limit=limit)
        if root not in IN_XML:
            return None
        left_out = LEFT_OUT_OF_XML.get(root, ())
        return IN_XML[root](read_tree(stream, limit=limit, left_out=left_out))
    words = begins.decode(errors="replace")
    if begins[:1] in {b"{", b"["}:
        return _in_json(stream, limit, is_long=bool(go_test.BEGINS.match(words)))
    if tap.BEGINS.match(words):
        return tap.tap(read_text(stream, limit=limit))
    return None


def _in_json(stream: BinaryIO, limit: int, *, is_long: bool) -> Ran | None:
    """Return what a runner wrote in JSON; of Go, which writes every line that a test prints, bit by bit."""
    if is_long:
        return go_test.go_test(documents_of_a_tool(read_text(stream, limit=limit)))
    document = read_document(stream, limit=limit)
    stream.seek(0)
    if go_test.is_event(next(objects(document), {})):
        return go_test.go_test(as_list(document))
    runner = runner_of(document)
    return runner.read(document) if runner else None


def _without_flaky(facts: Facts) -> dict[str, Json]:
    known = {name: value for name, value in facts.items() if name != "flaky"}
    return {**known, _RECORDS_RETRIES: False}


def _of_runner(ran: Ran) -> Parsed:
    tally = ran.tally()
    facts = tally.facts()
    if not ran.records_retries:
        facts = _without_flaky(facts)
    outcome, said = _outcome(facts, is_whole=True), _summary(facts)
    failure = ran.failure
    if not failure and ran.says_failed and not tally.bad:
        failure = "The runner reports a failed run, but lists no failed test. Check the job's log."
    if failure:
        outcome, said = EvidenceOutcome.ERROR, clip(f"{failure} {said}", 500)
    runs = ran.runs(tally).packed()
    return Parsed(outcome, facts, said, ran.name, runs, holds_secrets=ran.holds_secrets)


def _of_rest(report: Parsed, was: Runs, rest: Runs) -> Parsed:
    """Return the report without the tests that ran again elsewhere."""
    left = {each.id for each in rest.tests}
    counts = Counter(_BY_VERDICT[each.verdict] for each in rest.tests)
    bad = [each.id for each in was.tests if each.verdict.is_bad]
    facts: dict[str, Json] = {
        **report.facts,
        **{name: counts[name] for name in _BY_VERDICT.values()},
        "tests": len(rest.tests),
        "flaky": sum(each.is_flaky for each in rest.tests),
        "failures": [
            failure
            for id_, failure in zip(bad, as_list(report.facts["failures"]), strict=False)
            if id_ in left
        ],
    }
    if _RECORDS_RETRIES in facts:
        facts = _without_flaky(facts)
    is_whole = report.outcome != EvidenceOutcome.INCONCLUSIVE or not report.facts["passed"]
    outcome = _outcome(facts, is_whole=is_whole)
    summary = f"{_summary(facts)} The others ran again later."
    if report.outcome == EvidenceOutcome.ERROR:
        outcome, summary = report.outcome, report.summary  # a partial rerun does not finish the run
    return replace(report, outcome=outcome, facts=facts, summary=summary, ran=rest.packed())


def _outcome(facts: Facts, *, is_whole: bool) -> EvidenceOutcome:
    if facts["failed"] or facts["errors"]:
        return EvidenceOutcome.FAIL
    return EvidenceOutcome.PASS if facts["passed"] and is_whole else EvidenceOutcome.INCONCLUSIVE


def _summary(facts: Facts) -> str:
    if not facts["tests"]:
        return "The report holds no test."
    counts = [f"{facts[name]} {word}" for name, word in _WORDS if facts[name]]
    tests = "1 test" if facts["tests"] == 1 else f"{facts['tests']} tests"
    sentence = f"{tests}: {', '.join(counts)}."
    if facts.get("flaky"):
        sentence += f" {facts['flaky']} of them passed only when tried again."
    if facts["skipped"] == facts["tests"]:
        return f"{sentence} None of them ran."
    return sentence


def _missing(tally: Tally) -> str:
    if not tally.lacks_failures or not tally.tests:
        return ""
    shown = tally.failed_before or "none"
    return f" The report's totals declare {tally.declared_bad} failed; it shows {shown}."


_WORDS: Final = (
    ("passed", "passed"),
    ("failed", "failed"),
    ("errors", "ended in an error"),
    ("skipped", "skipped"),
)
