"""Rescheduling: the start time is part of what is approved."""

from datetime import timedelta
from zoneinfo import ZoneInfo

import pytest
from django.utils import timezone

from audit.models import Event
from catalog.errors import InvalidInput, InvalidState, NotPermitted
from catalog.models import get_system_user
from releases.actions.create_period import create_calendar_period
from releases.actions.reevaluate import reevaluate
from releases.actions.reschedule import reschedule
from releases.models import ChangeRequest
from tests import factories
from tests.support.api_clients import create_api_client


def in_days(days):
    return timezone.now().replace(second=0, microsecond=0) + timedelta(days=days)


def test_new_time_invalidates_approvals_and_moves_the_expiry(world):
    first, second = in_days(1), in_days(30)
    request = world.approve(world.request(not_before=first))
    assert reschedule(request.number, not_before=first, by=world.priya).state == "scheduled"

    local = second.astimezone(ZoneInfo("Asia/Kolkata"))
    request = reschedule(request.number, not_before=local, by=world.priya)
    assert request.state == "awaiting_approval"
    assert request.expires_at == second + timedelta(days=14)
    assert set(request.approvals.values_list("void_reason", flat=True)) == {
        "the earliest start changed"
    }
    assert reevaluate(request.number, by=get_system_user()).statement == request.statement

    assert reschedule(request.number, not_before=first, by=world.priya).state == "awaiting_approval"
    assert Event.objects.filter(type="releases.rescheduled").count() == 2


def test_calendar_applies_to_the_new_time(world):
    freeze_end = in_days(3)
    for kind, start, end in [
        ("freeze", in_days(1), freeze_end),
        ("window", in_days(2), in_days(4)),
    ]:
        create_calendar_period(
            kind, name=kind, reason="Year end.", projects=[world.project],
            starts_at=start, ends_at=end, by=factories.admin(),
        )  # fmt: skip
    request = reschedule(world.request().number, when="next_window", by=world.priya)
    request = world.approve(request)
    assert request.not_before is not None
    assert (request.state, request.held_until) == ("scheduled", freeze_end)


def test_invalid_calls_are_rejected(world):
    request = world.request()
    for user in (world.tom, world.sofia):
        with pytest.raises(NotPermitted):
            reschedule(request.number, not_before=in_days(1), by=user)
    for days in (-1, 91):
        with pytest.raises(InvalidInput, match="in the future and at most 90 days"):
            reschedule(request.number, not_before=in_days(days), by=world.priya)
    ChangeRequest.objects.update(expires_at=in_days(-1))
    with pytest.raises(InvalidState, match="has expired"):
        reschedule(request.number, not_before=in_days(1), by=world.priya)
    started = world.start_deployment(world.request()).change_request
    with pytest.raises(InvalidState, match="already started or ended"):
        reschedule(started.number, not_before=in_days(1), by=world.omar)


def test_page_and_api_set_and_clear_the_time(world, client):
    request, start = world.request(), in_days(2)
    url = f"/change-requests/{request.label}/reschedule/"
    client.force_login(world.priya)
    assert url in client.get(f"/change-requests/{request.label}/").text
    page = client.post(url, {"not_before": f"{start:%Y-%m-%dT%H:%M}"}, follow=True)
    assert "at the earliest" in page.text
    assert ChangeRequest.objects.get().not_before == start

    api = create_api_client(world.omar)
    assert "not_before" in api.post(f"/api/v1{url}", {}, format="json").json()["errors"]
    assert (
        api.post(f"/api/v1{url}", {"not_before": None}, format="json").json()["not_before"] is None
    )
