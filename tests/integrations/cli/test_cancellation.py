"""A canceled job does not deploy, even if the CI system signals only its shell."""

import signal
import subprocess
import sys
from contextlib import suppress

import psutil
import pytest

from deployments.actions.set_target import TargetSpec, set_target
from deployments.models import Deployment
from integrations.ci_identity.pipelines.plan import PipelinePlan
from integrations.ci_identity.pipelines.systems import CI_SYSTEMS
from releases.actions.remove_period import remove_calendar_period
from releases.models import ChangeRequest
from tests import factories
from tests.integrations.ci_gates.test_clearance import freeze, sweep
from tests.integrations.cli.ci_jobs import get_job_steps, render_component, use_action
from tests.integrations.cli.test_client import CLIENT, checkout, run, ship
from tests.integrations.cli.test_deploy import UNTIL_DONE, approve_newest, server
from tests.support.api_clients import create_api_token
from tests.support.oidc_issuer import AUDIENCE
from tests.support.suites import sample
from tests.support.wait import wait_for

__all__ = ["checkout", "run", "server"]

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="uses POSIX signals and /proc")

DEPLOY = f"python3 {CLIENT} deploy staging -- ./deploy.sh"


class Job:
    """A step's shell in a process group of its own, and the processes that it has started."""

    def __init__(self, command, directory, variables):
        self.log = directory / "log"
        with self.log.open("w") as log:
            self.shell = subprocess.Popen(
                command, cwd=directory, env=variables, stdout=log, stderr=log, process_group=0
            )
        self.processes = [psutil.Process(self.shell.pid)]

    def wait_for_output(self, text):
        wait_for(lambda: text in self.log.read_text() or self.shell.poll() is not None, seconds=90)
        assert text in self.log.read_text()
        self.processes += self.processes[0].children(recursive=True)

    def has_ended(self):
        def is_running(process):
            with suppress(psutil.NoSuchProcess):
                return process.status() != psutil.STATUS_ZOMBIE
            return False

        return not any(map(is_running, self.processes))

    def kill(self):
        for process in self.processes:
            with suppress(psutil.NoSuchProcess):
                process.kill()
        self.shell.wait()


@pytest.fixture
def start(transactional_db, run, world, server, checkout, settings):
    """Return a function that starts a step, for a request that awaits approval."""
    settings.PUBLIC_URL = AUDIENCE
    staging = world.project.environments.get(name="staging")
    set_target(staging, TargetSpec(executor="pipeline"), by=factories.admin())
    ship(run)
    script = f"#!/bin/sh\ntrap 'touch stopped; exit' INT TERM\necho Running; {UNTIL_DONE}\n"
    (checkout / "deploy.sh").write_text(script)
    (checkout / "deploy.sh").chmod(0o755)
    variables = {
        "PATH": "/usr/local/bin:/usr/bin:/bin", "NO_PROXY": "*", "GATEHOUSE_URL": server.url,
        **dict.fromkeys(("HOME", "RUNNER_TEMP", "TMPDIR"), str(checkout)),
        "GATEHOUSE_PROJECT": "payments", "GATEHOUSE_VERSION": "1.4.2",
        "GATEHOUSE_TOKEN": create_api_token(world.service_account.user, ["read", "changes"]),
    }  # fmt: skip
    jobs = []

    def start_step(shell, script, step_variables=()):
        (checkout / "step").write_text(script.replace(AUDIENCE, server.url))
        # The tests themselves may run in the background or under nohup.
        command = ["env", "--default-signal=INT,HUP", *shell, "step"]
        jobs.append(Job(command, checkout, dict(step_variables) | variables))
        return jobs[-1]

    yield start_step
    (checkout / "done").touch()
    for job in jobs:
        job.kill()


def get_first_step(kind, project):
    if kind == "action":
        return use_action(url="", environment="staging", deploy="./deploy.sh")
    if kind == "component":
        text = render_component(environment="staging", deploy="./deploy.sh")
        return get_job_steps("gitlab", text, "gatehouse-deploy")[0]
    text = CI_SYSTEMS["shell" if kind == "bash" else kind].render(
        PipelinePlan(project), uses_oidc=True
    )
    if kind in {"shell", "bash"}:
        return ["bash" if kind == "bash" else "sh"], text.replace(
            "set -e\n", "set -e\nset -- staging\n"
        )
    return get_job_steps(kind, text, "deploy-staging")[0]


_KINDS = ("action", "component", "github", "gitlab", "circleci", "jenkins", "azure", "buildkite")
_CASES = [(kind, name) for kind in _KINDS for name in ("SIGINT", "SIGTERM")]


@pytest.mark.parametrize(
    ("kind", "name"),
    sample(
        [*_CASES, ("shell", "SIGTERM"), ("shell", "SIGINT"), ("bash", "SIGINT")],
        in_ci=[
            ("action", "SIGINT"),
            ("component", "SIGINT"),
            ("gitlab", "SIGINT"),
            ("shell", "SIGTERM"),
            ("shell", "SIGINT"),
            ("bash", "SIGINT"),
        ],
    ),
)
def test_job_that_is_approved_after_its_cancellation_does_not_deploy(
    start, world, checkout, kind, name
):
    (checkout / "done").touch()
    job = start(*get_first_step(kind, world.project))
    job.wait_for_output("0 of 1 approvals")
    job.shell.send_signal(getattr(signal, name))
    approve_newest()
    wait_for(job.has_ended, seconds=60)
    assert job.shell.wait() != 0, job.log.read_text()
    assert not (checkout / "started").exists()
    assert ChangeRequest.objects.get().state == "queued"


@pytest.mark.parametrize("script", [f"{DEPLOY}; :", f"({DEPLOY}; :); :"], ids=["shell", "subshell"])
def test_waiting_cli_stops_when_its_shell_is_killed(start, script):
    job = start(["sh"], script)
    job.wait_for_output("CR-")
    job.shell.kill()
    wait_for(job.has_ended)
    assert "The job was canceled" in job.log.read_text()


@pytest.mark.parametrize("has_exec", [True, False])
def test_running_command_is_stopped_and_reported(start, checkout, has_exec):
    approve_newest()
    job = start(*(get_first_step("action", None) if has_exec else (["sh"], f"{DEPLOY}; :")))
    job.wait_for_output("Running")
    job.shell.send_signal(signal.SIGINT if has_exec else signal.SIGTERM)
    wait_for(job.has_ended)
    assert (checkout / "stopped").exists()
    assert Deployment.objects.get().state == "errored"


@pytest.mark.parametrize(
    "script",
    [
        f"nohup {DEPLOY} &",
        f"setsid {DEPLOY} &",
        f"sh -c '(while kill -0 $$; do sleep 0.05; done; exec {DEPLOY}) &' & wait",
    ],
    ids=["nohup", "setsid", "orphan"],
)
def test_detached_cli_outlives_its_shell(start, checkout, script):
    job = start(["sh"], f"{script}\nexec sleep 600")
    job.wait_for_output("approval")
    job.shell.kill()
    job.shell.wait()
    (checkout / "done").touch()
    approve_newest()
    wait_for(lambda: "The deployment succeeded." in job.log.read_text())


def test_wait_before_the_cloud_sign_in_outlasts_a_freeze_and_keeps_the_approval(start, checkout):
    def run_action(**inputs):
        step = use_action(url="", environment="staging", timeout="0", **inputs)
        return start(*step).shell.wait(timeout=60)

    wait_only = {"wait-only": "true"}
    assert run_action(**wait_only, deploy="true") == 2
    period = freeze()
    approve_newest()
    assert run_action(**wait_only) == 8
    remove_calendar_period(period, reason="Done.", by=factories.admin())
    sweep()
    assert run_action(**wait_only) == 0
    assert not Deployment.objects.exists()
    assert run_action(deploy="true") == 0
    assert run_action(**wait_only) == 0  # a rerun
    assert ChangeRequest.objects.get().state == "deployed"
