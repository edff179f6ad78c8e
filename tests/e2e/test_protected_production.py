"""A pipeline deploys to protected production under a baseline; two roles approve in Chromium."""

import subprocess
import sys

import pytest
from playwright.sync_api import expect

from tests import factories
from tests.e2e.test_approval_in_browser import company as company
from tests.e2e.test_approval_in_browser import sign_in
from tests.guarantees.rules.changes import build_scan
from tests.integrations.cli.test_client import CLIENT, git
from tests.support.api_scenario import JUNIT

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.browser, pytest.mark.slow]

PRODUCTION = "projects/payments/environments/production/"
DIGEST = factories.digest("payments-api 2.0.0")


def publish(company, name, gates, roles):
    approvals = [{"name": role, "roles": [role], "required": 1} for role in roles]
    document = {"schema": "gatehouse.policy/v1", "gates": gates, "approvals": approvals}
    company.admin.post("policies/", {"name": name, "title": name.title()})
    company.admin.post(f"policies/{name}/versions/", {"document": document})
    company.admin.post(f"policies/{name}/versions/1/publish/", status=200)
    return {"policy": name, "version": 1}


def test_a_release_needs_the_project_and_the_baseline_approvers(company, page, tmp_path):
    company.release("1.0.0")
    company.bind()
    tests = {"name": "tests", "evidence": "junit", "expression": "evidence.failed == 0"}
    scan = {"name": "scan", "evidence": "vulnerabilities", "expression": "evidence.critical == 0"}
    company.admin.put(f"{PRODUCTION}policy/", publish(company, "team", [tests], ["developer"]))
    baseline = publish(company, "company", [scan], ["security"])
    scope = {"tiers": ["production"], "require_protection": True}
    company.admin.post("baseline-policies/", baseline | scope)
    assert company.admin.get(PRODUCTION)["protected"]

    dana = {"GIT_AUTHOR_EMAIL": "dana@example.com", "GIT_COMMITTER_EMAIL": "dana@example.com"}
    git(tmp_path, "init", "--quiet")
    git(tmp_path, "commit", "--quiet", "--allow-empty", "-m", "Refund in one step", **dana)
    (tmp_path / "unit.xml").write_bytes(JUNIT)
    (tmp_path / "trivy.json").write_bytes(build_scan([]))
    environment = {
        "PATH": "/usr/local/bin:/usr/bin:/bin",
        "GATEHOUSE_URL": company.server,
        "GATEHOUSE_PROJECT": "payments",
        "GATEHOUSE_TOKEN": company.ci.http.headers["Authorization"].split()[1],
        "GATEHOUSE_VERSION": "2.0.0",
    }
    command = [
        sys.executable, "-I", CLIENT, "ship", "production",
        "--artifact", f"registry.example.com/payments/payments-api@{DIGEST}",
        "--report", "unit.xml", "--report", "trivy.json",
    ]  # fmt: skip
    shipped = subprocess.run(
        command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False
    )
    assert shipped.returncode == 0, shipped.stdout + shipped.stderr
    [request] = company.ci.get("change-requests/")["results"]
    number = request["number"]
    company.wait_for_checks(number)

    no_approvers = publish(company, "open", [], [])
    assert company.priya.put(f"{PRODUCTION}policy/", no_approvers, status=202)["config_change"]

    for username in ("tom", "sofia"):
        assert company.verdict(number, wait=0)["decision"] == "pending"
        page.context.clear_cookies()
        sign_in(page, username)
        page.wait_for_url("/")
        page.goto(f"/change-requests/CR-{number}/")
        with page.expect_response(lambda response: response.request.method == "POST"):
            page.get_by_role("button", name="Approve").click()
    expect(page.locator("#cr-state")).to_contain_text("Deployed", timeout=60_000)
    assert company.running("payments-production") == {DIGEST}
