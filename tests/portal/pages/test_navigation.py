"""The main menu, the section tabs and the list of all models."""

import re

import pytest
from django.template.loader import render_to_string
from django.urls import reverse

from portal.context_processors import MAIN_MENU
from tests import factories

pytestmark = pytest.mark.core


def test_menu_is_ordered_by_daily_use(world, as_):
    assert [item.label for item in as_("vera").get("/").context["navigation"].main] == [
        *("Inbox", "Dashboard", "Changes", "Models", "Findings", "Calendar", "Insights", "Audit"),
        "Settings",
    ]


def test_each_menu_item_and_tab_opens_and_is_marked_as_current(world, as_):
    for section in MAIN_MENU:
        for page in section.tabs or [section]:
            client = as_("admin" if page.is_shown else "vera")
            response = client.get(reverse(page.route), follow=True)
            assert response.status_code == 200, page.route
            navigation = response.context["navigation"]
            current = [item.label for item in navigation.main + navigation.tabs if item.is_current]
            assert current == [section.label, *([page.label] if section.tabs else [])]


def test_model_list_shows_visible_models_and_where_they_are_deployed(world, as_):
    deployed = world.version("scorer", kind="model")
    world.deployed(world.request(world.release(deployed)))
    world.version("scorer", kind="model")
    world.version()
    factories.version(factories.project("hidden"), "secret", kind="model", by=factories.admin())
    [summary] = as_("vera").get("/models/").context["summaries"]
    assert summary.record.name == "scorer"
    assert [
        (row.environment.name, row.version.version, row.is_unknown) for row in summary.deployments
    ] == [("staging", deployed.version, False)]


@pytest.mark.parametrize(
    "folder",
    ["assurance/audit_log", "assurance/packs", "assurance/streaming"],
)
def test_breadcrumbs_do_not_end_with_a_separator(folder):
    context = {"stream": "project/1", "destination": {"pk": 1, "name": "SIEM"}}
    html = render_to_string(f"{folder}/breadcrumbs.html", context)
    assert re.fullmatch("a(sa)*", "".join(re.findall("<(a(?= )|s(?=vg))", html)))
