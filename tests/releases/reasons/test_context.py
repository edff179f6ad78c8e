"""A context loads each fact once, and does not outlive its transaction or its stored result."""

from collections import Counter

import pytest
from django.db import connection, transaction
from django.test.utils import CaptureQueriesContext

from catalog.models import Environment
from releases.changes.locking import lock_change_request
from releases.context.change import ChangeContext
from releases.context.fact import ExpiredContextError
from releases.evaluation.evaluator import evaluate
from releases.rules.blockers.policy import check_protection
from releases.workflow.apply_evaluation import apply_evaluation

pytestmark = pytest.mark.core


@pytest.mark.parametrize("kind", ["promotion", "rollback"])
def test_no_query_runs_twice(team, kind):
    first = team.ship(team.request(team.build("ann")))
    request = team.request(team.build("ben", by=team.ben))
    if kind == "rollback":
        team.ship(request)
        request = team.roll_back(first, by=team.ann)
    context = ChangeContext(request)
    with CaptureQueriesContext(connection) as queries:
        evaluation = evaluate(context)
        evaluation.find_risks()
        evaluation.get_reasons()
    assert [sql for sql, count in Counter(row["sql"] for row in queries).items() if count > 1] == []


def test_context_expires_with_its_transaction(team):
    request = team.request(team.build("ann"))
    with transaction.atomic():
        context = ChangeContext(lock_change_request(request.number))
    with pytest.raises(ExpiredContextError):
        evaluate(context)


def test_evaluation_is_stored_once(team):
    request = team.request(team.build("ann"))
    evaluation = apply_evaluation(request, by=team.ann, why="it changed")
    with pytest.raises(ExpiredContextError):
        apply_evaluation(request, by=team.ann, why="it changed", evaluation=evaluation)


def test_query_in_a_rule_fails_the_test(team):
    context = ChangeContext(team.request(team.build("ann")))
    context.environment = Environment.objects.only("name").get(pk=team.production.pk)
    with pytest.raises(pytest.fail.Exception, match="check_protection ran a query"):
        list(check_protection(context))
