"""``gatehouse deploy`` as a separate process, with a real server and real commands."""

import json
import sys
from concurrent.futures import ThreadPoolExecutor

import psutil
import pytest
from django.utils import timezone

from catalog.models import ApiToken
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.models import Deployment
from integrations.cli.src.deployment_job import build_artifact_variables
from releases.actions.approve import approve
from releases.actions.remove_period import remove_calendar_period
from releases.models import ChangeRequest
from tests import factories
from tests.integrations.ci_gates.test_clearance import freeze
from tests.integrations.cli.test_client import API, checkout, git, run, ship
from tests.support.flaky_proxy import flaky_proxy
from tests.support.wait import wait_for

__all__ = ["checkout", "run"]

UNTIL_DONE = "touch started; until test -e done; do sleep 0.05; done"


def approve_newest():
    request = ChangeRequest.objects.first()
    for name in ("priya", "sofia"):
        approve(request.pk, statement_digest=request.statement.digest, by=factories.person(name))
    return request


@pytest.fixture
def server(live_server):
    return live_server


@pytest.fixture
def deploy(transactional_db, run, world, settings):
    settings.PIPELINE_HEARTBEAT_TIMEOUT_SECONDS = 4
    staging = world.project.environments.get(name="staging")
    set_target(staging, TargetSpec(executor="pipeline"), by=factories.admin())
    ship(run)
    approve_newest()

    def run_script(script, *options, **environment):
        command = ("sh", "-c", script, "sh", "--", "last")
        options = ("--timeout", "0", "--run", "36", *options)
        return run("deploy", "staging", *options, "--", *command, **environment)

    return run_script


def test_deploy_rerun_and_rollback(deploy, run, checkout):
    script = 'echo "$GATEHOUSE_CHANGE_KIND $GATEHOUSE_IMAGE_PAYMENTS_API $*" | tee -a deployed'
    assert run("deploy", "staging", "--", "./missing.sh").returncode == 2
    first, period = ChangeRequest.objects.get(), freeze()
    assert deploy(script).returncode == 8
    remove_calendar_period(period, reason="Done.", by=factories.admin())
    result = deploy(script, "--output", "json")
    assert (result.returncode, json.loads(result.stdout)["state"]) == (0, "deployed"), result.stderr
    rerun = deploy(script)
    assert (rerun.returncode, "already deployed" in rerun.stdout) == (0, True), rerun.stderr

    newer = API.replace("1" * 64, "3" * 64)
    artifacts = ("--artifact", newer, "--report", "report.xml")
    run("ship", "staging", *artifacts, GATEHOUSE_VERSION="1.4.3")
    second = approve_newest()
    assert deploy(script, "--request", second.label).returncode == 0
    run("request", "staging", "--change-kind", "rollback")
    approve_newest()
    result = deploy(script, GATEHOUSE_CHANGE_REQUEST=first.label)  # kept from the first run
    assert result.returncode == 0, result.stdout + result.stderr
    assert deploy(script, "--request", second.label).returncode == 1
    assert (checkout / "deployed").read_text().splitlines() == [
        f"promotion {API} -- last",
        f"promotion {newer} -- last",
        f"rollback {API} -- last",
    ]


def test_failure_is_reported_over_a_flaky_connection(deploy, live_server):
    with flaky_proxy(live_server.url) as address:
        result = deploy("exit 7", GATEHOUSE_URL=address)
    deployment = Deployment.objects.get()
    assert (result.returncode, deployment.state) == (7, "failed"), result.stderr
    assert "status 7" in deployment.reason


def test_wait_outlasts_the_errors_of_a_proxy(deploy, live_server):
    errors = {"/staging/": [404], "/verdict/": [404, 403], "/gate/": [302], "/claim/": [401]}

    def get_error(path):
        pending = next((errors[end] for end in errors if path.partition("?")[0].endswith(end)), [])
        return pending.pop(0) if pending else 0

    with flaky_proxy(live_server.url, get_error) as address:
        result = deploy("true", "--timeout", "5m", GATEHOUSE_URL=address)
    assert (result.returncode, any(errors.values())) == (0, False), result.stderr


def test_timeout_during_a_proxy_error_is_no_refusal(deploy, run, live_server):
    with flaky_proxy(live_server.url, lambda path: 403 if "/verdict/" in path else 0) as address:
        result = run("wait", "--timeout", "0", GATEHOUSE_URL=address)
    assert result.returncode == 3, result.stderr
    assert run("wait", "CR-999999", "--timeout", "1h").returncode == 4


@pytest.mark.skipif(sys.platform == "win32", reason="uses POSIX signals")
def test_cancellation_is_forwarded_and_never_counts_as_success(deploy, checkout):
    result = deploy(f"trap 'touch cleaned; exit 0' TERM; kill -TERM $PPID; {UNTIL_DONE}")
    assert (result.returncode, (checkout / "cleaned").exists()) == (143, True), result.stderr
    assert ChangeRequest.objects.get().state == "errored"


@pytest.mark.skipif(sys.platform == "win32", reason="uses POSIX signals")
def test_command_does_not_outlive_a_killed_job(deploy, checkout):
    script = f"trap 'touch stopped; exit' TERM; echo $PPID > pid; {UNTIL_DONE}"
    with ThreadPoolExecutor(1) as pool:
        pool.submit(deploy, script)
        try:
            wait_for((checkout / "started").exists)
            cli = psutil.Process(int((checkout / "pid").read_text()))
            wait_for(lambda: len(cli.children()) == 2)  # the command and the watchdog
            cli.kill()
            wait_for((checkout / "stopped").exists)
        finally:
            (checkout / "done").touch()


def test_release_of_reused_artifacts_is_deployed_only_by_its_own_tag(deploy, run, checkout):
    git(checkout, "commit", "--quiet", "--allow-empty", "-m", "Another project's change")
    job = {"GITLAB_CI": "1", "CI_PROJECT_URL": "/srv/payments", "GATEHOUSE_VERSION": "v2"}
    run("release", "--reuse", "payments-api=1.4.2,payments-worker=1.4.2", **job)
    run("request", "staging", **job)
    approve_newest()
    other = deploy("true", CI_COMMIT_TAG="v3", **job)
    assert (other.returncode, "This run deploys commit" in other.stdout) == (1, True)
    result = deploy("true", CI_COMMIT_TAG="v2", **job)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize("is_stopped", [False, True])
def test_long_command_outlives_its_api_token_until_it_is_stopped(deploy, checkout, is_stopped):
    with ThreadPoolExecutor(1) as pool:
        job = pool.submit(deploy, UNTIL_DONE)
        try:
            wait_for((checkout / "started").exists)
            ApiToken.objects.update(expires_at=timezone.now())
            deployment = Deployment.objects.get()
            wait_for(Deployment.objects.filter(give_up_at__gt=deployment.give_up_at).exists)
            if is_stopped:
                fields = {"result": "failed", "comment": "Stuck."}
                submit_manual_result(deployment.pk, **fields, by=factories.admin())
                wait_for(job.done)
        finally:
            (checkout / "done").touch()
    expected = (143, "failed") if is_stopped else (0, "deployed")
    assert (job.result().returncode, ChangeRequest.objects.get().state) == expected


def test_ambiguous_variable_names_stay_unset():
    def build(*names):
        items = [{"artifact": name, "kind": "image", "digest": "d", "uri": "u"} for name in names]
        return {name.removeprefix("GATEHOUSE_") for name in build_artifact_variables(items)}

    assert build("a") == {"ARTIFACTS", "DIGEST", "IMAGE", "DIGEST_A", "IMAGE_A"}
    assert build("a-b", "a.b", "c") == {"ARTIFACTS", "DIGEST_C", "IMAGE_C"}
