"""The client signs in by itself where the CI vouches for its job; no secret is stored anywhere."""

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
from integrations.ci_identity.actions.create_trust import create_trust
from integrations.cli import gatehouse
from tests import factories
from tests.support.oidc_issuer import AUDIENCE, Issuer

pytestmark = pytest.mark.django_db(transaction=True)

OURS = {"repository_id": "777", "repository_owner_id": "4242"}


@pytest.fixture
def issuer(settings):
    settings.PUBLIC_URL = AUDIENCE
    made = Issuer()
    yield made
    made.close()
    keys._key_cache.clear()


@pytest.fixture
def run(world, live_server, issuer, tmp_path):
    """Run the client as the machine that the issuer's jobs may be."""
    who = {"issuer": issuer.url, "kind": "github", "claims": OURS}
    create_trust(world.machine, **who, by=factories.person("oskar"))

    def run_it(*words, **environment):
        known = {
            "PATH": os.environ["PATH"],
            "GATEHOUSE_URL": live_server.url,
            "GATEHOUSE_PROJECT": "payments",
            "RUNNER_TEMP": str(tmp_path),
        }
        return subprocess.run(
            [sys.executable, "-I", Path(gatehouse.__file__), *words], env={**known, **environment},
            cwd=tmp_path, capture_output=True, text=True, check=False, timeout=100,
        )  # fmt: skip

    return run_it


def test_a_job_with_one_identity_token_runs_many_commands(run, issuer, tmp_path):
    token = issuer.token(**OURS)
    first = run("status", "staging", GATEHOUSE_ID_TOKEN=token)
    assert first.returncode == 0, first.stderr
    assert "Signed in as payments-ci" in first.stdout
    assert "Signed in" not in run("status", "staging", GATEHOUSE_ID_TOKEN=token).stdout
    (folder,) = tmp_path.glob("gatehouse-*")
    assert folder.stat().st_mode & 0o77 == 0
    (kept,) = (path for path in folder.iterdir() if path.suffix != ".word")
    kept.write_text(json.dumps({"token": "gh_old", "renew_at": 0}))
    assert "Signed in" in run("status", "staging", GATEHOUSE_ID_TOKEN=token).stdout, "renewed"


def test_githubs_runner_is_asked_for_the_audience_that_the_portal_names(run, issuer):
    class Runner(BaseHTTPRequestHandler):
        def do_GET(self):
            asked = parse_qs(urlsplit(self.path).query)
            is_right = self.headers["Authorization"] == "Bearer of-the-job"
            body = json.dumps({"value": issuer.token(**OURS, aud=asked["audience"][0])}).encode()
            self.send_response(200 if is_right else 401)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            """Say nothing."""

    runner = ThreadingHTTPServer(("127.0.0.1", 0), Runner)
    Thread(target=runner.serve_forever, daemon=True).start()
    done = run(
        "doctor",
        ACTIONS_ID_TOKEN_REQUEST_URL=f"http://127.0.0.1:{runner.server_port}/?api-version=2.0",
        ACTIONS_ID_TOKEN_REQUEST_TOKEN="of-the-job",
    )
    runner.shutdown()
    runner.server_close()
    assert done.returncode == 0, done.stderr
    assert "Account: payments-ci" in done.stdout


def test_who_is_not_trusted_is_told_which_numbers_to_enter(run, issuer):
    token = issuer.token(repository_id="778", repository_owner_id="4242")
    done = run("status", "staging", GATEHOUSE_ID_TOKEN=token)
    assert done.returncode == 4
    assert "repository_id 778, repository_owner_id 4242" in done.stderr
    assert token not in done.stdout + done.stderr


@pytest.mark.parametrize(
    ("program", "variable"),
    [("circleci", "CIRCLE_WORKFLOW_JOB_ID"), ("buildkite-agent", "BUILDKITE_JOB_ID")],
)
def test_an_agent_that_gives_tokens_is_asked(run, issuer, tmp_path, program, variable):
    agent = tmp_path / program
    agent.write_text(
        f"#!/bin/sh\ncase \"$*\" in *{AUDIENCE}*) echo '{issuer.token(**OURS)}';; esac\n"
    )
    agent.chmod(0o755)
    path = f"{tmp_path}:{os.environ['PATH']}"
    done = run("status", "staging", PATH=path, **{variable: "job-1"})
    assert done.returncode == 0, done.stderr
