"""The CLI signs in with the CI system's OIDC token, without a stored secret."""

import json
import os
import subprocess
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from urllib.parse import parse_qs, urlsplit

import pytest

from integrations.ci_identity import keys
from integrations.ci_identity.actions.create_trust import create_oidc_trust
from integrations.cli import gatehouse
from tests import factories
from tests.support.oidc_issuer import AUDIENCE, Issuer

pytestmark = pytest.mark.django_db(transaction=True)

REPOSITORY_IDS = {"repository_id": "777", "repository_owner_id": "4242"}


@pytest.fixture
def issuer(settings):
    settings.PUBLIC_URL = AUDIENCE
    server = Issuer()
    yield server
    server.close()
    keys._key_cache.clear()


@pytest.fixture
def run(world, live_server, issuer, tmp_path):
    """Run the CLI in a job that the service account trusts."""
    trust = {"issuer": issuer.url, "kind": "github", "claims": REPOSITORY_IDS}
    create_oidc_trust(world.service_account, **trust, by=factories.person("oskar"))

    def run_cli(*args, **environment):
        defaults = {
            "PATH": os.environ["PATH"],
            "GATEHOUSE_URL": live_server.url,
            "GATEHOUSE_PROJECT": "payments",
            "RUNNER_TEMP": str(tmp_path),
        }
        return subprocess.run(
            [sys.executable, "-I", Path(gatehouse.__file__), *args], env={**defaults, **environment},
            cwd=tmp_path, capture_output=True, text=True, check=False, timeout=100,
        )  # fmt: skip

    return run_cli


def test_one_identity_token_serves_several_commands(run, issuer, tmp_path):
    token = issuer.token(**REPOSITORY_IDS)
    first = run("status", "staging", GATEHOUSE_ID_TOKEN=token)
    assert first.returncode == 0, first.stderr
    assert "Signed in as payments-ci" in first.stdout
    assert "Signed in" not in run("status", "staging", GATEHOUSE_ID_TOKEN=token).stdout
    (folder,) = tmp_path.glob("gatehouse-*")
    assert folder.stat().st_mode & 0o77 == 0
    (cache_file,) = (path for path in folder.iterdir() if path.suffix != ".word")
    cache_file.write_text(json.dumps({"token": "gh_old", "renew_at": 0}))
    assert "Signed in" in run("status", "staging", GATEHOUSE_ID_TOKEN=token).stdout, "renewed"


def test_github_token_is_requested_for_server_audience(run, issuer):
    class Runner(BaseHTTPRequestHandler):
        def do_GET(self):
            query = parse_qs(urlsplit(self.path).query)
            is_authorized = self.headers["Authorization"] == "Bearer of-the-job"
            body = json.dumps(
                {"value": issuer.token(**REPOSITORY_IDS, aud=query["audience"][0])}
            ).encode()
            self.send_response(200 if is_authorized else 401)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            """Suppress request logging."""

    runner = ThreadingHTTPServer(("127.0.0.1", 0), Runner)
    Thread(target=runner.serve_forever, daemon=True).start()
    result = run(
        "doctor",
        ACTIONS_ID_TOKEN_REQUEST_URL=f"http://127.0.0.1:{runner.server_port}/?api-version=2.0",
        ACTIONS_ID_TOKEN_REQUEST_TOKEN="of-the-job",
    )
    runner.shutdown()
    runner.server_close()
    assert result.returncode == 0, result.stderr
    assert "Account: payments-ci" in result.stdout


def test_untrusted_job_error_shows_claims_to_trust(run, issuer):
    token = issuer.token(repository_id="778", repository_owner_id="4242")
    result = run("status", "staging", GATEHOUSE_ID_TOKEN=token)
    assert result.returncode == 4
    assert "repository_id 778, repository_owner_id 4242" in result.stderr
    assert token not in result.stdout + result.stderr


@pytest.mark.parametrize(
    ("program", "variable"),
    [("circleci", "CIRCLE_WORKFLOW_JOB_ID"), ("buildkite-agent", "BUILDKITE_JOB_ID")],
)
def test_identity_token_is_requested_from_ci_agent(run, issuer, tmp_path, program, variable):
    agent = tmp_path / program
    agent.write_text(
        f"#!/bin/sh\ncase \"$*\" in *{AUDIENCE}*) echo '{issuer.token(**REPOSITORY_IDS)}';; esac\n"
    )
    agent.chmod(0o755)
    path = f"{tmp_path}:{os.environ['PATH']}"
    result = run("status", "staging", PATH=path, **{variable: "job-1"})
    assert result.returncode == 0, result.stderr
