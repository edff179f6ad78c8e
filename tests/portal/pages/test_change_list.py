"""The list of all changes answers what people ask."""

import csv

import pytest
from django.urls import reverse

from releases.actions.approve import approve
from releases.models import ChangeRequest
from tests.portal.pages.test_quarantine import said

LIST, FILE = reverse("portal:changes"), reverse("portal:changes-file")


@pytest.fixture
def two(world):
    """One that Tom signed, and one that waits."""
    first, second = world.request(), world.request()
    approve(first.number, statement_digest=first.statement.digest, by=world.tom)
    return first.label, second.label


def found(client, **asked):
    page = client.get(LIST, asked)
    assert page.status_code == 200
    return {each.label for each in page.context["requests"]}


def test_everybody_finds_what_they_decided_and_what_has_their_work_in_it(world, two, as_):
    first, second = two
    assert found(as_("tom"), person="me", part="decided") == {first}
    assert found(as_("tom"), person="me", part="made") == set()
    assert found(as_("priya"), person="me", part="made") == {first, second}
    assert found(as_("priya"), person="Tom", part="decided") == {first}


def test_changes_are_found_by_project_tier_environment_state_and_day(world, two, as_):
    request = ChangeRequest.objects.get(number=int(two[0].removeprefix("CR-")))
    place = request.environment
    client, day = as_("tom"), request.requested_at.date().isoformat()
    wanted = {"project": request.project.slug, "tier": place.tier, "environment": place.name}
    assert found(client, **wanted, since=day, state="open") == set(two)
    assert found(client, **wanted, until="2001-01-01") == set()
    assert found(client, state="deployed") == set()


def test_what_nobody_can_be_is_said_at_its_field(world, two, as_):
    page = said(as_("tom").get(LIST, {"person": "Nobody Atall"}))
    assert "Nobody has this name" in page
    assert "Say whom you mean" in said(as_("tom").get(LIST, {"part": "decided"}))
    assert as_("tom").get(FILE, {"person": "Nobody Atall"}).status_code == 422


def test_the_file_has_what_the_page_asks_for_and_no_formula(world, two, as_):
    ChangeRequest.objects.update(reason="=1+1")
    answer = as_("tom").get(FILE, {"person": "me", "part": "decided"})
    [row] = csv.DictReader(answer.getvalue().decode().splitlines())
    assert row["number"] == two[0].removeprefix("CR-")
    assert row["approved_by"] == world.tom.display_name
    assert row["reason"] == "'=1+1"


def test_who_sees_no_project_finds_none_of_its_changes(world, two, as_):
    assert found(as_("olga")) == set()
    assert as_("olga").get(FILE).getvalue().count(b"\n") == 1
