"""A stop ends the command of ``gatehouse deploy``, and the next job restores the destination."""

from concurrent.futures import ThreadPoolExecutor

from tests.deployments.stop.support import stop
from tests.integrations.cli.test_client import API, checkout, run
from tests.integrations.cli.test_deploy import approve_newest, deploy, server
from tests.support.wait import wait_for

__all__ = ["checkout", "deploy", "run", "server"]

WRITE = 'printf %s "$GATEHOUSE_IMAGE_PAYMENTS_API" > deployed'


def test_stop_ends_a_hung_command_and_the_rollback_restores(deploy, run, checkout):
    assert deploy(WRITE).returncode == 0
    bad = API.replace("1" * 64, "3" * 64)
    run("ship", "staging", "--artifact", bad, "--report", "report.xml", GATEHOUSE_VERSION="1.4.3")
    request = approve_newest()
    with ThreadPoolExecutor() as pool:
        job = pool.submit(deploy, f"{WRITE}; exec sleep 60", "--request", request.label)
        wait_for(lambda: (checkout / "deployed").read_text() == bad)
        stop(request)
        assert job.result().returncode == 143
    rollback = approve_newest()
    assert deploy(WRITE, "--request", rollback.label).returncode == 0
    assert (checkout / "deployed").read_text() == API
