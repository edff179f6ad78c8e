"""A sweep makes one request, and nothing below production's floor is deployed automatically."""

from datetime import timedelta

import pytest
from django.core import mail
from django.utils import timezone

from catalog.errors import InvalidInput
from models_registry.models import ModelVersion, Sync
from releases.actions.model_subscriptions import set_model_subscription
from releases.actions.reject import reject
from releases.actions.submit import submit
from releases.actions.unpin import unpin_environment
from releases.models import ChangeRequest, ModelSubscription
from tests.integrations.notifications.helpers import advance_time, queue_all, queue_and_send
from tests.models_registry.metrics.scenario import expression_gate
from tests.models_registry.subscriptions.scenario import TRAINING

OTHER = ("march", "33333333")


def awaiting(number):
    return [("production", f"credit {number}", "awaiting_approval")]


def count_automatic_requests(team):
    return team.staging.change_requests.filter(requested_by__kind="system").count()


def test_best_of_eight_is_requested_after_the_pause(team):
    for accuracy in (0.7, 0.86, 0.91, 0.88, 0.91, 0.6, 0.9, 0.75):
        team.train(accuracy)
        team.work()
    assert (team.open_requests, team.models) == ([], ("1", "1"))
    team.pause()
    assert (team.open_requests, team.models) == (awaiting(6), ("6", "1"))
    assert count_automatic_requests(team) == 1
    page = " ".join(team.read(team.waiting, team.rita).split())
    assert "8 versions, best first" in page
    assert page.count("Below the floor") == 3
    assert page.index("credit 8</a>") < page.index("credit 5</a>") < page.index("credit 7</a>")
    score = "accuracy <strong>0.91</strong> on holdout (11111111); champion 0.85"
    assert score in team.read_inbox(team.rita)
    assert (team.approve_all(), team.models) == (["rita"], ("6", "6"))
    assert ModelSubscription.objects.get().reconsider_at is None


def test_pause_needs_a_later_sync_and_waits_for_unfinished_runs(team):
    team.train(0.9)
    Sync.objects.update(succeeded_at=timezone.now() - timedelta(minutes=5))
    ModelVersion.objects.update(taken_in_at=timezone.now() - timedelta(minutes=2))
    team.work()
    assert team.open_requests == []
    assert Sync.objects.get().due_at < timezone.now()
    team.writer.version("credit", run_id=team.writer.run(finished=False))
    team.mlflow.sync()
    team.pause()
    assert team.open_requests == []
    ModelVersion.objects.filter(number=3).update(taken_in_at=timezone.now() - timedelta(hours=2))
    team.work()
    assert team.open_requests == awaiting(2)


@pytest.mark.parametrize(
    ("scores", "selected"),
    [
        ([(0.95, ("a", "aaaaaaaa")), (0.9, OTHER)], 3),
        ([(0.9, OTHER), (0.88, OTHER), (0.99, ("a", "aaaaaaaa"))], 2),
        ([(0.9, OTHER), (1.0, TRAINING)], 2),
        ([(0.9, OTHER), (None, None)], 2),
    ],
    ids=["no shared dataset", "shared dataset", "training data", "no score"],
)
def test_only_scores_on_the_same_held_out_data_decide(team, scores, selected):
    for accuracy, dataset in scores:
        team.train(accuracy, dataset)
    team.pause()
    assert team.open_requests == awaiting(selected)


@pytest.mark.reasons("unknown_score")
def test_choice_is_reconsidered_when_scores_arrive(team):
    second, third, _ = team.train(), team.train(), team.train()
    team.pause()
    assert team.open_requests == [("staging", "credit 4", "blocked")]
    assert "may be below the floor of production" in team.read_inbox(team.mei)
    team.evaluate(third, 0.88)
    team.work()
    assert (team.open_requests, team.models) == (awaiting(3), ("3", "1"))
    team.evaluate(second, 0.88)
    team.work()
    assert team.open_requests == awaiting(3)
    team.evaluate(second, 0.92)
    team.work()
    assert (team.open_requests, team.models) == (awaiting(2), ("2", "1"))
    assert (team.approve_all(), team.models) == (["rita"], ("2", "2"))


@pytest.mark.parametrize("decision", ["approval", "rejection"])
def test_decided_choice_stands(team, decision):
    team.train(0.88)
    late = team.train()
    team.pause()
    request = team.waiting
    if decision == "approval":
        team.approve(request, team.rita)
    else:
        reject(
            request.number, statement_digest=request.statement.digest, comment="No.", by=team.rita
        )
    team.evaluate(late, 0.95)
    team.work()
    assert (team.open_requests, count_automatic_requests(team)) == ([], 1)


def test_version_that_someone_chose_ends_its_sweep(team):
    chosen, _ = team.train(0.88), team.train(0.9)
    team.stage(chosen.artifact_version, by=team.mei)
    team.pause()
    assert team.open_requests == awaiting(2)
    team.approve_all()
    team.train(0.9)
    team.pause()
    assert team.open_requests == awaiting(4)


@pytest.mark.reasons("below_floor")
@pytest.mark.parametrize("pause", [60, None])
@pytest.mark.parametrize(
    "gates", [{}, {"gates": [expression_gate(applies_to={"kinds": ["model"]})]}]
)
def test_version_below_the_floor_reaches_staging_only_by_request(make_team, pause, gates):
    team = make_team(pause=pause, **gates)
    queue_all()
    team.train(0.7)
    team.pause()
    request = team.waiting
    assert (request.state, team.models) == ("blocked", ("1", "1"))
    assert "below the floor of production" in team.read_inbox(team.mei)
    queue_and_send()
    advance_time(minutes=2)
    queue_and_send()
    assert any(row.to == [team.mei.email] and "below the floor" in row.body for row in mail.outbox)
    submit(request.release, team.staging, by=team.mei)
    team.work()
    assert (team.refresh(request).state, team.models) == ("superseded", ("2", "1"))


def test_subscription_without_a_pause_requests_every_version(make_team):
    team = make_team(pause=None)
    for accuracy in (0.9, 0.86, 0.88):
        team.train(accuracy)
        team.work()
    assert (count_automatic_requests(team), team.models) == (3, ("4", "1"))
    set_model_subscription(team.model, is_active=True, pause_seconds=60, by=team.admin)
    team.train(0.95)
    team.train(0.9)
    team.pause()
    assert (count_automatic_requests(team), team.models) == (4, ("5", "1"))
    with pytest.raises(InvalidInput, match="from 1 to"):
        set_model_subscription(team.model, is_active=True, pause_seconds=0, by=team.admin)


@pytest.mark.parametrize("uploads_scores", [False, True])
def test_version_without_a_score_waits_unless_staging_may_measure_it(make_team, uploads_scores):
    team = make_team(pause=None)
    if uploads_scores:
        first = team.mlflow.version("credit", 1).artifact_version
        team.upload(first, b'{"accuracy": 0.85}', kind="metrics")
    version = team.train()
    team.work()
    assert team.models == ("2" if uploads_scores else "1", "1")
    team.evaluate(version, 0.9)
    team.work()
    assert team.open_requests == awaiting(2)


def test_retraining_waits_for_the_pin(team):
    first = ChangeRequest.objects.filter(environment=team.production).get()
    team.train(0.9)
    team.pause()
    team.approve_all()
    team.roll_back(first, by=team.ann)
    team.work()
    team.train(0.91)
    team.pause()
    assert (team.approve_all(), team.models) == (["rita"], ("3", "1"))
    unpin_environment(team.production, reason="Fixed.", by=team.ann)
    team.work()
    assert team.models == ("3", "3")
