"""Nobody's first page is a dead end; lists say what runs and what is wrong; people are asked for by name."""

import pytest
from django.urls import reverse

from assurance.log.forms import EventFilter
from catalog.access.audit_log_readers import AuditScope
from catalog.actions.update_user import update_user
from deployments.findings.transitions import close_finding, open_finding
from models_registry.models import Severity
from tests import factories
from tests.portal.pages.test_quarantine import said
from tests.portal.pages.test_query_counts import cost

SAID = "It keeps restarting."


def found_in(environment, place="api/app"):
    wrong = {"severity": Severity.HIGH, "sentence": SAID, "facts": {}}
    return open_finding(environment, "degraded", place=place, **wrong)


@pytest.fixture
def wrong(world):
    """Something that runs in staging otherwise than it should."""
    return found_in(world.staging)


def leads(client):
    return [lead.route for lead in client.get("/").context.get("leads", ())]


def test_an_inbox_without_work_leads_to_what_somebody_with_these_rights_comes_for(world, as_):
    assert leads(as_("audrey"))[:3] == ["audit:events", "audit:compliance", "audit:packs"]
    assert "audit:events" not in leads(as_("vera"))
    assert leads(as_("vera"))[0] == "catalog:projects"


def test_an_administrator_is_led_to_how_the_portal_is(world, client):
    client.force_login(factories.admin())
    assert leads(client)[0] == "portal:system"


def test_whoever_has_work_sees_the_work_alone(world, as_):
    world.request()
    assert leads(as_("sofia")) == []


def test_the_list_of_projects_says_what_runs_in_each_environment(world, as_, wrong):
    done = world.deployed()
    page = said(as_("vera").get("/projects/"))
    assert f"staging</a> {done.release.version}" in page
    assert "1 finding" in page
    assert "nothing yet" in page


def test_findings_are_listed_with_what_became_of_them(world, as_, wrong):
    address = reverse("deployments:findings")
    assert SAID in said(as_("vera").get(address))
    assert SAID not in said(as_("vera").get(address, {"state": "over"}))
    close_finding(wrong, "It runs again.")
    assert "Nothing is found" in said(as_("vera").get(address))
    assert SAID in said(as_("vera").get(address, {"state": "over"}))
    assert "Nothing is found" in said(as_("olga").get(address, {"state": "any"}))
    assert as_("vera").get(address, {"project": "nothing"}).status_code == 200


def test_the_list_of_findings_costs_the_same_with_more_on_it(world, as_, wrong):
    address = reverse("deployments:findings")
    few = cost(as_("vera"), address)
    for number in range(5):
        found_in(world.staging, f"api/{number}")
    assert cost(as_("vera"), address) == few


def test_the_log_is_asked_for_a_person_by_name(world):
    def asked(typed):
        form = EventFilter(AuditScope(is_global=True, projects=()), {"person": typed})
        return form.cleaned_data["person"] if form.is_valid() else form.errors["person"][0]

    for typed in ("tom", "Tom Becker", "tom becker", world.tom.pseudonym):
        assert asked(typed) == world.tom.pseudonym
    assert "nobody is called so" in asked("Tom Bombadil")
    update_user(factories.person("vera"), full_name="Tom Becker", by=factories.admin())
    assert "Several people are called so" in asked("Tom Becker")
    assert asked("tom") == world.tom.pseudonym
