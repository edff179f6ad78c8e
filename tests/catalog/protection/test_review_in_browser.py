"""A second user reviews a configuration change in Chromium."""

import pytest
from django.test import Client
from playwright.sync_api import expect

from releases.actions.activate_policy import activate_policy
from tests.catalog.protection.helpers import proposed
from tests.support.browser import axe_violations

pytestmark = [pytest.mark.browser, pytest.mark.slow]


def test_reviewer_goes_from_inbox_to_approval(page, live_server, site):
    site.protect()
    lenient = site.policy(approvals=[])
    change = proposed(lambda: activate_policy(site.production, lenient, by=site.oskar))
    client = Client()
    client.force_login(site.ada)
    session = client.cookies["sessionid"].value
    page.context.add_cookies([{"name": "sessionid", "value": session, "url": live_server.url}])

    page.goto("/")
    page.get_by_role("link", name=change.summary).click()
    expect(page.get_by_role("row", name="approvals / security / required")).to_be_visible()
    assert axe_violations(page) == []
    page.get_by_role("button", name="Approve").click()

    expect(page.get_by_text("Applied by Ada")).to_be_visible()
    assert site.production.policy_activations.get(ended_at=None).policy_version == lenient
