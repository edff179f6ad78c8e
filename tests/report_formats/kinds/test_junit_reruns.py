"""A later test report supersedes the matching tests of earlier reports."""

from report_formats.readers.junit.reruns import (
    MAX_RENAMED_TESTS,
    JUnitRunRecord,
    compute_test_id,
    remove_superseded_tests,
)
from report_formats.readers.junit.summary import CaseResult, Verdict

OK, BAD = Verdict.PASSED, Verdict.FAILED


def make_run(*, suite="", started=0, ended=0, modules=(), **tests):
    return JUnitRunRecord(
        started_at=started,
        ended_at=ended,
        suite=compute_test_id(suite) if suite else 0,
        tests=[CaseResult(compute_test_id(name), verdict) for name, verdict in tests.items()],
        location_ids=frozenset(modules),
    )


def remaining_tests(earlier, later):
    names = {compute_test_id(name): name for name in "abcdefghij"}
    return [
        [names[test.id] for test in run.tests] for run in remove_superseded_tests(earlier, later)
    ]


def test_run_record_round_trips():
    runs = JUnitRunRecord(
        1.5,
        2.5,
        7,
        [CaseResult(1, OK, is_flaky=True), CaseResult(2**64 - 1, Verdict.ERROR)],
        {3, 4},
    )
    assert JUnitRunRecord.deserialize(runs.serialize()) == runs
    assert JUnitRunRecord.deserialize(b"") == JUnitRunRecord()


def test_rerun_supersedes_one_of_two_failed_jobs():
    jobs = [make_run(started=1, ended=9, a=BAD, b=OK), make_run(started=2, ended=9, a=BAD, b=OK)]
    assert remaining_tests(jobs, make_run(started=10, ended=20, a=OK, b=OK)) == [[], ["a", "b"]]


def test_rerun_supersedes_the_failed_job():
    jobs = [make_run(started=1, ended=9, a=OK, b=OK), make_run(started=2, ended=9, a=BAD, b=OK)]
    assert remaining_tests(jobs, make_run(started=10, ended=20, a=OK, b=OK)) == [["a", "b"], []]


def test_duplicate_report_supersedes_itself():
    report = make_run(started=1, ended=9, a=BAD)
    assert remaining_tests([report], report) == [[]]


def test_small_suite_is_superseded_even_if_all_tests_were_renamed():
    assert remaining_tests([make_run(suite="unit", a=BAD)], make_run(suite="unit", b=OK)) == [[]]
    assert remaining_tests([make_run(suite="unit", a=BAD)], make_run(suite="other", b=OK)) == [
        ["a"]
    ]
    assert remaining_tests([make_run(a=BAD)], make_run(b=OK)) == [["a"]]
    many = make_run(suite="unit", **dict.fromkeys("abcdefghij"[: MAX_RENAMED_TESTS + 1], BAD))
    assert remaining_tests([many], make_run(suite="unit", j=OK)) == [list("abcdef")]


def test_passing_module_does_not_end_failures_of_other_modules():
    earlier, passing = make_run(modules=[1, 2], a=OK, b=BAD), make_run(modules=[1], a=OK)
    assert remaining_tests([earlier], passing) == [["b"]]
    assert remaining_tests([make_run(modules=[1], a=OK, b=Verdict.ERROR)], passing) == [["b"]]
    assert remaining_tests([earlier], make_run(modules=[1, 2], a=OK, c=OK)) == [[]]
