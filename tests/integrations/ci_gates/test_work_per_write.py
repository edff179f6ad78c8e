"""The evaluations, queries and tasks of each write that takes a change to its deployment."""

from contextlib import contextmanager

from django.db import connection
from django.test.utils import CaptureQueriesContext

from deployments.runner.deploy import run_deployment
from integrations.ci_gates.actions.check_gate import check_gate
from integrations.ci_gates.actions.report_result import report_result
from releases.actions.approve import approve
from releases.actions.comment import add_comment
from releases.actions.reevaluate import reevaluate
from tests import factories
from tests.support.broker import capture_tasks

EXPECTED = {
    # name: (evaluations, most queries, tasks)
    "submit": (1, 50, []),
    "comment": (0, 7, []),
    "first approval": (1, 38, []),
    "last approval": (1, 42, ["deployments.carry_out"]),
    "start": (1, 88, []),  # eleven of them write the change record, and nine the state
    "gate": (1, 65, []),
    "result": (0, 42, ["releases.reevaluate"]),
}


def test_each_write_does_its_work_once(world):
    ci = factories.service_account(world.project).user
    competitor, release = world.request(), world.release()
    tom, sofia = factories.person("tom"), factories.person("sofia")

    @contextmanager
    def check(name):
        with capture_tasks() as tasks, CaptureQueriesContext(connection) as queries:
            yield
        # Only an evaluation reads the lifted blocks.
        evaluations = sum('FROM "releases_liftedblock"' in row["sql"] for row in queries)
        expected_evaluations, most_queries, expected_tasks = EXPECTED[name]
        assert evaluations == expected_evaluations, name
        assert len(queries) <= most_queries, name
        assert [task for task, _ in tasks] == expected_tasks, name

    with check("submit"):
        request = world.request(release)
    with check("comment"):
        add_comment(request.number, text="Checked.", by=tom)
    for name, person in {"first approval": tom, "last approval": sofia}.items():
        with check(name):
            approve(request.number, statement_digest=request.statement.digest, by=person)
    with check("start"):
        run_deployment(request.number, worker="one")
    with check("gate"):
        answer = check_gate(world.staging, run="1", change_request=request.label, by=ci)
    assert answer.decision == "approved"
    with check("result"):
        report_result(world.staging, run="1", result="succeeded", by=ci)
    competitor.refresh_from_db()
    assert not competitor.is_final


def test_unchanged_gate_results_keep_their_rows(world):
    request = world.request()
    before = dict(request.gate_results.values_list("pk", "evaluated_at"))
    reevaluate(request.number, by=world.priya)
    after = dict(request.gate_results.values_list("pk", "evaluated_at"))
    assert before and before.keys() == after.keys()
    assert min(after.values()) > max(before.values())
