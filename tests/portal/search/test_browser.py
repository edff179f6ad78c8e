"""Search suggestions in Chromium."""

import re

import pytest
from django.test import Client
from playwright.sync_api import expect

from tests.support.browser import axe_violations

pytestmark = [pytest.mark.browser, pytest.mark.slow]


def test_suggestions_work_with_keyboard_and_mouse(world, page, live_server):
    client = Client()
    client.force_login(world.vera)
    cookie = client.cookies["sessionid"].value
    page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])
    page.goto("/search/?q=payments")
    box = page.get_by_role("combobox", name="Search Gatehouse")
    options = page.get_by_role("listbox", name="Suggestions").get_by_role("option")

    box.fill("payments prod")
    expect(options.first).to_contain_text("payments / production")
    box.press("ArrowUp")
    expect(options.last).to_have_attribute("aria-selected", "true")
    assert axe_violations(page) == []
    box.press("Escape")
    expect(box).to_have_attribute("aria-expanded", "false")
    expect(box).to_have_value("payments prod")
    box.press("ArrowDown")
    expect(options.first).to_be_visible()
    box.press("ArrowDown")
    expect(box).to_have_attribute("aria-activedescendant", "gh-suggestion-0")
    box.press("Enter")
    expect(page).to_have_url(re.compile(r"/projects/payments/environments/production/$"))

    page.wait_for_load_state()
    box.fill("CVE-2023-4911")
    options.first.click()
    expect(page).to_have_url(re.compile(r"/inventory/\?vulnerability=CVE-2023-4911$"))
