"""Freezes, change windows and locks hold every start, for as long as they say and no longer."""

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
from releases.actions.create_period import create_period
from releases.actions.lock_environment import lock_environment
from releases.actions.override import override_restrictions
from releases.actions.reevaluate import reevaluate
from releases.actions.remove_period import remove_period
from releases.actions.unlock_environment import unlock_environment
from releases.actions.update_period import update_period
from releases.calendar.permissions import get_calendar_access
from releases.errors import AlreadyLocked, NothingToOverride, NotLocked, PeriodAlreadyRemoved
from releases.evaluation.evaluator import MAX_EVALUATION_INTERVAL
from releases.models import ChangeRequest, Override
from releases.tasks import sweep
from tests import factories
from tests.releases.scenario import in_an_hour

WHY = "The books are closed."


@pytest.fixture
def free(scene):
    """Nobody has to sign for staging."""
    scene.in_force(approvals=[])
    return scene


def again(request):
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    return request


def freeze(scene, **more):
    given = {
        "name": "Year end",
        "reason": WHY,
        "ends_at": in_an_hour(),
        "projects": [scene.project],
        "by": scene.priya,
        **more,
    }
    return create_period("freeze", **given)


def window(scene, starts_in, **more):
    starts = timezone.now() + starts_in
    given = {"name": "Nights", "reason": "Few customers.", "projects": [scene.project]}
    times = {"starts_at": starts, "ends_at": starts + timedelta(hours=1)}
    return create_period("window", **{**given, **times, "by": scene.priya, **more})


def said(stream):
    events = Event.objects.filter(stream=stream).order_by("pk")
    return [each.sentence for each in attach_descriptions(events)]


def test_what_is_asked_for_during_a_freeze_waits_and_says_until_when(free):
    frozen = freeze(free)
    request = free.request()
    assert request.state == "scheduled"
    assert request.held_until == frozen.ends_at
    until = f"{frozen.ends_at:%Y-%m-%d %H:%M} UTC"
    assert request.held_by == [f"The freeze Year end holds staging until {until}: {WHY}"]


def test_a_freeze_takes_what_is_queued_back_out_of_the_queue(free):
    request = free.request()
    assert request.state == "queued"
    freeze(free)
    assert claim_deployment(request.number, worker="celery@one") is None
    request.refresh_from_db()
    assert request.state == "scheduled"


def test_a_lifted_freeze_lets_go_on_what_waited(free):
    frozen = freeze(free, ends_at=None)
    request = free.request()
    assert (request.state, request.held_until) == ("scheduled", None)
    remove_period(frozen, reason="The books are done.", by=free.priya)
    assert again(request).state == "queued"


def test_what_is_signed_goes_on_before_others_are_looked_at(free):
    frozen = freeze(free)
    waits = free.request()
    other = free.request(free.release(free.version(), tested=False))
    remove_period(frozen, reason="Done.", by=free.priya)
    long_ago = timezone.now() - timedelta(hours=1)
    ChangeRequest.objects.filter(pk=other.pk).update(expires_at=long_ago, check_again_at=long_ago)
    sweep()
    waits.refresh_from_db()
    other.refresh_from_db()
    assert (waits.state, other.state) == ("queued", "expired")
    last = [
        Event.objects.filter(stream=each.audit_stream).latest("pk").pk for each in (waits, other)
    ]
    assert last == sorted(last)


def test_a_freeze_may_let_rollbacks_or_emergencies_through(free):
    freeze(free, allows=["emergency"])
    assert free.request(kind="emergency").state == "queued"
    assert free.request().state == "scheduled"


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
def test_a_freeze_holds_in_its_scope_only(free, scope, holds):
    freeze(free, **scope)
    assert (free.request().state == "scheduled") is holds


def test_outside_its_change_windows_an_environment_is_not_changed(free):
    opens = window(free, timedelta(hours=2))
    request = free.request()
    assert (request.state, request.held_until) == ("scheduled", opens.starts_at)
    window(free, timedelta(minutes=-5))
    assert again(request).state == "queued"


def test_a_freeze_goes_before_an_open_window(free):
    window(free, timedelta(minutes=-5))
    freeze(free)
    assert free.request().state == "scheduled"


def test_the_next_opening_is_after_the_freeze_that_begins_where_the_first_one_ends(free):
    first = freeze(free)
    second = freeze(
        free, name="Inventory", starts_at=first.ends_at, ends_at=first.ends_at + timedelta(hours=2)
    )
    request = free.request()
    assert request.held_until == second.ends_at
    assert [sentence.split(" holds")[0] for sentence in request.held_by] == [
        "The freeze Year end",
        "The freeze Inventory",
    ]


def test_a_start_in_three_weeks_waits_for_the_freeze_that_begins_in_two(free):
    begins = timezone.now() + timedelta(weeks=2)
    frozen = freeze(free, starts_at=begins, ends_at=begins + timedelta(weeks=2))
    request = free.request(not_before=timezone.now() + timedelta(weeks=3))
    assert request.held_until == frozen.ends_at
    assert "The freeze Year end holds staging" in request.held_by[1]


def test_a_start_that_was_let_through_a_freeze_waits_for_its_own_time_only(free):
    frozen = freeze(free)
    request = free.request(not_before=timezone.now() + timedelta(minutes=30))
    assert request.held_until == frozen.ends_at
    override_restrictions(request.number, reason="Customers cannot pay.", by=free.priya)
    assert again(request).held_until == request.not_before


def test_a_lock_holds_its_environment_until_somebody_unlocks_it(free):
    lock_environment(free.staging, reason="I look at the database.", by=free.priya)
    request = free.request()
    assert request.held_by == [
        "staging is locked until somebody unlocks it: I look at the database."
    ]
    with pytest.raises(AlreadyLocked, match="I look at the database"):
        lock_environment(free.staging, reason="Me too.", by=free.priya)
    unlock_environment(free.staging, by=free.priya)
    assert again(request).state == "queued"
    with pytest.raises(NotLocked):
        unlock_environment(free.staging, by=free.priya)
    assert said(free.staging.audit_stream)[-2:] == [
        "Priya locked payments/staging: I look at the database.",
        "Priya unlocked payments/staging.",
    ]


def test_a_lock_that_ran_out_makes_room_for_the_next(free, monkeypatch):
    lock_environment(free.staging, reason="Short.", until=in_an_hour(), by=free.priya)
    later = timezone.now() + timedelta(hours=2)
    monkeypatch.setattr(timezone, "now", lambda: later)
    assert lock_environment(free.staging, reason="Again.", by=free.priya).until is None


def test_an_override_lets_exactly_one_request_through_what_holds_it_now(free):
    frozen = freeze(free)
    urgent, other = free.request(), free.request()
    override_restrictions(urgent.number, reason="Customers cannot pay.", by=free.priya)
    assert again(urgent).state == "queued"
    assert again(other).state == "scheduled"
    assert said(urgent.audit_stream)[-2].startswith(
        f"Priya let {urgent.label} through the freeze Year end: Customers cannot pay."
    )
    update_period(frozen, ends_at=frozen.ends_at + timedelta(hours=3), by=free.priya)
    freeze(free, name="Another")
    assert again(urgent).state == "scheduled"


def test_who_manages_the_calendar_of_all_frozen_projects_lets_through(free):
    other = factories.project("ledger")
    frozen = freeze(free, projects=[free.project, other], by=free.admin)
    request = free.request()
    with pytest.raises(NotPermitted, match=f"The {frozen} is for other projects as well"):
        override_restrictions(request.number, reason="Customers cannot pay.", by=free.priya)
    grant_membership(
        other, role=Role.objects.get(slug="release-manager"), user=free.priya, by=free.admin
    )
    override_restrictions(request.number, reason="Customers cannot pay.", by=free.priya)
    assert again(request).state == "queued"


def test_an_override_needs_something_to_override_and_a_reason(free):
    request = free.request()
    with pytest.raises(NothingToOverride):
        override_restrictions(request.number, reason="Quick!", by=free.priya)
    freeze(free)
    with pytest.raises(InvalidInput):
        override_restrictions(request.number, reason=" ", by=free.priya)
    assert not Override.objects.exists()


def test_who_may_only_deploy_sets_no_freeze_and_who_may_not_locks_nothing(free):
    frozen = freeze(free)
    request = free.request()
    for refused in (
        lambda: freeze(free, by=free.dana),
        lambda: remove_period(frozen, reason="Please.", by=free.dana),
        lambda: update_period(frozen, name="Mine", by=free.dana),
        lambda: override_restrictions(request.number, reason="Please.", by=free.dana),
        lambda: lock_environment(free.staging, reason="Mine.", by=free.dana),
        lambda: unlock_environment(free.staging, by=free.dana),
    ):
        with pytest.raises(NotPermitted):
            refused()


def test_what_holds_in_every_project_needs_the_permission_for_all(free):
    with pytest.raises(NotPermitted, match="for every project"):
        freeze(free, projects=[])
    freeze(free, projects=[], by=free.admin)
    request = free.request()
    with pytest.raises(NotPermitted, match="The freeze Year end is for every project"):
        override_restrictions(request.number, reason="Customers cannot pay.", by=free.priya)


@pytest.mark.parametrize(
    ("asked", "field", "sentence"),
    [
        ({"time_zone": "Mars/Olympus"}, "time_zone", "no time zone of this name"),
        ({"name": " "}, "name", "blank"),
        ({"reason": ""}, "reason", "Say why"),
        ({"ends_at": datetime(2020, 1, 1, tzinfo=UTC)}, "ends_at", "ends before it begins"),
        ({"recurrence": "FREQ=WEEKLY", "ends_at": None}, "ends_at", "Say when it ends"),
        ({"recurrence": "FREQ=HOURLY"}, "recurrence", "FREQ=DAILY"),
        ({"recurrence": "every friday"}, "recurrence", "no rule of RFC 5545"),
        ({"recurrence": "FREQ=DAILY;INTERVAL=0"}, "recurrence", "from 1 to 1000"),
        ({"recurrence": "FREQ=YEARLY;BYMONTH=2;BYMONTHDAY=30"}, "recurrence", "No day ever"),
        ({"tiers": ["moon"]}, "tiers", "not a valid choice"),
        ({"environments": ["produktion"]}, "environments", "is called 'produktion'"),
        ({"allows": ["promotion"]}, "allows", "rollback and emergency"),
        ({"under_way": "explode"}, "under_way", "not a valid choice"),
    ],
)
def test_what_makes_no_sense_is_refused_with_a_sentence(scene, asked, field, sentence):
    with pytest.raises(InvalidInput, match=sentence) as refused:
        freeze(scene, **asked)
    assert field in refused.value.fields


def test_a_change_of_a_freeze_is_an_event_with_before_and_after(free):
    frozen = freeze(free)
    update_period(frozen, tiers=["production"], by=free.priya)
    event = Event.objects.filter(stream=frozen.audit_stream).last()
    assert event.facts["data"]["changed"] == {"tiers": [[], ["production"]]}
    remove_period(frozen, reason="Done.", by=free.priya)
    with pytest.raises(PeriodAlreadyRemoved):
        update_period(frozen, name="Other", by=free.priya)
    with pytest.raises(PeriodAlreadyRemoved):
        remove_period(frozen, reason="Done.", by=free.priya)


def test_a_request_for_the_next_window_begins_when_it_opens(free):
    opens = window(free, timedelta(hours=2))
    request = free.request(when="next_window")
    assert request.not_before == opens.starts_at
    with pytest.raises(InvalidInput, match="not both"):
        free.request(when="next_window", not_before=in_an_hour())
    remove_period(opens, reason="Not this week.", by=free.priya)
    with pytest.raises(InvalidInput, match="no change window"):
        free.request(when="next_window")


def test_who_asks_is_told_at_once_what_runs_out_or_begins_before(free):
    freeze(free, ends_at=timezone.now() + timedelta(days=30))
    assert any("before it may begin" in notice for notice in free.request().notices)


def test_a_freeze_that_is_to_come_says_beforehand_what_becomes_of_a_change(free):
    later = {"starts_at": in_an_hour(), "ends_at": in_an_hour() + timedelta(days=1)}
    freeze(free, **later, under_way="put_back")
    assert "if it has, what ran before is put back" in free.request().notices[-1]


@pytest.mark.parametrize(
    ("policy", "state"), [({}, "queued"), ({"missed_start_hours": 2}, "expired")]
)
def test_a_start_that_was_missed_is_made_up_for_or_expires(scene, monkeypatch, policy, state):
    scene.in_force(approvals=[], **policy)
    request = scene.request(not_before=in_an_hour())
    later = timezone.now() + timedelta(hours=5)
    monkeypatch.setattr(timezone, "now", lambda: later)
    assert again(request).state == state


@pytest.fixture
def clock(monkeypatch):
    """Sets the clock by so much; no time passes."""
    true = timezone.now

    def set_by(**by):
        monkeypatch.setattr(timezone, "now", lambda: true() + timedelta(**by))

    return set_by


def test_a_clock_that_jumps_over_an_opening_and_back_begins_a_change_once_and_in_its_window(
    free, clock
):
    opens = window(free, timedelta(hours=2)).starts_at
    request = free.request()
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


def test_what_was_looked_at_before_the_clock_was_set_back_is_looked_at_again(scene, clock):
    scene.in_force()
    request = scene.request()
    clock(days=1)
    again(request)
    clock(days=0)
    sweep()
    request.refresh_from_db()
    assert request.check_again_at <= timezone.now() + MAX_EVALUATION_INTERVAL


def test_what_waited_for_the_same_freeze_begins_in_the_order_in_which_it_was_asked_for(free):
    frozen = freeze(free)
    first, second = free.request(), free.request()
    remove_period(frozen, reason="Done.", by=free.priya)
    again(second)
    assert claim_deployment(second.number, worker="celery@one") is None
    again(first)
    assert claim_deployment(second.number, worker="celery@one") is None
    assert claim_deployment(first.number, worker="celery@one") is not None


def stumbling_over(request, error):
    """What looks at this request comes as far as keeping what the gates said, and no further."""

    def run(execute, sql, params, many, context):
        if sql.startswith('DELETE FROM "releases_gateresult"') and request.number in params:
            raise error
        return execute(sql, params, many, context)

    return connection.execute_wrapper(run)


def test_a_worker_that_dies_over_the_first_lets_no_later_one_begin_before_it(free):
    frozen = freeze(free)
    first, second = free.request(), free.request()
    remove_period(frozen, reason="Done.", by=free.priya)
    with stumbling_over(first, SoftTimeLimitExceeded()), pytest.raises(SoftTimeLimitExceeded):
        sweep()
    again(second)
    assert claim_deployment(second.number, worker="celery@one") is None
    sweep()
    assert claim_deployment(second.number, worker="celery@one") is None
    assert claim_deployment(first.number, worker="celery@one") is not None


def test_one_that_cannot_be_evaluated_does_not_stop_the_others(free):
    frozen = freeze(free)
    first, second = free.request(), free.request()
    remove_period(frozen, reason="Done.", by=free.priya)
    with stumbling_over(first, RuntimeError("a gate of somebody's own")):
        sweep()
    states = [ChangeRequest.objects.get(pk=each.pk).state for each in (first, second)]
    assert states == ["scheduled", "queued"]


def test_whose_a_freeze_is_takes_one_query_for_all_of_them(free, django_assert_num_queries):
    frozen = [freeze(free, name=name) for name in ("One", "Two", "Three")]
    with django_assert_num_queries(1):
        mine = get_calendar_access(free.priya)
        assert all(mine.can_manage(each) for each in frozen)


def test_a_newer_request_with_all_of_it_takes_the_place_of_an_older_one_by_rule(scene):
    scene.in_force(approvals=[], newer_supersedes=True)
    older, other = scene.request(), scene.request(scene.release(scene.version("worker")))
    newer = scene.request()
    for request in (older, other):
        claim_deployment(request.number, worker="celery@one")
        request.refresh_from_db()
    assert (older.state, other.state) == ("superseded", "deploying")
    assert said(older.audit_stream)[-1] == f"{older.label} was superseded by {newer.label}."
