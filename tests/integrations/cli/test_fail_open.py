"""Report-only mode and ``--fail-open``, with the CLI as a separate process."""

import socketserver
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress

import pytest

from catalog.actions.update_environment import update_environment
from deployments.actions.set_target import TargetSpec, set_target
from releases.models import ChangeRequest
from tests import factories
from tests.integrations.cli.test_client import API, checkout, run
from tests.support.closed_port import CLOSED_URL

__all__ = ["checkout", "run"]

pytestmark = pytest.mark.slow

FAIL_OPEN = {"GATEHOUSE_FAIL_OPEN": "1"}
DEPLOY = ("deploy", "staging", "--", "sh", "-c", 'echo "$GATEHOUSE_RELEASE" >> deployed; exit $0')
SHIP = ("ship", "staging", "--artifact", API, "--report", "report.*")


@pytest.fixture
def staging(world):
    environment = world.project.environments.get(name="staging")
    set_target(environment, TargetSpec(executor="pipeline"), by=factories.admin())
    return update_environment(environment, report_only=True, by=factories.admin())


@contextmanager
def serve(response: bytes, *, never_ends=False):
    stopped = threading.Event()

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            with suppress(OSError):
                self.request.recv(65536)
                self.request.sendall(response)
                while never_ends and not stopped.wait(0.5):
                    self.request.sendall(b"x")

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}"
        finally:
            stopped.set()
            server.shutdown()


def test_outage_runs_the_command_once_and_keeps_its_exit_code(run, checkout):
    servers = [
        serve(b"HTTP/1.1 200 OK\r\nX-Slow: ", never_ends=True),
        serve(b"HTTP/1.1 503 Busy\r\nRetry-After: 600\r\nContent-Length: 0\r\n\r\n"),
        serve(b"HTTP/1.1 404 No backend\r\nContent-Length: 0\r\n\r\n"),
        serve(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n[]"),
    ]
    with ExitStack() as stack, ThreadPoolExecutor(10) as pool:
        jobs = [
            pool.submit(run, *command, GATEHOUSE_URL=url, **FAIL_OPEN)
            for url in [*map(stack.enter_context, servers), CLOSED_URL]
            for command in (SHIP, (*DEPLOY, "7"))
        ]
        assert [job.result().returncode for job in jobs] == [0, 7] * 5
    assert (checkout / "deployed").read_text() == "1.4.2\n" * 5


def test_from_report_only_to_enforced(run, checkout, staging):
    # The build job has failed open, so there is no release.
    assert run("request", "staging", "--fail-open").returncode == 0
    assert run("request", "production", "--fail-open").returncode == 2
    assert run(*DEPLOY, "0", **FAIL_OPEN).returncode == 0

    assert "Ignoring --since" in run("register", API, "--since", "typo", **FAIL_OPEN).stderr
    (checkout / "report.html").write_text("<html></html>")
    assert run(*SHIP).returncode == 2
    result = run(*SHIP, "--report", "missing/*", "--wait", **FAIL_OPEN)
    assert (result.returncode, "report-only (queued)" in result.stdout) == (0, True), result.stderr
    request = ChangeRequest.objects.get()
    assert [row["cause"] for row in request.would_block] == ["Unreadable report"]
    assert "2 skipped" in request.risks[0]["message"]
    assert [run(*DEPLOY, code, **FAIL_OPEN).returncode for code in "30"] == [3, 0]
    assert [row.state for row in ChangeRequest.objects.order_by("pk")] == ["failed", "deployed"]
    assert run("verify", API, "--environment", "staging").returncode == 1
    assert run(*DEPLOY, "0", GATEHOUSE_TOKEN="revoked", **FAIL_OPEN).returncode == 4

    update_environment(staging, report_only=False, by=factories.admin())
    assert "awaiting approval" in run("request", "staging").stdout
    for command in ((*DEPLOY, "0"), ("wait",), ("request", "staging", "--wait")):
        result = run(*command, **FAIL_OPEN)
        assert (result.returncode, "Remove --fail-open" in result.stderr) == (1, True)
    assert (checkout / "deployed").read_text() == "1.4.2\n" * 3


@pytest.mark.parametrize(("response", "status"), [(b"403 Forbidden", 4), (b"503 Busy", 3)])
def test_missing_identity_token_is_no_outage(run, checkout, response, status):
    with serve(b"HTTP/1.1 %b\r\nContent-Length: 0\r\n\r\n" % response) as url:
        job = {
            "ACTIONS_ID_TOKEN_REQUEST_URL": f"{url}/?v=1",
            "ACTIONS_ID_TOKEN_REQUEST_TOKEN": "job",
        }
        result = run(*DEPLOY, "0", GATEHOUSE_TOKEN="", **job, **FAIL_OPEN)
    assert (result.returncode, (checkout / "deployed").exists()) == (status, False), result.stderr
