"""A narrower change window only narrows a wider one."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.errors import NotPermitted
from releases.actions.override import override_restrictions
from releases.actions.update_period import update_calendar_period
from releases.calendar.environment_calendar import load_environment_calendar, load_request_calendar
from releases.models import Override
from tests import factories
from tests.releases.calendar.test_restrictions import freeze, refresh, window

OPEN, LATER = timedelta(minutes=-5), timedelta(hours=2)


@pytest.fixture(autouse=True)
def _no_approvals(scene):
    scene.use_policy(approvals=[])


def company_window(scene, starts_in, **options):
    return window(scene, starts_in, projects=[], by=scene.admin, **options)


def test_project_window_does_not_widen_company_window(scene):
    company_window(scene, LATER, name="Company hours")
    window(scene, OPEN)
    request = scene.request()
    assert request.state == "scheduled"
    assert "Company hours must be open too" in request.held_by[0]


@pytest.mark.parametrize("scope", [{"environments": ["staging"]}, {"tiers": ["staging"]}])
def test_environment_window_does_not_widen_project_window(scene, scope):
    window(scene, LATER)
    window(scene, OPEN, **scope)
    assert scene.request().state == "scheduled"


def test_project_window_does_not_widen_window_shared_with_another_project(scene):
    window(scene, LATER, projects=[scene.project, factories.project("ledger")], by=scene.admin)
    window(scene, OPEN)
    assert scene.request().state == "scheduled"


def test_change_starts_when_all_scopes_are_open(scene):
    company_window(scene, OPEN)
    window(scene, OPEN)
    assert scene.request().state == "queued"


def test_next_opening_is_the_first_overlap(scene):
    company_window(scene, LATER, recurrence="FREQ=DAILY")
    window(scene, OPEN)
    overlap = window(scene, LATER + timedelta(days=3, minutes=30))
    assert scene.request().held_until == overlap.starts_at
    assert scene.request(when="next_window").not_before == overlap.starts_at


def test_windows_that_never_overlap_have_no_opening(scene):
    company_window(scene, LATER, recurrence="FREQ=DAILY")
    window(scene, OPEN, recurrence="FREQ=DAILY")
    now = timezone.now()
    assert load_environment_calendar(scene.staging, at=now).find_next_opening(now) is None


def test_override_of_project_window_does_not_cover_company_window(scene):
    company = company_window(scene, OPEN)
    window(scene, LATER)
    request = scene.request()
    override_restrictions(request.number, reason="Customers cannot pay.", by=scene.priya)
    assert refresh(request).state == "queued"
    assert load_request_calendar(request, at=company.ends_at).get_restrictions(company.ends_at)


def test_project_manager_cannot_override_company_window(scene):
    company_window(scene, LATER)
    window(scene, OPEN)
    with pytest.raises(NotPermitted, match="applies to all projects"):
        override_restrictions(
            scene.request().number, reason="Customers cannot pay.", by=scene.priya
        )


def test_override_stored_without_a_window_id_stays_valid(scene):
    opens = window(scene, LATER).starts_at
    request = scene.request()
    holds = [{"what": "window", "id": 0, "until": opens.isoformat()}]
    Override.objects.create(change_request=request, reason="Old", given_by=scene.priya, holds=holds)
    assert refresh(request).state == "queued"


def test_editing_a_period_needs_permission_over_old_and_new_scope(scene):
    both = [scene.project, factories.project("ledger")]
    own = freeze(scene)
    for projects in ([], both):
        wide = freeze(scene, projects=projects, by=scene.admin)
        for period, edit in (
            (wide, {"projects": [scene.project]}),
            (wide, {"tiers": ["production"]}),
            (own, {"projects": projects}),
        ):
            with pytest.raises(NotPermitted):
                update_calendar_period(period, **edit, by=scene.priya)
