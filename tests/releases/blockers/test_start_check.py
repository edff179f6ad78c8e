"""``check_deployment_start()`` decides whether a change request can start."""

from datetime import timedelta

import pytest
from django.utils import timezone

from deployments.actions.claim import claim_deployment
from releases import blockers
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.blockers import BlockerSource, StartBlocker
from releases.blockers.start_check import check_deployment_start
from releases.reasons import Effect, Reason
from tests.releases.scenario import in_an_hour

pytestmark = pytest.mark.core


@pytest.fixture
def extra_blockers(monkeypatch):
    """A list of extra blockers that apply to every change request."""
    active = []
    source = BlockerSource(sql="SELECT 1", build_blockers=lambda rows: list(active))
    monkeypatch.setattr(blockers, "BLOCKER_SOURCES", (*blockers.BLOCKER_SOURCES, source))
    return active


def approved_request(scene, **options):
    scene.use_policy()
    request = scene.request(**options)
    for person in (scene.tom, scene.sofia):
        approve(request.number, statement_digest=request.statement.digest, by=person)
    request.refresh_from_db()
    return request


def make_blocker(until=None, message="Database maintenance is in progress."):
    return StartBlocker(Reason("a_test", Effect.WAIT, message), until)


def test_unscheduled_request_can_start_now(scene):
    start = check_deployment_start(scene.request(), at=timezone.now())
    assert (start.now, start.reasons, start.next_opening) == (True, [], None)


@pytest.mark.reasons("scheduled_time")
def test_scheduled_request_is_blocked_until_its_start_time(scene):
    request = scene.request(not_before=in_an_hour())
    start = check_deployment_start(request, at=timezone.now())
    assert not start.now
    assert start.reasons == [f"Scheduled to start at {request.not_before:%Y-%m-%dT%H:%M:%SZ}."]
    assert start.next_opening == request.not_before
    assert check_deployment_start(request, at=request.not_before).now


def test_next_opening_is_end_of_last_blocker(scene, extra_blockers):
    now = timezone.now()
    extra_blockers += [
        make_blocker(now + timedelta(hours=1)),
        make_blocker(now + timedelta(hours=3)),
    ]
    start = check_deployment_start(scene.request(), at=now)
    assert start.next_opening == now + timedelta(hours=3)
    assert start.next_check_at == now + timedelta(hours=1)


def test_next_opening_is_unknown_if_a_blocker_has_no_end(scene, extra_blockers):
    now = timezone.now()
    extra_blockers += [make_blocker(now + timedelta(hours=1)), make_blocker()]
    assert check_deployment_start(scene.request(), at=now).next_opening is None


def test_blocked_request_is_scheduled_instead_of_queued(scene, extra_blockers):
    extra_blockers.append(make_blocker())
    request = approved_request(scene)
    assert request.state == "scheduled"
    assert request.held_by == ["Database maintenance is in progress."]
    assert claim_deployment(request.number, worker="celery@one") is None


def test_request_is_queued_when_blocker_ends(scene, extra_blockers):
    extra_blockers.append(make_blocker())
    request = approved_request(scene)
    assert reevaluate(request.number, by=scene.ci).state == "scheduled"
    extra_blockers.clear()
    assert reevaluate(request.number, by=scene.ci).state == "queued"


def test_new_blocker_prevents_claim_and_keeps_approvals(scene, extra_blockers):
    request = approved_request(scene)
    assert request.state == "queued"
    extra_blockers.append(make_blocker())
    assert claim_deployment(request.number, worker="celery@one") is None
    request.refresh_from_db()
    assert request.state == "scheduled"
    assert request.approvals.filter(voided_at=None).count() == 2
