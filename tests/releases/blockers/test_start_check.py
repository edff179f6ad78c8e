"""One function says whether a change request may begin, and everything that starts one asks it."""

from datetime import timedelta

import pytest
from django.utils import timezone

from deployments.actions.claim import claim_deployment
from releases import blockers
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.blockers import BlockerSource, StartBlocker
from releases.blockers.start_check import check_start
from tests.releases.scenario import in_an_hour


@pytest.fixture
def holds(monkeypatch):
    """What holds every start, besides the reasons that there are."""
    held = []
    another = BlockerSource(sql="SELECT 1", build_blockers=lambda found: list(held))
    monkeypatch.setattr(blockers, "BLOCKER_SOURCES", (*blockers.BLOCKER_SOURCES, another))
    return held


def signed(scene, **more):
    scene.in_force()
    request = scene.request(**more)
    for person in (scene.tom, scene.sofia):
        approve(request.number, statement_digest=request.statement.digest, by=person)
    request.refresh_from_db()
    return request


def hold(until=None, sentence="Somebody looks at the database."):
    return StartBlocker(name="a_test", message=sentence, until=until)


def test_nothing_holds_what_has_no_time(scene):
    start = check_start(scene.request(), at=timezone.now())
    assert (start.now, start.reasons, start.next_opening) == (True, [], None)


def test_its_own_time_holds_it_until_then(scene):
    request = scene.request(not_before=in_an_hour())
    start = check_start(request, at=timezone.now())
    assert not start.now
    assert start.reasons == [f"It may begin at {request.not_before:%Y-%m-%dT%H:%M:%SZ}."]
    assert start.next_opening == request.not_before
    assert check_start(request, at=request.not_before).now


def test_it_may_begin_when_the_last_hold_ends(scene, holds):
    now = timezone.now()
    holds += [hold(now + timedelta(hours=1)), hold(now + timedelta(hours=3))]
    start = check_start(scene.request(), at=now)
    assert start.next_opening == now + timedelta(hours=3)
    assert start.next_check_at == now + timedelta(hours=1)


def test_nobody_knows_when_it_may_begin_while_a_hold_has_no_end(scene, holds):
    now = timezone.now()
    holds += [hold(now + timedelta(hours=1)), hold()]
    assert check_start(scene.request(), at=now).next_opening is None


def test_what_is_held_is_scheduled_and_not_queued(scene, holds):
    holds.append(hold())
    request = signed(scene)
    assert request.state == "scheduled"
    assert request.held_by == ["Somebody looks at the database."]
    assert claim_deployment(request.number, worker="celery@one") is None


def test_a_hold_that_ended_lets_it_into_the_queue(scene, holds):
    holds.append(hold())
    request = signed(scene)
    assert reevaluate(request.number, by=scene.ci).state == "scheduled"
    holds.clear()
    assert reevaluate(request.number, by=scene.ci).state == "queued"


def test_a_hold_that_appears_in_the_queue_stops_the_claim_and_keeps_the_signatures(scene, holds):
    request = signed(scene)
    assert request.state == "queued"
    holds.append(hold())
    assert claim_deployment(request.number, worker="celery@one") is None
    request.refresh_from_db()
    assert request.state == "scheduled"
    assert request.approvals.filter(voided_at=None).count() == 2
