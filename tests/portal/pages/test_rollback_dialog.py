"""The rollback dialog names the required approvals, and works without JavaScript."""

import re

import pytest
from playwright.sync_api import expect

from releases.models import ChangeKind, PolicyActivation, PolicyVersion
from releases.policy.approval_preview import describe_required_approvals
from releases.policy.document import POLICY_SCHEMA_ID

STAGING = "/projects/payments/environments/staging/"
SECURITY = {"name": "security", "title": "Security", "roles": ["security"], "required": 2}
ON_CALL = {"name": "on-call", "roles": ["operator"], "required": 1}


def document(*approvals, **sections):
    return {"schema": POLICY_SCHEMA_ID, "gates": [], "approvals": list(approvals), **sections}


@pytest.mark.parametrize(
    ("own", "baseline", "message"),
    [
        (None, None, "No policy is active, so the request will be blocked."),
        (document(), None, "The policy requires no approval."),
        (document(SECURITY), None, "Needs approval from Security (2 approvals)."),
        (
            document(SECURITY, rollback={"approvals": [ON_CALL]}),
            None,
            "Needs approval from on-call.",
        ),
        (document(SECURITY, rollback={"approvals": []}), None, "Normally needs no approval."),
        (document(), document(SECURITY), "Needs approval from Security"),
    ],
)
def test_required_approvals_follow_the_rollback_rules_and_baselines(own, baseline, message):
    activation = own and PolicyActivation(policy_version=PolicyVersion(document=own))
    baselines = (
        [{"name": "company", "document": baseline, "only_matching_rules": False}]
        if baseline
        else []
    )
    assert describe_required_approvals(activation, baselines, ChangeKind.ROLLBACK).startswith(
        message
    )


@pytest.mark.browser
@pytest.mark.slow
def test_rollback_works_without_javascript(shared_world, browser, live_server, client):
    shared_world.deployed(), shared_world.deployed()
    client.force_login(shared_world.priya)
    cookie = {
        "name": "sessionid",
        "value": client.cookies["sessionid"].value,
        "url": live_server.url,
    }
    with browser.new_context(java_script_enabled=False, base_url=live_server.url) as context:
        context.add_cookies([cookie])
        page = context.new_page()
        page.goto(STAGING)
        page.get_by_role("button", name="Roll back").click()
        dialog = page.locator("#roll-back")
        expect(dialog.get_by_text(re.compile("Needs approval from .*Security"))).to_be_visible()
        dialog.get_by_role("button", name="Roll back").click()
        expect(dialog.get_by_role("alert")).to_be_visible()
        dialog.get_by_label("Reason").fill("Checkout fails.")
        dialog.get_by_role("button", name="Roll back").click()
        expect(page).to_have_url(re.compile("/change-requests/CR-"))
