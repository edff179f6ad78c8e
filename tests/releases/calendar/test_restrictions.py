"""Freezes, change windows and locks block deployments from starting while they apply."""

from datetime import UTC, datetime, timedelta

import pytest
from celery.exceptions import SoftTimeLimitExceeded
from django.db import connection
from django.utils import timezone

from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from catalog.actions.grant_membership import grant_membership
from catalog.errors import InvalidInput, NotPermitted
from catalog.models import Role, get_system_user
from deployments.actions.claim import claim_deployment
from releases.actions.create_period import create_calendar_period
from releases.actions.lock_environment import lock_environment
from releases.actions.override import override_restrictions
from releases.actions.reevaluate import reevaluate
from releases.actions.remove_period import remove_calendar_period
from releases.actions.unlock_environment import unlock_environment
from releases.actions.update_period import update_calendar_period
from releases.calendar.permissions import get_calendar_access
from releases.errors import AlreadyLocked, NothingToOverride, NotLocked, PeriodAlreadyRemoved
from releases.evaluation.result import MAX_EVALUATION_INTERVAL
from releases.models import ChangeRequest, Override
from releases.tasks import sweep
from tests import factories
from tests.releases.scenario import in_an_hour
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.core

REASON = "The books are closed."


@cached_fixture
def no_approvals(scene):
    """The scenario with a staging policy that requires no approvals."""
    scene.use_policy(approvals=[])
    return scene


def refresh(request):
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    return request


def freeze(scene, **options):
    fields = {
        "name": "Year end",
        "reason": REASON,
        "ends_at": in_an_hour(),
        "projects": [scene.project],
        "by": scene.priya,
        **options,
    }
    return create_calendar_period("freeze", **fields)


def window(scene, starts_in, **options):
    starts = timezone.now() + starts_in
    fields = {"name": "Nights", "reason": "Few customers.", "projects": [scene.project]}
    times = {"starts_at": starts, "ends_at": starts + timedelta(hours=1)}
    return create_calendar_period("window", **{**fields, **times, "by": scene.priya, **options})


def event_descriptions(stream):
    events = Event.objects.filter(stream=stream).order_by("pk")
    return [event.sentence for event in attach_descriptions(events)]


def test_request_during_freeze_is_scheduled_until_freeze_ends(no_approvals):
    period = freeze(no_approvals)
    request = no_approvals.request()
    assert request.state == "scheduled"
    assert request.held_until == period.ends_at
    until = f"{period.ends_at:%Y-%m-%d %H:%M} UTC"
    assert request.held_by == [f"The freeze Year end blocks staging until {until}: {REASON}"]


def test_new_freeze_removes_request_from_queue(no_approvals):
    request = no_approvals.request()
    assert request.state == "queued"
    freeze(no_approvals)
    assert claim_deployment(request.number, worker="celery@one") is None
    request.refresh_from_db()
    assert request.state == "scheduled"


def test_removing_freeze_queues_waiting_request(no_approvals):
    period = freeze(no_approvals, ends_at=None)
    request = no_approvals.request()
    assert (request.state, request.held_until) == ("scheduled", None)
    remove_calendar_period(period, reason="The books are done.", by=no_approvals.priya)
    assert refresh(request).state == "queued"


def test_sweep_handles_approved_requests_first(no_approvals):
    period = freeze(no_approvals)
    approved = no_approvals.request()
    other = no_approvals.request(no_approvals.release(no_approvals.version(), tested=False))
    remove_calendar_period(period, reason="Done.", by=no_approvals.priya)
    long_ago = timezone.now() - timedelta(hours=1)
    ChangeRequest.objects.filter(pk=other.pk).update(expires_at=long_ago, check_again_at=long_ago)
    sweep()
    approved.refresh_from_db()
    other.refresh_from_db()
    assert (approved.state, other.state) == ("queued", "expired")
    last = [
        Event.objects.filter(stream=row.audit_stream).latest("pk").pk for row in (approved, other)
    ]
    assert last == sorted(last)


def test_freeze_can_allow_emergencies(no_approvals):
    freeze(no_approvals, allows=["emergency"])
    assert no_approvals.request(kind="emergency").state == "queued"
    assert no_approvals.request().state == "scheduled"


@pytest.mark.parametrize(
    ("scope", "holds"),
    [
        ({}, True),
        ({"tiers": ["staging"]}, True),
        ({"tiers": ["production"]}, False),
        ({"environments": ["staging"]}, True),
        ({"tiers": ["staging"], "environments": ["production"]}, False),
    ],
)
def test_freeze_applies_only_in_its_scope(no_approvals, scope, holds):
    freeze(no_approvals, **scope)
    assert (no_approvals.request().state == "scheduled") is holds


@pytest.mark.reasons("closed_window")
def test_request_waits_outside_change_windows(no_approvals):
    opens = window(no_approvals, timedelta(hours=2))
    request = no_approvals.request()
    assert (request.state, request.held_until) == ("scheduled", opens.starts_at)
    window(no_approvals, timedelta(minutes=-5))
    assert refresh(request).state == "queued"


def test_freeze_takes_precedence_over_open_window(no_approvals):
    window(no_approvals, timedelta(minutes=-5))
    freeze(no_approvals)
    assert no_approvals.request().state == "scheduled"


def test_next_opening_is_after_consecutive_freezes(no_approvals):
    first = freeze(no_approvals)
    second = freeze(
        no_approvals,
        name="Inventory",
        starts_at=first.ends_at,
        ends_at=first.ends_at + timedelta(hours=2),
    )
    request = no_approvals.request()
    assert request.held_until == second.ends_at
    assert [sentence.split(" blocks")[0] for sentence in request.held_by] == [
        "The freeze Year end",
        "The freeze Inventory",
    ]


def test_scheduled_start_waits_for_future_freeze(no_approvals):
    begins = timezone.now() + timedelta(weeks=2)
    period = freeze(no_approvals, starts_at=begins, ends_at=begins + timedelta(weeks=2))
    request = no_approvals.request(not_before=timezone.now() + timedelta(weeks=3))
    assert request.held_until == period.ends_at
    assert "The freeze Year end blocks staging" in request.held_by[1]


def test_overridden_request_waits_only_for_its_start_time(no_approvals):
    period = freeze(no_approvals)
    request = no_approvals.request(not_before=timezone.now() + timedelta(minutes=30))
    assert request.held_until == period.ends_at
    override_restrictions(request.number, reason="Customers cannot pay.", by=no_approvals.priya)
    assert refresh(request).held_until == request.not_before


def test_lock_blocks_environment_until_unlocked(no_approvals):
    lock_environment(no_approvals.staging, reason="I look at the database.", by=no_approvals.priya)
    request = no_approvals.request()
    assert request.held_by == ["staging is locked until it is unlocked: I look at the database."]
    with pytest.raises(AlreadyLocked, match="I look at the database"):
        lock_environment(no_approvals.staging, reason="Me too.", by=no_approvals.priya)
    unlock_environment(no_approvals.staging, by=no_approvals.priya)
    assert refresh(request).state == "queued"
    with pytest.raises(NotLocked):
        unlock_environment(no_approvals.staging, by=no_approvals.priya)
    assert event_descriptions(no_approvals.staging.audit_stream)[-2:] == [
        "Priya locked payments/staging: I look at the database.",
        "Priya unlocked payments/staging.",
    ]


def test_expired_lock_can_be_replaced(no_approvals, monkeypatch):
    lock_environment(
        no_approvals.staging, reason="Short.", until=in_an_hour(), by=no_approvals.priya
    )
    later = timezone.now() + timedelta(hours=2)
    monkeypatch.setattr(timezone, "now", lambda: later)
    assert (
        lock_environment(no_approvals.staging, reason="Again.", by=no_approvals.priya).until is None
    )


def test_override_covers_one_request_and_current_restrictions_only(no_approvals):
    period = freeze(no_approvals)
    urgent, other = no_approvals.request(), no_approvals.request()
    override_restrictions(urgent.number, reason="Customers cannot pay.", by=no_approvals.priya)
    assert refresh(urgent).state == "queued"
    assert refresh(other).state == "scheduled"
    assert event_descriptions(urgent.audit_stream)[-2].startswith(
        f"Priya overrode the freeze Year end for {urgent.label}: Customers cannot pay."
    )
    update_calendar_period(
        period, ends_at=period.ends_at + timedelta(hours=3), by=no_approvals.priya
    )
    freeze(no_approvals, name="Another")
    assert refresh(urgent).state == "scheduled"


def test_override_requires_calendar_permission_in_all_frozen_projects(no_approvals):
    other = factories.project("ledger")
    period = freeze(no_approvals, projects=[no_approvals.project, other], by=no_approvals.admin)
    request = no_approvals.request()
    with pytest.raises(NotPermitted, match=f"The {period} applies to other projects too"):
        override_restrictions(request.number, reason="Customers cannot pay.", by=no_approvals.priya)
    grant_membership(
        other,
        role=Role.objects.get(slug="release-manager"),
        user=no_approvals.priya,
        by=no_approvals.admin,
    )
    override_restrictions(request.number, reason="Customers cannot pay.", by=no_approvals.priya)
    assert refresh(request).state == "queued"


def test_override_requires_restriction_and_reason(no_approvals):
    request = no_approvals.request()
    with pytest.raises(NothingToOverride):
        override_restrictions(request.number, reason="Quick!", by=no_approvals.priya)
    freeze(no_approvals)
    with pytest.raises(InvalidInput):
        override_restrictions(request.number, reason=" ", by=no_approvals.priya)
    assert not Override.objects.exists()


def test_developer_cannot_manage_freezes_or_locks(no_approvals):
    period = freeze(no_approvals)
    request = no_approvals.request()
    for action in (
        lambda: freeze(no_approvals, by=no_approvals.dana),
        lambda: remove_calendar_period(period, reason="Please.", by=no_approvals.dana),
        lambda: update_calendar_period(period, name="Mine", by=no_approvals.dana),
        lambda: override_restrictions(request.number, reason="Please.", by=no_approvals.dana),
        lambda: lock_environment(no_approvals.staging, reason="Mine.", by=no_approvals.dana),
        lambda: unlock_environment(no_approvals.staging, by=no_approvals.dana),
    ):
        with pytest.raises(NotPermitted):
            action()


def test_global_freeze_requires_global_permission(no_approvals):
    with pytest.raises(NotPermitted, match="for all projects"):
        freeze(no_approvals, projects=[])
    freeze(no_approvals, projects=[], by=no_approvals.admin)
    request = no_approvals.request()
    with pytest.raises(NotPermitted, match="The freeze Year end applies to all projects"):
        override_restrictions(request.number, reason="Customers cannot pay.", by=no_approvals.priya)


@pytest.mark.parametrize(
    ("fields", "field", "message"),
    [
        ({"time_zone": "Mars/Olympus"}, "time_zone", "Unknown time zone"),
        ({"name": " "}, "name", "blank"),
        ({"reason": ""}, "reason", "Enter a reason"),
        ({"ends_at": datetime(2020, 1, 1, tzinfo=UTC)}, "ends_at", "must be after the start"),
        ({"recurrence": "FREQ=WEEKLY", "ends_at": None}, "ends_at", "Enter an end time"),
        ({"recurrence": "FREQ=HOURLY"}, "recurrence", "FREQ=DAILY"),
        ({"recurrence": "every friday"}, "recurrence", "valid RFC 5545 recurrence rule"),
        ({"recurrence": "FREQ=DAILY;INTERVAL=0"}, "recurrence", "from 1 to 1000"),
        (
            {"recurrence": "FREQ=YEARLY;BYMONTH=2;BYMONTHDAY=30"},
            "recurrence",
            "does not match any date",
        ),
        ({"tiers": ["moon"]}, "tiers", "not a valid choice"),
        ({"environments": ["produktion"]}, "environments", "no environment named 'produktion'"),
        ({"allows": ["promotion"]}, "allows", "rollback and emergency"),
        ({"under_way": "explode"}, "under_way", "not a valid choice"),
    ],
)
def test_invalid_freeze_is_rejected(scene, fields, field, message):
    with pytest.raises(InvalidInput, match=message) as error:
        freeze(scene, **fields)
    assert field in error.value.fields


def test_freeze_update_records_old_and_new_values(no_approvals):
    period = freeze(no_approvals)
    update_calendar_period(period, tiers=["production"], by=no_approvals.priya)
    event = Event.objects.filter(stream=period.audit_stream).last()
    assert event.facts["data"]["changed"] == {"tiers": [[], ["production"]]}
    remove_calendar_period(period, reason="Done.", by=no_approvals.priya)
    with pytest.raises(PeriodAlreadyRemoved):
        update_calendar_period(period, name="Other", by=no_approvals.priya)
    with pytest.raises(PeriodAlreadyRemoved):
        remove_calendar_period(period, reason="Done.", by=no_approvals.priya)


def test_next_window_request_starts_when_window_opens(no_approvals):
    opens = window(no_approvals, timedelta(hours=2))
    request = no_approvals.request(when="next_window")
    assert request.not_before == opens.starts_at
    with pytest.raises(InvalidInput, match="not both"):
        no_approvals.request(when="next_window", not_before=in_an_hour())
    remove_calendar_period(opens, reason="Not this week.", by=no_approvals.priya)
    with pytest.raises(InvalidInput, match="no upcoming change window"):
        no_approvals.request(when="next_window")


@pytest.mark.reasons("request_expires")
def test_request_warns_if_it_expires_before_freeze_ends(no_approvals):
    freeze(no_approvals, ends_at=timezone.now() + timedelta(days=30))
    assert any("before it can start" in notice for notice in no_approvals.request().notices)


@pytest.mark.reasons("upcoming_freeze")
def test_request_warns_of_rollback_by_upcoming_freeze(no_approvals):
    later = {"starts_at": in_an_hour(), "ends_at": in_an_hour() + timedelta(days=1)}
    freeze(no_approvals, **later, under_way="put_back")
    assert "is rolled back" in no_approvals.request().notices[-1]


@pytest.mark.parametrize(
    ("policy", "state"), [({}, "queued"), ({"missed_start_hours": 2}, "expired")]
)
def test_missed_start_is_queued_or_expires_per_policy(scene, monkeypatch, policy, state):
    scene.use_policy(approvals=[], **policy)
    request = scene.request(not_before=in_an_hour())
    later = timezone.now() + timedelta(hours=5)
    monkeypatch.setattr(timezone, "now", lambda: later)
    assert refresh(request).state == state


@pytest.fixture
def clock(monkeypatch):
    """Return a function that shifts the clock by an offset."""
    real_now = timezone.now

    def set_by(**by):
        monkeypatch.setattr(timezone, "now", lambda: real_now() + timedelta(**by))

    return set_by


def test_clock_jumps_start_change_once_and_only_in_its_window(no_approvals, clock):
    opens = window(no_approvals, timedelta(hours=2)).starts_at
    request = no_approvals.request()
    clock(hours=2, minutes=30)
    sweep()
    request.refresh_from_db()
    assert request.state == "queued"
    clock(hours=0)
    assert claim_deployment(request.number, worker="celery@one") is None
    request.refresh_from_db()
    assert (request.state, request.held_until) == ("scheduled", opens)
    clock(hours=2, minutes=1)
    sweep()
    assert claim_deployment(request.number, worker="celery@one")
    clock(hours=0)
    sweep()
    request.refresh_from_db()
    assert request.state == "deploying"
    assert claim_deployment(request.number, worker="celery@two") is None
    assert request.deployments.count() == 1


def test_request_is_reevaluated_after_clock_is_set_back(scene, clock):
    scene.use_policy()
    request = scene.request()
    clock(days=1)
    refresh(request)
    clock(days=0)
    sweep()
    request.refresh_from_db()
    assert request.check_again_at <= timezone.now() + MAX_EVALUATION_INTERVAL


@pytest.mark.reasons("queued_behind")
def test_requests_start_in_submission_order_after_freeze(no_approvals):
    period = freeze(no_approvals)
    first, second = no_approvals.request(), no_approvals.request()
    remove_calendar_period(period, reason="Done.", by=no_approvals.priya)
    refresh(second)
    assert claim_deployment(second.number, worker="celery@one") is None
    refresh(first)
    assert claim_deployment(second.number, worker="celery@one") is None
    assert claim_deployment(first.number, worker="celery@one") is not None


def fail_evaluation(request, error):
    """Make the evaluation of this request raise ``error`` when it stores gate results."""

    def run(execute, sql, params, many, context):
        if "UPDATE releases_gateresult" in sql and request.number in params:
            raise error
        return execute(sql, params, many, context)

    return connection.execute_wrapper(run)


def test_order_is_kept_when_sweep_is_interrupted(no_approvals):
    period = freeze(no_approvals)
    first, second = no_approvals.request(), no_approvals.request()
    remove_calendar_period(period, reason="Done.", by=no_approvals.priya)
    with fail_evaluation(first, SoftTimeLimitExceeded()), pytest.raises(SoftTimeLimitExceeded):
        sweep()
    refresh(second)
    assert claim_deployment(second.number, worker="celery@one") is None
    sweep()
    assert claim_deployment(second.number, worker="celery@one") is None
    assert claim_deployment(first.number, worker="celery@one") is not None


def test_evaluation_error_does_not_block_other_requests(no_approvals):
    period = freeze(no_approvals)
    first, second = no_approvals.request(), no_approvals.request()
    remove_calendar_period(period, reason="Done.", by=no_approvals.priya)
    with fail_evaluation(first, RuntimeError("a gate of somebody's own")):
        sweep()
    states = [ChangeRequest.objects.get(pk=row.pk).state for row in (first, second)]
    assert states == ["scheduled", "queued"]


def test_calendar_access_takes_one_query(no_approvals, django_assert_num_queries):
    periods = [freeze(no_approvals, name=name) for name in ("One", "Two", "Three")]
    with django_assert_num_queries(1):
        access = get_calendar_access(no_approvals.priya)
        assert all(access.can_manage(period) for period in periods)


def test_newer_request_supersedes_older_one_per_policy(scene):
    scene.use_policy(approvals=[], newer_supersedes=True)
    older, other = scene.request(), scene.request(scene.release(scene.version("worker")))
    newer = scene.request()
    for request in (older, other):
        claim_deployment(request.number, worker="celery@one")
        request.refresh_from_db()
    assert (older.state, other.state) == ("superseded", "deploying")
    assert (
        event_descriptions(older.audit_stream)[-1]
        == f"{older.label} was superseded by {newer.label}."
    )
