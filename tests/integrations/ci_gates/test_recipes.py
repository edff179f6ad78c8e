"""The CI gate recipes in the manual, sent the way each system sends them."""

import json
import re
from pathlib import Path
from urllib.parse import urlsplit

import pytest
import yaml

from releases.actions.remove_period import remove_calendar_period
from tests import factories
from tests.integrations.ci_gates.test_clearance import freeze
from tests.support.api_clients import create_api_client

DOCS = Path(__file__).parents[3] / "docs"
PAGES = ("integrations/ci-gates.md", "integrations/other-ci.md", "reference/ci-systems.md")
MANUAL = "\n".join((DOCS / page).read_text(encoding="utf-8") for page in PAGES)


def recipe(heading):
    return yaml.safe_load(re.search(rf"## {heading}\n.*?```yaml\n(.*?)```", MANUAL, re.DOTALL)[1])


@pytest.fixture
def api(world):
    return create_api_client(factories.service_account(world.project).user, ["read", "changes"])


@pytest.fixture
def change(world):
    return world.approve(world.request(environment=world.production))


def post(api, url, body, values):
    for placeholder, value in values.items():
        body = body.replace(placeholder, value)
    return api.post(urlsplit(url).path, json.loads(body))


def test_spinnaker_waits_for_the_end_of_a_freeze_and_reports(api, change):
    gate, result, _ = recipe("Spinnaker")["webhook"]["preconfigured"]
    values = {"${execution.id}": "01HZX", "${parameterValues['changeRequest']}": change.label}
    period = freeze()
    location = post(api, gate["url"], gate["payload"], values)["Location"]
    status = gate["statusJsonPath"].removeprefix("$.")
    assert (
        api.get(location).json()[status] not in gate["successStatuses"] + gate["terminalStatuses"]
    )
    remove_calendar_period(period, reason="Done.", by=factories.admin())
    assert api.get(location).json()[status] == gate["successStatuses"]
    assert post(api, result["url"], result["payload"], values).json()["state"] == "succeeded"


def test_argo_rollouts_waits_for_the_end_of_a_freeze(api, change):
    template = recipe("Argo Rollouts")["spec"]
    (metric,) = template["metrics"]
    # argo-rollouts rejects undeclared arguments, and a step's metric without a count.
    assert set(re.findall(r"args\.([\w-]+)", str(metric))) == {
        arg["name"] for arg in template["args"]
    }
    assert metric["count"] > metric["inconclusiveLimit"]
    web = metric["provider"]["web"]

    def measure(run):
        values = {"{{args.run}}": run, "{{args.change-request}}": change.label}
        return f'result == "{post(api, web["url"], web["body"], values).json()["decision"]}"'

    period = freeze()
    assert measure("5f7c") not in (metric["successCondition"], metric["failureCondition"])
    remove_calendar_period(period, reason="Done.", by=factories.admin())
    assert measure("5f7c") == metric["successCondition"]
    assert measure("9d2a") == metric["failureCondition"]


def test_every_circleci_job_runs_for_tags():
    """CircleCI runs a job for a tag only if it has a tag filter ("Workflow orchestration")."""
    block = re.search(r"## Wait in an approval job\n.*?\n( +workflows:.*?)```", MANUAL, re.DOTALL)[
        1
    ]
    jobs = yaml.safe_load(block)["workflows"]["release"]["jobs"]
    filters = [options["filters"] for job in jobs for options in job.values()]
    assert filters == [{"tags": {"only": "/^v.*/"}, "branches": {"ignore": "/.*/"}}] * 3
