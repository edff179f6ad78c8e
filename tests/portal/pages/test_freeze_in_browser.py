"""A release manager creates a freeze in Chromium and overrides it for an urgent fix."""

import pytest
from django.test import Client
from playwright.sync_api import expect

from tests import factories
from tests.support.browser import axe_violations
from tests.support.suites import sample

pytestmark = [pytest.mark.browser, pytest.mark.slow]


@pytest.mark.parametrize("width", sample([1440, 390], in_ci=[390]), ids=["desktop", "phone"])
def test_freeze_can_be_created_and_overridden(width, shared_world, page, live_server):
    repair = shared_world.request()
    client = Client()
    client.force_login(factories.person("priya"))
    cookie = client.cookies["sessionid"].value
    page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])
    page.set_viewport_size({"width": width, "height": 900})

    page.goto("/calendar/")
    page.get_by_role("link", name="New freeze", exact=True).click()
    page.get_by_label("Name").fill("Weekend")
    page.get_by_label("Reason").fill("Nobody is here to repair it.")
    page.get_by_label("Payments").check()
    page.get_by_role("button", name="Create freeze").click()
    expect(page.get_by_role("heading", name="Weekend")).to_be_visible()

    shared_world.approve(repair, "tom", "sofia")
    page.goto(f"/change-requests/{repair.label}/")
    expect(page.get_by_text("The freeze Weekend blocks staging").first).to_be_visible()
    page.locator("#cr-actions summary").click()
    page.get_by_role("button", name="Override freeze").click()
    page.get_by_role("dialog").get_by_label("Reason").fill("Nobody can pay.")
    page.get_by_role("dialog").get_by_role("button", name="Override freeze").click()
    expect(page.get_by_text("Restriction overridden by Priya").first).to_be_visible()

    page.goto("/calendar/")
    assert axe_violations(page) == []
    page.locator("[aria-current=date]").click()
    expect(page.get_by_role("link", name="Weekend").first).to_be_visible()
    assert page.evaluate("document.documentElement.scrollWidth") <= width
