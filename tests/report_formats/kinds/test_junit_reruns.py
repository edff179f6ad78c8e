"""What is left of earlier reports when a later one has come: the tests by themselves."""

from report_formats.readers.junit.reruns import (
    MAX_RENAMED_TESTS,
    RunRecord,
    compute_test_id,
    remove_superseded_tests,
)
from report_formats.readers.junit.summary import CaseResult, Verdict

OK, BAD = Verdict.PASSED, Verdict.FAILED


def ran(*, suite="", began=0, ended=0, **tests):
    return RunRecord(
        started_at=began,
        ended_at=ended,
        suite=compute_test_id(suite) if suite else 0,
        tests=[CaseResult(compute_test_id(name), verdict) for name, verdict in tests.items()],
    )


def left(earlier, later):
    names = {compute_test_id(name): name for name in "abcdefghij"}
    return [
        [names[test.id] for test in each.tests] for each in remove_superseded_tests(earlier, later)
    ]


def test_what_was_stored_is_what_ran():
    runs = RunRecord(
        1.5,
        2.5,
        7,
        [CaseResult(1, OK, is_flaky=True), CaseResult(2**64 - 1, Verdict.ERROR)],
        {3, 4},
    )
    assert RunRecord.deserialize(runs.serialize()) == runs
    assert RunRecord.deserialize(b"") == RunRecord()


def test_of_two_legs_that_both_failed_a_re_run_mends_one():
    legs = [ran(began=1, ended=9, a=BAD, b=OK), ran(began=2, ended=9, a=BAD, b=OK)]
    assert left(legs, ran(began=10, ended=20, a=OK, b=OK)) == [[], ["a", "b"]]


def test_the_leg_that_failed_is_the_one_that_ran_again():
    legs = [ran(began=1, ended=9, a=OK, b=OK), ran(began=2, ended=9, a=BAD, b=OK)]
    assert left(legs, ran(began=10, ended=20, a=OK, b=OK)) == [["a", "b"], []]


def test_the_same_report_sent_twice_is_one():
    report = ran(began=1, ended=9, a=BAD)
    assert left([report], report) == [[]]


def test_a_handful_of_tests_of_one_suite_may_all_have_got_other_names():
    assert left([ran(suite="unit", a=BAD)], ran(suite="unit", b=OK)) == [[]]
    assert left([ran(suite="unit", a=BAD)], ran(suite="other", b=OK)) == [["a"]]
    assert left([ran(a=BAD)], ran(b=OK)) == [["a"]]
    many = ran(suite="unit", **dict.fromkeys("abcdefghij"[: MAX_RENAMED_TESTS + 1], BAD))
    assert left([many], ran(suite="unit", j=OK)) == [list("abcdef")]
