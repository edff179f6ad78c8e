"""Slow control evaluations run in a worker and are cached, so that pages stay fast."""

from datetime import timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.urls import reverse
from django.utils import timezone

from assurance.controls import cached_evaluation
from assurance.controls.cached_evaluation import EVALUATE_TASK
from assurance.controls.models import CLAIM_TIMEOUT, ControlCount
from assurance.tasks.controls import evaluate_controls_task, sweep
from tests.assurance.controls.test_pages import client_for, world
from tests.support.broker import capture_tasks, get_keys

__all__ = ["world"]

PAGE = reverse("audit:compliance")
pytestmark = pytest.mark.django_db


@pytest.fixture
def slow_evaluations(world, monkeypatch):
    """Make the inline evaluation time out."""
    world.deployed()
    monkeypatch.setattr(cached_evaluation, "INLINE_EVALUATION_TIMEOUT", "1ms")


def get_page():
    return client_for("audrey").get(PAGE).content.decode()


def enqueue_evaluation() -> int:
    with capture_tasks() as tasks:
        get_page()
    [pk] = get_keys(tasks, EVALUATE_TASK)
    return pk


def test_fast_evaluation_runs_inline(world):
    world.deployed()
    assert "CC8.1" in get_page()
    assert not ControlCount.objects.exists()


def test_slow_evaluation_runs_in_worker_and_page_shows_its_time(slow_evaluations):
    with capture_tasks() as tasks:
        assert "Evaluating controls" in get_page()
        assert "Evaluating controls" in get_page()
    [pk] = get_keys(tasks, EVALUATE_TASK)
    with capture_tasks() as tasks:
        evaluate_controls_task(pk)
        assert "CC8.1" in get_page()
        assert "Last evaluated" in get_page()
    assert get_keys(tasks, EVALUATE_TASK) == []


def test_cached_result_is_not_shown_once_evaluation_is_fast(slow_evaluations, monkeypatch):
    evaluate_controls_task(enqueue_evaluation())
    monkeypatch.setattr(cached_evaluation, "INLINE_EVALUATION_TIMEOUT", "1min")
    assert "Last evaluated" not in get_page()


def test_stale_result_is_shown_and_refreshed_once(slow_evaluations):
    pk = enqueue_evaluation()
    evaluate_controls_task(pk)
    ControlCount.objects.update(counted_at=timezone.now() - cached_evaluation.CACHE_REFRESH_AGE)
    with capture_tasks() as tasks:
        for _ in range(2):
            assert "CC8.1" in get_page()
    assert get_keys(tasks, EVALUATE_TASK) == [pk]


def test_old_result_is_not_shown_while_workers_are_stopped(slow_evaluations):
    pk = enqueue_evaluation()
    evaluate_controls_task(pk)
    ControlCount.objects.update(counted_at=timezone.now() - cached_evaluation.CACHE_MAX_AGE)
    assert enqueue_evaluation() == pk
    sweep()
    page = get_page()
    assert "Evaluating controls" in page
    assert "CC8.1" not in page

    evaluate_controls_task(pk)
    assert "CC8.1" in get_page()


def test_evaluation_that_was_stored_without_a_tier_finishes(slow_evaluations):
    pk = enqueue_evaluation()
    parameters = ControlCount.objects.get().parameters
    del parameters["tier"]
    ControlCount.objects.update(parameters=parameters)
    evaluate_controls_task(pk)
    assert "CC8.1" in get_page()


def test_evaluation_runs_in_one_worker_at_a_time(slow_evaluations):
    pk = enqueue_evaluation()
    ControlCount.objects.update(begun_at=timezone.now())
    with CaptureQueriesContext(connection) as queries:
        evaluate_controls_task(pk)
    assert [query["sql"].split()[0] for query in queries] == ["UPDATE"], "only the failed claim"
    assert ControlCount.objects.get().found is None


def test_sweep_requeues_abandoned_evaluations_and_deletes_unused_ones(slow_evaluations):
    pk = enqueue_evaluation()
    ControlCount.objects.update(begun_at=timezone.now() - CLAIM_TIMEOUT - timedelta(minutes=1))
    with capture_tasks() as tasks:
        sweep()
    assert get_keys(tasks, EVALUATE_TASK) == [pk]
    evaluate_controls_task(pk)
    ControlCount.objects.update(counted_at=timezone.now() - cached_evaluation.CACHE_MAX_AGE)
    sweep()
    assert not ControlCount.objects.exists()
