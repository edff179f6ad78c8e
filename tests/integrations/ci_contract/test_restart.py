"""``gatehouse deploy`` as a process, while a real server is killed and started again."""

import subprocess
import sys
from contextlib import ExitStack

import pytest

from devkit.launcher.ports import free_port
from tests.integrations.ci_contract.driver import DeployCommand
from tests.integrations.cli.test_client import CLIENT
from tests.integrations.cli.test_deploy import UNTIL_DONE
from tests.support.loopback_server import run_server
from tests.support.oidc_issuer import AUDIENCE
from tests.support.wait import wait_for
from tests.support.worker import CHECKOUT, environment

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.slow]


def test_job_outlives_restarts_while_it_waits_and_while_it_deploys(world, request, tmp_path):
    ci, port = DeployCommand("gitlab", request), free_port()
    run, log = ci.push_tag("v1"), tmp_path / "job.log"
    # One process, so that killing it leaves no worker behind.
    command = [sys.executable, CHECKOUT / "manage.py", "runserver", "--noreload", "--skip-checks"]

    def serve():
        variables = environment(PUBLIC_URL=AUDIENCE, ALLOWED_HOSTS="127.0.0.1")
        return run_server([*command, f"127.0.0.1:{port}"], port, tmp_path / "web.log", variables)

    def wait_for_job(condition):
        wait_for(lambda: condition() or job.poll() is not None, seconds=120)
        assert condition(), log.read_text()

    with ExitStack() as stack:
        with serve():
            job = subprocess.Popen(
                [sys.executable, "-Iu", CLIENT, "deploy", "staging", "--", "sh", "-c", UNTIL_DONE],
                env={**ci.get_variables(run), "GATEHOUSE_URL": f"http://127.0.0.1:{port}"},
                cwd=ci.checkout,
                stdout=stack.enter_context(log.open("w")),
                stderr=subprocess.STDOUT,
            )
            stack.enter_context(job)
            stack.callback(job.kill)
            stack.callback((ci.checkout / "done").touch)
            wait_for_job(lambda: f"{run.release.request.label}: " in log.read_text())
        world.approve(run.release.request)
        with serve():
            wait_for_job((ci.checkout / "started").exists)
        (ci.checkout / "done").touch()
        with serve():
            wait_for_job(lambda: job.poll() == 0)
    assert run.release.state == "deployed"
