"""Slow control evaluations run in a worker and are cached, so that pages stay fast."""

from datetime import timedelta

import pytest
from django.urls import reverse
from django.utils import timezone

from assurance.controls import cached_evaluation
from assurance.controls.models import CLAIM_TIMEOUT, ControlCount
from assurance.tasks.controls import evaluate_controls_task, sweep
from tests.assurance.controls.test_pages import client_for, world

__all__ = ["world"]

PAGE = reverse("audit:compliance")
pytestmark = pytest.mark.django_db


@pytest.fixture
def enqueued(monkeypatch):
    sent = []
    monkeypatch.setattr(cached_evaluation, "enqueue_task", lambda task, pk: sent.append(pk))
    return sent


@pytest.fixture
def slow_evaluations(world, monkeypatch, enqueued):
    """Make the inline evaluation time out, and return the IDs of the enqueued evaluations."""
    world.deployed()
    monkeypatch.setattr(cached_evaluation, "INLINE_EVALUATION_TIMEOUT", "1ms")
    return enqueued


def get_page():
    return client_for("audrey").get(PAGE).content.decode()


def test_fast_evaluation_runs_inline(world, enqueued):
    world.deployed()
    assert "CC8.1" in get_page()
    assert not ControlCount.objects.exists()


def test_slow_evaluation_runs_in_worker_and_page_shows_its_time(slow_evaluations):
    assert "Evaluating controls" in get_page()
    assert "Evaluating controls" in get_page()
    [pk] = slow_evaluations
    evaluate_controls_task(pk)
    assert "CC8.1" in get_page()
    assert "Last evaluated" in get_page()
    assert slow_evaluations == [pk]


def test_stale_result_is_shown_and_refreshed_once(slow_evaluations):
    get_page()
    evaluate_controls_task(slow_evaluations[0])
    ControlCount.objects.update(counted_at=timezone.now() - cached_evaluation.CACHE_REFRESH_AGE)
    for _ in range(2):
        assert "CC8.1" in get_page()
    assert len(slow_evaluations) == 2


def test_evaluation_runs_in_one_worker_at_a_time(slow_evaluations, monkeypatch):
    get_page()
    ControlCount.objects.update(begun_at=timezone.now())
    monkeypatch.setattr(
        cached_evaluation, "query_check_rows", lambda *_, **__: pytest.fail("evaluated twice")
    )
    evaluate_controls_task(slow_evaluations[0])


def test_sweep_requeues_abandoned_evaluations_and_deletes_unused_ones(slow_evaluations):
    get_page()
    ControlCount.objects.update(begun_at=timezone.now() - CLAIM_TIMEOUT - timedelta(minutes=1))
    sweep()
    assert slow_evaluations == [slow_evaluations[0]] * 2
    evaluate_controls_task(slow_evaluations[0])
    ControlCount.objects.update(counted_at=timezone.now() - cached_evaluation.CACHE_RETENTION)
    sweep()
    assert not ControlCount.objects.exists()
