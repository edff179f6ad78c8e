"""Onboarding in Chromium: the setup pages lead a new team to a deployed release."""

import json
import os
import re
import signal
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
from tests.support.wait import wait_for

pytestmark = [pytest.mark.browser, pytest.mark.slow]

MAX_CLICKS = 12


@pytest.fixture
def existing_project(live_server, live_worker, sandbox_cluster, settings):
    """Create an existing project whose policy requires a test report and an approval."""
    settings.PUBLIC_URL = live_server.url
    project, admin = factories.staffed_project("payments"), factories.admin()
    create_cluster("sandbox", server=sandbox_cluster.url, by=admin)
    policy = get_or_create_preset_policy("small-team", by=admin)
    for environment in project.environments.all():
        activate_policy(environment, policy, by=admin)


def sign_in(page, live_server, user):
    client = Client()
    client.force_login(user)
    cookie = {"name": "sessionid", "value": client.cookies["sessionid"].value}
    page.context.add_cookies([{**cookie, "url": live_server.url}])


def test_new_team_deploys_a_release_within_twelve_clicks(
    existing_project, page, live_server, tmp_path, request
):
    sign_in(page, live_server, factories.admin())
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    clicks = []

    def press(name, role="button", index=-1, **kwargs):
        clicks.append(name)
        page.get_by_role(role, name=name, **kwargs).nth(index).click()

    page.goto("/")
    press("Dashboard", "link", exact=True)
    press("Projects", "link", exact=True)
    press("New project", "link")
    page.get_by_label("Name", exact=True).fill("Order Desk")
    press("Create project")
    press("Save environments")
    press("Save policies")
    page.get_by_label("Reviewer").fill("priya")
    press("Preview team")
    press("Add team")
    page.get_by_label("CI system").select_option("shell")
    press("Create pipeline")
    expect(page.get_by_text("Required: JUnit report")).to_be_visible()
    assert axe_violations(page) == []
    press("Copy", index=0)
    token = page.evaluate("navigator.clipboard.readText()")
    press("Copy")
    pipeline = page.evaluate("navigator.clipboard.readText()")

    git(tmp_path, "init", "--quiet")
    git(tmp_path, "commit", "--quiet", "--allow-empty", "-m", "Take orders")
    (tmp_path / "reports").mkdir()
    (tmp_path / "reports" / "tests.xml").write_bytes(JUNIT)
    image = {
        "image.name": "registry.example.com/api",
        "containerimage.digest": f"sha256:{'5' * 64}",
    }
    (tmp_path / "build.sh").write_text(f"#!/bin/sh\necho '{json.dumps(image)}' > image.json\n")
    (tmp_path / "build.sh").chmod(0o755)
    variables = {
        "PATH": "/usr/local/bin:/usr/bin:/bin",
        "HOME": str(tmp_path),
        "GATEHOUSE_TOKEN": token,
    }
    job = subprocess.Popen(
        ["sh", "-c", pipeline], cwd=tmp_path, env=variables, start_new_session=True
    )
    request.addfinalizer(lambda: job.poll() is None and os.killpg(job.pid, signal.SIGTERM))

    expect(page.get_by_text("Needs your approval for Engineering")).to_be_visible(timeout=30_000)
    assert axe_violations(page) == []
    assert len(clicks) <= MAX_CLICKS, clicks

    production = Environment.objects.filter(project__slug="order-desk", name="production")
    assert not production.get().protected
    for name in ("staging", "production"):
        waiting = ChangeRequest.objects.filter(environment__name=name, state="awaiting_approval")
        change = wait_for(waiting.first, 60)
        for approver in change.rules[0]["eligible"]:  # the author has no account, so both approve
            sign_in(page, live_server, factories.person(approver["username"]))
            page.goto("/")
            page.get_by_role("link", name=re.compile("Review")).click()
            page.get_by_role("button", name="Approve").click()
            expect(page.get_by_text("You approved CR-")).to_be_visible()
        expect(page.locator("#cr-state")).to_contain_text("Deployed", timeout=30_000)
        assert production.get().protected
    assert job.wait(60) == 0
