"""A release manager's Friday in Chromium: nothing goes out any more, and one repair must."""

import pytest
from django.test import Client
from playwright.sync_api import expect

from tests import factories
from tests.support.browser import axe_violations

pytestmark = [pytest.mark.browser, pytest.mark.slow]


@pytest.mark.parametrize("width", [1440, 390], ids=["desktop", "phone"])
def test_nothing_goes_out_but_the_repair(width, shared_world, page, live_server):
    repair = shared_world.request()
    client = Client()
    client.force_login(factories.person("priya"))
    cookie = client.cookies["sessionid"].value
    page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])
    page.set_viewport_size({"width": width, "height": 900})

    page.goto("/calendar/")
    page.get_by_role("link", name="Freeze", exact=True).click()
    page.get_by_label("Name").fill("Weekend")
    page.get_by_label("Reason").fill("Nobody is here to repair it.")
    page.get_by_label("Payments").check()
    page.get_by_role("button", name="Freeze").click()
    expect(page.get_by_role("heading", name="Weekend")).to_be_visible()

    shared_world.signed(repair, "tom", "sofia")
    page.goto(f"/change-requests/{repair.label}/")
    expect(page.get_by_text("The freeze Weekend holds staging").first).to_be_visible()
    page.get_by_role("button", name="Let it through").click()
    page.get_by_label("Why it cannot wait").fill("Nobody can pay.")
    page.get_by_role("dialog").get_by_role("button", name="Let it through").click()
    expect(page.get_by_text("Let through by Priya").first).to_be_visible()

    page.goto("/calendar/")
    assert axe_violations(page) == []
    page.locator("[aria-current=date]").click()
    expect(page.get_by_role("link", name="Weekend").first).to_be_visible()
    assert page.evaluate("document.documentElement.scrollWidth") <= width
