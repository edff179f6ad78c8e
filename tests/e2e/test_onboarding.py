"""A new team's first day in Chromium: whoever follows the pages has a release that runs."""

import re
import subprocess

import pytest
from django.test import Client
from playwright.sync_api import expect

from catalog.models import Environment
from deployments.actions.create_cluster import create_cluster
from releases.actions.activate_policy import activate_policy
from releases.models import ChangeRequest
from releases.policy_presets import get_or_create_preset_policy
from tests import factories
from tests.integrations.cli.test_client import git
from tests.support.api_scenario import JUNIT
from tests.support.browser import axe_violations

pytestmark = [pytest.mark.browser, pytest.mark.slow]

MOST_CLICKS = 12


@pytest.fixture
def others(live_server, live_worker, sandbox_cluster, settings):
    """A project that is there already, with a policy that asks for a test report and a signature."""
    settings.PUBLIC_URL = live_server.url
    there, admin = factories.staffed_project("payments"), factories.admin()
    create_cluster("sandbox", server=sandbox_cluster.url, by=admin)
    policy = get_or_create_preset_policy("small-team", by=admin)
    for environment in there.environments.all():
        activate_policy(environment, policy, by=admin)


def signed_in(page, live_server, who):
    client = Client()
    client.force_login(who)
    cookie = {"name": "sessionid", "value": client.cookies["sessionid"].value}
    page.context.add_cookies([{**cookie, "url": live_server.url}])


def test_a_new_team_has_a_release_that_runs_after_twelve_clicks(
    others, page, live_server, tmp_path
):
    signed_in(page, live_server, factories.admin())
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    clicks = []

    def press(name, role="button", **more):
        clicks.append(name)
        page.get_by_role(role, name=name, **more).last.click()

    page.goto("/")
    press("Projects", "link", exact=True)
    press("New project", "link")
    page.get_by_label("Name", exact=True).fill("Order Desk")
    press("Create the project")
    press("Set them up")
    press("Put in force")
    press("Give them their roles")
    page.get_by_label("Your CI").select_option("shell")
    press("Make its token")
    expect(page.get_by_text("staging asks for: JUnit report")).to_be_visible()
    assert axe_violations(page) == []
    press("Copy")
    pipeline = page.evaluate("navigator.clipboard.readText()")

    git(tmp_path, "init", "--quiet")
    git(tmp_path, "commit", "--quiet", "--allow-empty", "-m", "Take orders")
    (tmp_path / "reports").mkdir()
    (tmp_path / "reports" / "tests.xml").write_bytes(JUNIT)
    ran = subprocess.run(
        ["bash", "-e"], input=pipeline.replace("sha256:…", f"sha256:{'5' * 64}"), cwd=tmp_path,
        env={"PATH": "/usr/local/bin:/usr/bin:/bin", "HOME": str(tmp_path), "NO_PROXY": "*"},
        capture_output=True, text=True, check=False, timeout=100,
    )  # fmt: skip
    assert ran.returncode == 0, ran.stdout + ran.stderr

    expect(page.get_by_text("Engineering needs 1 more")).to_be_visible(timeout=30_000)
    assert axe_violations(page) == []
    assert len(clicks) <= MOST_CLICKS, clicks

    production = Environment.objects.filter(project__slug="order-desk", name="production")
    assert not production.get().protected
    [rule] = ChangeRequest.objects.get().rules
    signed_in(page, live_server, factories.person(rule["eligible"][0]["username"]))
    page.goto("/")
    page.get_by_role("link", name=re.compile("Review")).click()
    page.get_by_role("button", name="Approve").click()
    expect(page.locator("#cr-state")).to_contain_text("Deployed", timeout=30_000)
    assert production.get().protected
