"""Inbox quick links, the project and finding lists, and looking up users by name."""

import pytest
from django.urls import reverse

from assurance.log.forms import EventFilter
from catalog.access.audit_log_readers import AuditScope
from catalog.actions.update_user import update_user
from deployments.findings.transitions import close_finding, open_finding
from models_registry.models import Severity
from tests import factories
from tests.portal.pages.test_quarantine import page_text
from tests.portal.pages.test_query_counts import count_page_queries

MESSAGE = "It keeps restarting."


def open_degraded_finding(environment, place="api/app"):
    fields = {"severity": Severity.HIGH, "sentence": MESSAGE, "facts": {}}
    return open_finding(environment, "degraded", place=place, **fields)


@pytest.fixture
def finding(world):
    """Open a finding in staging."""
    return open_degraded_finding(world.staging)


def get_quick_links(client):
    return [link.route for link in client.get("/").context.get("leads", ())]


def test_empty_inbox_shows_quick_links_for_the_users_permissions(world, as_):
    assert get_quick_links(as_("audrey"))[:4] == [
        "audit:change-report",
        "audit:events",
        "audit:compliance",
        "audit:packs",
    ]
    assert "audit:events" not in get_quick_links(as_("vera"))
    assert get_quick_links(as_("vera"))[0] == "portal:dashboard"


def test_administrator_gets_a_quick_link_to_system_status(world, client):
    client.force_login(factories.admin())
    assert get_quick_links(client)[0] == "portal:system"


def test_quick_links_are_hidden_when_tasks_are_pending(world, as_):
    world.request()
    assert get_quick_links(as_("sofia")) == []


def test_project_list_shows_the_release_in_each_environment(world, as_, finding):
    done = world.deployed()
    page = page_text(as_("vera").get("/projects/"))
    assert f"staging</a> {done.release.version}" in page
    assert "1 finding" in page
    assert "(no release)" in page


def test_findings_can_be_filtered_by_state(world, as_, finding):
    url = reverse("deployments:findings")
    assert MESSAGE in page_text(as_("vera").get(url))
    assert MESSAGE not in page_text(as_("vera").get(url, {"state": "over"}))
    close_finding(finding, "It runs again.")
    assert "No findings" in page_text(as_("vera").get(url))
    assert MESSAGE in page_text(as_("vera").get(url, {"state": "over"}))
    assert "No findings" in page_text(as_("olga").get(url, {"state": "any"}))
    assert as_("vera").get(url, {"project": "nothing"}).status_code == 200


def test_finding_list_query_count_is_constant(world, as_, finding):
    url = reverse("deployments:findings")
    few = count_page_queries(as_("vera"), url)
    for number in range(5):
        open_degraded_finding(world.staging, f"api/{number}")
    assert count_page_queries(as_("vera"), url) == few


def test_audit_log_filter_resolves_users_by_name(world):
    def resolve(name):
        form = EventFilter(AuditScope(is_global=True, projects=()), {"person": name})
        return form.cleaned_data["person"] if form.is_valid() else form.errors["person"][0]

    for name in ("tom", "Tom Becker", "tom becker", world.tom.pseudonym):
        assert resolve(name) == world.tom.pseudonym
    assert "No user has that name" in resolve("Tom Bombadil")
    update_user(factories.person("vera"), full_name="Tom Becker", by=factories.admin())
    assert "Several users have that name" in resolve("Tom Becker")
    assert resolve("tom") == world.tom.pseudonym
