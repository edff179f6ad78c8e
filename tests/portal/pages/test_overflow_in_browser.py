"""Controls stay in view, and cover no content, on narrow and wide screens."""

import pytest
from playwright.sync_api import expect

from releases.actions.lock_environment import lock_environment
from tests.portal.admin_pages.test_browser import signed_in as signed_in
from tests.releases.incidents.team import OnCallTeam
from tests.releases.incidents.test_regions import add_region

pytestmark = [pytest.mark.browser, pytest.mark.slow]

PHONE = {"width": 390, "height": 664}


def test_controls_are_reachable(signed_in):
    team = OnCallTeam()
    region = add_region(team, "us", team.ship(team.submit()))
    lock_environment(region, reason="Restoring a backup.", by=team.admin)
    page = signed_in("admin")

    page.set_viewport_size({"width": 1440, "height": 900})
    page.goto("/projects/orders/pipeline/?system=shell")
    block = page.locator(".gh-code-block").first
    button, code = block.locator(".btn").bounding_box(), block.locator("pre").bounding_box()
    assert button["x"] >= code["x"] + code["width"]

    page.set_viewport_size(PHONE)
    page.reload()
    expect(page.locator("[aria-label='CI systems'] [aria-current]")).to_be_in_viewport(ratio=0.95)

    page.goto("/projects/orders/environments/production/?rollback=default")
    dialog = page.locator("#roll-back")
    dialog.get_by_label("Also roll back us").check()
    expect(dialog.get_by_role("button", name="Roll back")).to_be_in_viewport(ratio=0.95)
