"""The policy editor, list filters and shared reviews in Chromium."""

import pytest
from playwright.sync_api import expect

from catalog.actions.update_environment import update_environment
from releases.policy_presets import get_or_create_preset_policy, get_policy_presets
from tests import factories
from tests.portal.admin_pages.test_browser import signed_in as signed_in
from tests.support.browser import axe_violations

pytestmark = [pytest.mark.browser, pytest.mark.slow]


def test_policy_editor_leads_with_the_rules_within_1800_pixels(
    shared_world, signed_in, live_server
):
    page, heights = signed_in("admin"), {}
    page.set_viewport_size({"width": 1440, "height": 900})
    shared_world.version()
    for preset in get_policy_presets():
        policy = get_or_create_preset_policy(preset, by=factories.admin()).policy
        page.goto(f"{live_server.url}/policies/{policy.name}/edit/")
        expect(page.locator("main h2").first).to_have_text("Approval rules")
        heights[preset] = page.evaluate("document.documentElement.scrollHeight")
    assert max(heights.values()) <= 1800, heights
    expect(page.get_by_text("Ansible run", exact=True)).to_be_hidden()


def test_filters_are_collapsed_on_a_phone(shared_world, signed_in, live_server):
    shared_world.request()
    page = signed_in("admin")
    page.set_viewport_size({"width": 390, "height": 844})
    for path, label in (
        ("change-requests", "Risk tier"),
        ("audit", "Actor"),
        ("dashboard", "Kind"),
    ):
        page.goto(f"{live_server.url}/{path}/")
        bar = page.get_by_role("form", name="Filters")
        assert bar.bounding_box()["height"] < 60, path
        bar.get_by_role("button", name="Show filters").click()
        expect(bar.get_by_label(label, exact=True)).to_be_visible()
    page.goto(f"{live_server.url}/change-requests/?tier=staging")
    expect(page.get_by_label("Tier", exact=True)).to_be_visible()


def test_copies_and_a_shared_policy_change_take_one_review_each(
    shared_world, signed_in, live_server
):
    def press(name):
        page.get_by_role("button", name=name, exact=True).last.click()

    def approve(count):
        signed_in("oskar").goto(live_server.url)
        page.get_by_role("link", name=f"Review {count} changes").click()
        expect(page.locator("h1")).to_have_text(f"Review {count} configuration changes")
        assert axe_violations(page) == []
        press("Approve selected")
        expect(page.get_by_text(f"{count} changes approved and applied.").first).to_be_visible()

    update_environment(shared_world.production, protected=True, by=factories.admin())
    signed_in("oskar")
    page = signed_in("admin")
    page.goto(f"{live_server.url}/new-project/")
    page.get_by_role("link", name="Copy settings from a project").click()
    page.get_by_label("Copy settings from").select_option(label="Payments")
    page.get_by_label("New projects").fill("\n".join(f"Service {n}" for n in range(11)))
    press("Preview projects")
    assert axe_violations(page) == []
    press("Edit list")
    press("Preview projects")
    press("Create projects")
    expect(page.locator("h1")).to_have_text("11 projects created")
    assert axe_violations(page) == []
    approve(11)

    signed_in("admin").goto(f"{live_server.url}/policies/payments-standard/edit/")
    press("Remove: All tests passed")
    press("Save draft")
    press("Publish")
    page.get_by_role("dialog").get_by_role("button", name="Publish").click()
    press("Activate in selected environments")
    expect(page.get_by_role("button", name="Withdraw selected")).to_be_visible()
    approve(12)
