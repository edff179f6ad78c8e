"""Redeploy a stored build while Gatehouse is down, with the manual's commands and a generated pipeline."""

import re
import shutil
import subprocess
import sys
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import pytest

from catalog.actions.update_environment import update_environment
from deployments.actions.set_target import TargetSpec, set_target
from devkit.docs.pages import DOCS_DIR
from integrations.ci_identity.pipelines.snippet import build_snippet
from releases.actions.activate_policy import activate_policy
from tests import factories
from tests.deployments.scenario import NO_APPROVALS_POLICY
from tests.integrations.cli.test_client import CLIENT, checkout, git
from tests.support.api_clients import create_api_token

__all__ = ["checkout"]

pytestmark = pytest.mark.slow

GUIDE = (DOCS_DIR / "guides/rollback.md").read_text().partition("## Record a manual fix")[2]
RECORD, REDEPLOY_FILES, REDEPLOY_IMAGE, UNDO = re.findall(r"```sh\n(.*?)```", GUIDE, re.DOTALL)
SCRIPTS = {
    "build.sh": """
hash=$(head -c 16 /dev/urandom | sha256sum | cut -c1-64)
mkdir -p dist; echo $hash | tee -a ../builds > dist/orders.tar.gz
echo '{"containerimage.digest": "sha256:'$hash'", "image.name": "registry.example.com/orders-api"}' \\
  > image.json
""",
    "deploy.sh": '\necho "${GATEHOUSE_IMAGE:-$(cat dist/*)}" >> ../$1\n',
}


class Outage(BaseHTTPRequestHandler):
    """Under ``/api-down``, the CLI can still be downloaded."""

    def do_GET(self):
        if self.path != "/api-down/cli/gatehouse":
            self.send_error(503)
            return
        self.send_response(200)
        self.end_headers()
        self.wfile.write(Path(CLIENT).read_bytes())


@pytest.fixture
def down():
    with ThreadingHTTPServer(("127.0.0.1", 0), Outage) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


class Service:
    """Production had v1.0.0, and runs v1.1.0. Every build has other bytes."""

    def __init__(self, url, checkout, settings, output):
        self.checkout, self.settings, self.store = checkout, settings, checkout.parent / "store"
        self.project = project = factories.project("orders")
        project.pipeline_settings = {"build_output": output, "build_store": str(self.store)}
        policy = factories.policy("open", NO_APPROVALS_POLICY)
        for environment in project.environments.all():
            set_target(environment, TargetSpec(executor="pipeline"), by=factories.admin())
            activate_policy(environment, policy, by=factories.admin())
        ci = factories.service_account(project).user
        self.variables = {
            "PATH": "/usr/local/bin:/usr/bin:/bin",
            "HOME": str(checkout.parent),
            "STORE": str(self.store),
            "GATEHOUSE_URL": url,
            "GATEHOUSE_PROJECT": "orders",
            "GATEHOUSE_TOKEN": create_api_token(ci, ["read", "artifacts", "releases", "changes"]),
        }
        for name, text in SCRIPTS.items():
            (checkout / name).write_text(f"#!/bin/sh{text}")
            (checkout / name).chmod(0o755)
        self.logs = []
        for tag in ("v1.0.0", "v1.1.0"):
            git(checkout, "commit", "-q", "--allow-empty", "-m", tag)
            git(checkout, "tag", tag)
            self.logs.append(self.run_pipeline(url))
        git(checkout, "checkout", "-q", "v1.0.0")

    def run(self, script, status=0, **variables):
        result = subprocess.run(
            ["sh", "-c", f'gatehouse() {{ {sys.executable} {CLIENT} "$@"; }}\n{script}'],
            cwd=self.checkout, env=self.variables | variables, timeout=100,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
        )  # fmt: skip
        assert result.returncode == status, result.stdout
        return result.stdout

    def run_pipeline(self, url, job="", **options):
        self.settings.PUBLIC_URL = url
        return self.run(f"set -- {job}\n{build_snippet(self.project, 'shell').text}", **options)

    def read(self, name):
        return (self.checkout.parent / name).read_text().split()


@pytest.fixture
def create_service(server, checkout, settings):
    return partial(Service, server.url, checkout, settings)


def test_manual_redeploys_the_stored_file_and_records_it(create_service, down):
    service = create_service("dist/orders.tar.gz")
    shutil.rmtree(service.checkout / "dist")
    service.run(REDEPLOY_FILES, GATEHOUSE_URL=down)
    good, bad = service.read("builds")
    assert service.read("production") == [good, bad, good]

    service.run(RECORD, status=4)
    token = create_api_token(
        factories.member("tom", service.project, "on-call"), ["read", "changes"]
    )
    output = service.run(RECORD, GATEHOUSE_TOKEN=token)
    fix = service.project.environments.get(name="production").manual_fixes.get()
    assert service.variables["GATEHOUSE_URL"] + fix.get_absolute_url() in output
    status = service.run("gatehouse status production")
    assert "changed to v1.0.0" in status and "verified" not in status

    service.run('gatehouse rollback production --reason "Make it official"', GATEHOUSE_TOKEN=token)
    rollback = service.project.change_requests.first()
    service.run_pipeline(service.variables["GATEHOUSE_URL"], rollback.label)
    assert service.read("production")[3:] == [good]
    assert "Manual fix" not in service.run("gatehouse status production")


def test_pipeline_deploys_only_a_stored_build_during_an_outage(create_service, down):
    service = create_service("dist/*.tar.gz")
    fail_open = partial(service.run_pipeline, GATEHOUSE_FAIL_OPEN="1")
    assert "guides/rollback.md" in service.run_pipeline(down, status=3)
    assert "record-fix production" in fail_open(down)
    (service.checkout / "dist/orders.tar.gz").write_text("rebuilt")
    fail_open(f"{down}/api-down", "production")
    assert "has no build" in fail_open(down, status=3, GATEHOUSE_VERSION="v1.2.0")
    for file in service.store.glob("*/orders.tar.gz"):
        file.write_text("damaged")
    fail_open(down, status=1)
    service.run(REDEPLOY_FILES, status=1)

    good, bad = service.read("builds")
    assert service.read("production") == [good, bad, good, good]
    assert service.read("staging") == [good, bad]


@pytest.mark.parametrize("report_only", [False, True])
def test_triggered_pipeline_prefers_the_stored_build(create_service, down, report_only):
    service = create_service("dist/orders.tar.gz")
    trigger = {"kind": "webhook", "address": down, "secret": "orders"}
    for environment in service.project.environments.all():
        set_target(
            environment, TargetSpec(executor="pipeline", trigger=trigger), by=factories.admin()
        )
        update_environment(environment, report_only=report_only, by=factories.admin())
    service.run_pipeline(down, GATEHOUSE_FAIL_OPEN="1")
    assert service.read("production")[2:] == service.read("builds")[:1]
    assert len(service.read("staging")) == (3 if report_only else 2)


def test_staging_is_redeployed_if_no_job_deploys_production(create_service, down):
    service = create_service("dist/orders.tar.gz")
    production = service.project.environments.get(name="production")
    set_target(production, TargetSpec(executor="manual"), by=factories.admin())
    output = service.run_pipeline(down, status=3, GATEHOUSE_FAIL_OPEN="1")
    assert "record-fix staging" in output
    assert "Cannot reach Gatehouse" in output  # the job that requests production

    good, bad = service.read("builds")
    assert service.read("staging") == [good, bad, good]
    assert service.read("production") == [good, bad]


def test_image_is_redeployed_by_the_digest_in_the_log(create_service, down):
    service = create_service("image.json")
    assert "guides/rollback.md" in service.run_pipeline(down, status=3, GATEHOUSE_FAIL_OPEN="1")
    digest = re.search(r"to production\.\n.*(sha256:\w{64})", service.logs[0])[1]
    service.run(REDEPLOY_IMAGE, DIGEST=digest, GATEHOUSE_URL=down)

    good, _, redeployed = service.read("production")
    assert redeployed == good and len(service.read("builds")) == 2
