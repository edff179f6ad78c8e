"""The pages of controls take no longer the more there is to count."""

from datetime import timedelta

import pytest
from django.urls import reverse
from django.utils import timezone

from assurance.controls import cached_evaluation
from assurance.controls.models import CLAIM_TIMEOUT, ControlCount
from assurance.tasks.controls import evaluate_controls_task, sweep
from tests.assurance.controls.test_pages import as_, world

__all__ = ["world"]

PAGE = reverse("audit:compliance")
pytestmark = pytest.mark.django_db


@pytest.fixture
def nudged(monkeypatch):
    sent = []
    monkeypatch.setattr(cached_evaluation, "enqueue_task", lambda task, pk: sent.append(pk))
    return sent


@pytest.fixture
def much(world, monkeypatch, nudged):
    """More than can be counted in a moment."""
    world.deployed()
    monkeypatch.setattr(cached_evaluation, "INLINE_TIMEOUT", "1ms")
    return nudged


def shown():
    return as_("audrey").get(PAGE).content.decode()


def test_what_is_quickly_counted_is_counted_now(world, nudged):
    world.deployed()
    assert "CC8.1" in shown()
    assert not ControlCount.objects.exists()


def test_what_takes_long_a_worker_counts_and_the_page_shows_it_with_its_time(much):
    assert "The records are being counted" in shown()
    assert "The records are being counted" in shown()
    [pk] = much
    evaluate_controls_task(pk)
    assert "CC8.1" in shown()
    assert "Counted" in shown()
    assert much == [pk]


def test_an_old_count_is_shown_and_counted_again_once(much):
    shown()
    evaluate_controls_task(much[0])
    ControlCount.objects.update(counted_at=timezone.now() - cached_evaluation.REFRESH_AFTER)
    for _ in range(2):
        assert "CC8.1" in shown()
    assert len(much) == 2


def test_the_same_question_is_counted_by_one_worker_at_a_time(much, monkeypatch):
    shown()
    ControlCount.objects.update(begun_at=timezone.now())
    monkeypatch.setattr(
        cached_evaluation, "query_check_rows", lambda *_, **__: pytest.fail("counted twice")
    )
    evaluate_controls_task(much[0])


def test_the_sweep_finds_what_a_dead_worker_left_and_forgets_what_nobody_asks(much):
    shown()
    ControlCount.objects.update(begun_at=timezone.now() - CLAIM_TIMEOUT - timedelta(minutes=1))
    sweep()
    assert much == [much[0]] * 2
    evaluate_controls_task(much[0])
    ControlCount.objects.update(counted_at=timezone.now() - cached_evaluation.CACHE_RETENTION)
    sweep()
    assert not ControlCount.objects.exists()
