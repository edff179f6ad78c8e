"""Filtering and exporting the list of change requests."""

import csv

from django.urls import reverse

from releases.actions.approve import approve
from releases.models import ChangeRequest
from tests.portal.pages.test_quarantine import page_text
from tests.support.cached_fixtures import cached_fixture

LIST_URL, EXPORT_URL = reverse("portal:changes"), reverse("portal:changes-file")


@cached_fixture
def two_requests(world):
    """Return the labels of a request that Tom approved and one without approvals."""
    first, second = world.request(), world.request()
    approve(first.number, statement_digest=first.statement.digest, by=world.tom)
    return first.label, second.label


def get_labels(client, **params):
    page = client.get(LIST_URL, params)
    assert page.status_code == 200
    return {row.label for row in page.context["requests"]}


def test_changes_can_be_filtered_by_user_involvement(world, two_requests, as_):
    first, second = two_requests
    assert get_labels(as_("tom"), person="me", part="decided") == {first}
    assert get_labels(as_("tom"), person="me", part="made") == set()
    assert get_labels(as_("priya"), person="me", part="made") == {first, second}
    assert get_labels(as_("priya"), person="Tom", part="decided") == {first}


def test_changes_can_be_filtered_by_project_tier_environment_state_and_date(
    world, two_requests, as_
):
    request = ChangeRequest.objects.get(number=int(two_requests[0].removeprefix("CR-")))
    environment = request.environment
    client, day = as_("tom"), request.requested_at.date().isoformat()
    params = {
        "project": request.project.slug,
        "tier": environment.tier,
        "environment": environment.name,
    }
    assert get_labels(client, **params, since=day, state="open") == set(two_requests)
    assert get_labels(client, **params, until="2001-01-01") == set()
    assert get_labels(client, state="deployed") == set()


def test_invalid_user_filter_shows_a_field_error(world, two_requests, as_):
    page = page_text(as_("tom").get(LIST_URL, {"person": "Nobody Atall"}))
    assert "No user has this name" in page
    assert "to filter by involvement" in page_text(as_("tom").get(LIST_URL, {"part": "decided"}))
    assert as_("tom").get(EXPORT_URL, {"person": "Nobody Atall"}).status_code == 422


def test_csv_export_applies_the_filter_and_escapes_formulas(world, two_requests, as_):
    ChangeRequest.objects.update(reason="=1+1")
    response = as_("tom").get(EXPORT_URL, {"person": "me", "part": "decided"})
    [row] = csv.DictReader(response.getvalue().decode("utf-8-sig").splitlines())
    assert row["number"] == two_requests[0].removeprefix("CR-")
    assert row["approved_by"] == world.tom.display_name
    assert row["reason"] == "'=1+1"


def test_non_member_sees_no_changes(world, two_requests, as_):
    assert get_labels(as_("olga")) == set()
    assert as_("olga").get(EXPORT_URL).getvalue().count(b"\n") == 1
