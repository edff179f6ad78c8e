"""Connection tests, dry runs of gate requests, and the review of new connections."""

import pytest

from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.update_environment import update_environment
from catalog.errors import NotPermitted
from catalog.models import ConfigChange
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_gates.actions.request_test import request_gate_test
from integrations.ci_gates.models import GateConnection, GateRequest
from integrations.ci_gates.notifier_job import JOB
from tests import factories
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.core

PROJECT = "GET /api/v4/projects/acme%2Fpayments"
TOKEN = "GET /api/v4/personal_access_tokens/self"
PROTECTED = f"{PROJECT}/protected_environments"
JENKINS = "POST /webhook-step/gatehouse-connection-test"
AZURE = "GET /acme/_apis/connectionData"
SYSTEMS = {
    "gitlab": ("", {"account": "acme/payments", "credentials": "key"}),
    "circleci": ("", {"credentials": "key"}),
    "pipeline": ("/webhook-step", {"credentials": "key"}),
    "azure": ("/acme", {"secret": "key"}),
}


def protected(name="staging", **rule):
    return {PROTECTED: (200, [{"name": name, "approval_rules": [rule]}])}


WORKING = {
    "GET /api/v4/user": (200, {"id": 5, "username": "bot"}),
    TOKEN: (200, {"scopes": ["api"], "expires_at": "2030-01-01"}),
    f"{PROJECT}/deployments": (200, []),
    **protected(user_id=5),
    "GET /api/v2/me": (200, {"login": "bot"}),
    JENKINS: (202, {}),
    AZURE: (401, {}),
}


@pytest.fixture
def connect(world, secrets, fake_api):
    (secrets / "key").write_text("s3cret")
    fake_api.answers |= WORKING

    def connect(system):
        path, fields = SYSTEMS[system]
        url = fake_api.url + path
        return connect_ci_system(world.project, system=system, url=url, **fields, by=world.oskar)

    return connect


CASES = {
    "gitlab": [
        ({}, "passed", "valid for bot until 2030-01-01"),
        ({"GET /api/v4/user": (401, {"echo": "s3cret"})}, "failed", "has not expired"),
        ({"GET /api/v4/user": (200, [])}, "failed", "unexpected format"),
        ({TOKEN: (200, {"scopes": ["read_api"]})}, "failed", "scope api"),
        ({f"{PROJECT}/deployments": (404, {})}, "failed", "project path acme/payments"),
        (protected(user_id=6), "failed", "bot is not an approver of staging"),
        (protected(group_id=3), "warning", "A group or role approves staging"),
        (protected("prod", user_id=5), "warning", "No protected environment"),
        ({PROTECTED: (403, {})}, "warning", "Maintainer role"),
    ],
    "circleci": [
        ({}, "passed", "valid for bot"),
        ({"GET /api/v2/me": (401, {})}, "failed", "personal API token"),
        ({"GET /api/v2/me": (503, {})}, "failed", "HTTP 503"),
    ],
    "pipeline": [
        ({}, "passed", "Jenkins accepts callbacks"),
        ({JENKINS: (403, {})}, "failed", "plugin is installed"),
    ],
    "azure": [
        ({}, "warning", "no job has called"),
        ({AZURE: (404, {})}, "failed", "organization's URL"),
    ],
}


@pytest.mark.parametrize("system", SYSTEMS)
def test_connection_test_names_the_problem(world, connect, fake_api, secrets, system):
    gate, api = connect(system), create_api_client(world.oskar)
    url = f"/api/v1/gates/{gate.pk}/test/"
    assert api.get(url).json()["result"] == "pending"

    def run_test():
        assert api.post(url).status_code == 202
        assert gate.pk in JOB.get_due_ids()  # also while the connection backs off
        JOB.run(gate.pk, worker="test")
        test = api.get(url).json()
        return test["result"], " ".join(check["message"] for check in test["checks"])

    for answers, expected, message in CASES[system]:
        fake_api.answers |= WORKING | answers
        result, messages = run_test()
        assert result == expected and message in messages and "s3cret" not in messages, messages
    fake_api.answers |= WORKING
    (secrets / "key").unlink()
    assert run_test()[0] == "failed"


def test_page_tests_a_connection(world, connect, client):
    gate = connect("circleci")
    JOB.run(gate.pk, worker="test")
    with pytest.raises(NotPermitted):
        request_gate_test(gate.pk, by=world.priya)
    client.force_login(world.oskar, backend="django.contrib.auth.backends.ModelBackend")
    page = "/projects/payments/gates/"
    assert "Testing connection" in client.post(f"{page}{gate.pk}/test/", follow=True).text
    JOB.run(gate.pk, worker="test")
    assert "The token is valid for bot" in client.get(page).text


def test_dry_run_names_the_problem_and_uses_no_approval(world):
    change = world.approve(world.request(world.release(world.version(commit="a" * 40))))
    ci = factories.service_account(world.project).user
    api, url = create_api_client(ci), "/api/v1/projects/payments/environments/staging/gate/"
    named = {"run": "7", "change_request": change.label}
    for body, result, message in [
        (named, "passed", f"{change.label} is approved"),
        ({"run": "7"}, "failed", "Send commit or change_request"),
        ({"run": "7", "commit": "b" * 40}, "warning", "No change request for staging"),
        (named | {"commit": "b" * 40}, "failed", "was built from"),
        (named | {"run": "${execution.id}"}, "failed", "did not expand"),
        (named | {"run": "{{args.run}}"}, "failed", "did not expand"),
        (named | {"change_request": "twelve"}, "failed", "format CR-12"),
        (named | {"callback": "5f7c"}, "failed", "No callback can be sent"),
        (named | {"system": "circleci"}, "failed", "CircleCI is not connected"),
    ]:
        test = api.post(f"{url}test/", body).json()
        assert test["result"] == result and message in str(test["checks"]), test
        assert "decision" not in test
    assert (
        "lacks the scope read" in create_api_client(ci, ["changes"]).post(f"{url}test/", named).text
    )
    assert not GateRequest.objects.exists() and not GateConnection.objects.exists()
    assert api.post(url, named | {"run": "8"}).json()["decision"] == "approved"


def test_connection_for_a_protected_environment_needs_a_second_person(world, secrets, fake_api):
    admin = factories.admin()
    update_environment(world.production, protected=True, by=admin)
    api, url = create_api_client(world.oskar), "/api/v1/projects/payments/gates/"
    terraform = {"system": "terraform", "url": fake_api.url, "secret": "key"}
    for body in (terraform | {"environment": "production"}, terraform | {"system": "azure"}):
        assert api.post(url, body).status_code == 202
    assert not GateConnection.objects.exists()
    change = ConfigChange.objects.earliest("pk")
    assert list(change.environments.all()) == [world.production]
    assert fake_api.url in str(change.diff)
    with pytest.raises(NotPermitted):
        approve_config_change(change, by=world.oskar)
    approve_config_change(change, by=admin)
    assert GateConnection.objects.get().created_by == world.oskar
    for body in (terraform | {"environment": "staging"}, {"system": "pipeline"}):
        assert api.post(url, body).status_code == 201
