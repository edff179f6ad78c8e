"""The CLI gets "deploy now" from the server's clearance check."""

import json
from concurrent.futures import ThreadPoolExecutor
from queue import Queue

import pytest
from django.core.signals import request_started

from deployments.actions.set_target import TargetSpec, set_target
from releases.actions.approve import approve
from releases.actions.reject import reject
from releases.actions.remove_period import remove_calendar_period
from releases.models import ChangeRequest
from tests import factories
from tests.integrations.ci_gates.test_clearance import freeze
from tests.integrations.cli.test_client import API, checkout, git, run, ship

__all__ = ["checkout", "run"]

pytestmark = pytest.mark.django_db(transaction=True)

GITLAB = {"GITLAB_CI": "true", "CI_PIPELINE_ID": "36"}


@pytest.fixture
def server(live_server):
    return live_server


def test_pipeline_waits_for_clearance_deploys_and_reports(run, world, checkout):
    staging = world.project.environments.get(name="staging")
    set_target(staging, TargetSpec(executor="manual"), by=factories.admin())
    git(checkout, "remote", "add", "origin", "git@git.example.com:acme/payments.git")
    ship(run)
    request = ChangeRequest.objects.get()
    for name in ("priya", "sofia"):
        approve(request.pk, statement_digest=request.statement.digest, by=factories.person(name))
    wait = ("wait", "--for", "clearance", "--timeout", "0")

    period = freeze()
    verified = run("verify", API, "--environment", "staging")
    assert (verified.returncode, "Year end" in verified.stdout) == (8, True), verified.stderr
    checked = run("check", "staging")
    assert (checked.returncode, "Year end" in checked.stdout) == (0, True), checked.stderr
    frozen = run(*wait, **GITLAB)
    assert (frozen.returncode, "Year end" in frozen.stdout) == (8, True), frozen.stderr
    assert run("wait", "--for", "approved").returncode == 0

    remove_calendar_period(period, reason="Done.", by=factories.admin())
    cleared = json.loads(run(*wait, "--output", "json", **GITLAB).stdout)
    assert (cleared["exit_status"], cleared["clearance"], cleared["run"]) == (0, "approved", "36")
    assert run("verify", API, "--environment", "staging").returncode == 0
    assert run(*wait, "--run", "37").returncode == 1
    assert run("finish", "staging", "--result", "succeeded", "--run", "37").returncode == 4
    assert run("finish", "staging", "--result", "succeeded", **GITLAB).returncode == 0
    assert ChangeRequest.objects.get().state == "deployed"


def test_status_shows_a_failed_deployment_and_check_its_risk(run, world, checkout):
    staging = world.project.environments.get(name="staging")
    set_target(staging, TargetSpec(executor="manual"), by=factories.admin())
    ship(run)
    request = ChangeRequest.objects.get()
    for name in ("priya", "sofia"):
        approve(request.pk, statement_digest=request.statement.digest, by=factories.person(name))
    assert run("wait", "--for", "clearance", **GITLAB).returncode == 0
    assert "The last deployment" not in run("status", "staging").stdout
    run("finish", "staging", "--result", "failed", **GITLAB)
    assert f"by {request.label}:\nfailed" in run("status", "staging").stdout
    assert "Risk: An earlier deployment" in run("check", "staging").stdout


def test_wait_for_clearance_prints_why_the_request_was_rejected(run, world, checkout):
    ship(run)
    request = ChangeRequest.objects.get()
    reject(
        request.pk,
        statement_digest=request.statement.digest,
        comment="Not before the audit.",
        by=factories.person("sofia"),
    )
    rejected = run("wait", "--for", "clearance", **GITLAB)
    assert (rejected.returncode, rejected.stdout.count("Not before the audit.")) == (1, 1)


@pytest.fixture
def served():
    """A queue of the requests that the live server receives, as `gate` or `verdict?wait=55`."""
    requests = Queue()

    def note(environ, **_):
        name = environ["PATH_INFO"].split("/")[-2]
        requests.put(f"{name}?{environ['QUERY_STRING']}".rstrip("?"))

    request_started.connect(note)
    yield requests
    request_started.disconnect(note)


def test_wait_for_clearance_holds_a_verdict_request_between_gate_calls(run, world, served):
    staging = world.project.environments.get(name="staging")
    set_target(staging, TargetSpec(executor="manual"), by=factories.admin())
    ship(run)
    request = ChangeRequest.objects.get()
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(run, "wait", "--for", "clearance", **GITLAB)
        while served.get(timeout=60) != "gate":
            pass
        assert [served.get(timeout=60) for _ in range(2)] == ["verdict?wait=0", "verdict?wait=55"]
        for name in ("priya", "sofia"):
            digest = request.statement.digest
            approve(request.pk, statement_digest=digest, by=factories.person(name))
    assert waiting.result().returncode == 0, waiting.result().stderr
    assert ChangeRequest.objects.get().state == "deploying"


def test_wait_without_a_number_does_not_guess(run):
    ship(run)
    run("request", "production")
    production, staging = ChangeRequest.objects.all()
    ambiguous = run("wait", "--timeout", "0")
    assert ambiguous.returncode == 2
    assert f"{production.label} (production), {staging.label} (staging)" in ambiguous.stderr
    run("withdraw", production.label)
    only = run("wait", "--timeout", "0")
    assert (only.returncode, staging.label in only.stdout) == (8, True)
