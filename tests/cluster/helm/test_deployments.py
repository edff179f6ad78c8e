"""The Helm executor with the real binary, control plane and registry."""

import json
import subprocess
import sys
import threading
from datetime import timedelta
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest
from django.utils import timezone

from common.oci.client import compute_digest
from deployments.actions.import_live_state import import_live_state
from deployments.findings.configuration.storage import load_diff
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.deployment_jobs import get_deployment_jobs
from deployments.live_state.rollback import roll_back
from deployments.observation.namespace_watch import WatchIntervals
from deployments.runner.deploy import run_deployment
from deployments.runner.watcher import WatcherProcess
from deployments.targets.connection_test import run_pending_test
from models_registry.models import Finding
from tests import factories
from tests.cluster.helm.scenario import ONE_APPROVAL, config_map, drill
from tests.deployments.scenario import expire_lease, run
from tests.support import worker
from tests.support.oci_registry import requires_registry
from tests.support.programs import find_program
from tests.support.wait import wait_for

pytestmark = requires_registry


def observe_drift():
    """Start a watcher, and return the changed fields of the first configuration drift."""
    watcher = WatcherProcess(intervals=WatchIntervals(watch=1))
    findings = Finding.objects.open().filter(kind="configuration_drift")
    try:
        finding = wait_for(lambda: watcher.run_once() or findings.first())
    finally:
        watcher.stop_watches()
    return [change[:3] for change in load_diff(finding)]


@pytest.mark.usefixtures("documented_roles")
def test_import_then_change_values_and_roll_back(shop, real_cluster, kubectl, read, greeting):
    shop.scenario.policy("one-approval", approvals=ONE_APPROVAL)
    shop.install("--set=greeting=installed")
    staging = shop.scenario.staging
    wait_for(lambda: read("deployment", "api")["status"].get("availableReplicas"))
    run_pending_test(shop.set_target(real_cluster, chart_source=shop.pushed.uri).pk)

    imported = import_live_state(staging, reason="Adopt the shop", by=factories.admin())
    deployment = run(shop.approve(imported))
    assert deployment.state == "succeeded", deployment.reason
    assert shop.statuses() == ["deployed"]
    assert read("deployment", "api")["metadata"]["generation"] == 1

    change = shop.submit(imported.release, greeting="approved")
    assert change.state == "awaiting_approval", change.blocking
    assert run(change) is None
    deployment = run(shop.approve(change))
    assert deployment.state == "succeeded", deployment.reason
    assert greeting() == "approved"
    assert f"Deployed by Gatehouse for {change.label}" in shop.helm("history", "shop")

    kubectl("set", "env", "-n", shop.namespace, "deployment/api", "GREETING-")
    assert observe_drift() == [("containers[app].env[GREETING].value", "approved", None)]

    rollback = roll_back(staging, reason="Too formal", by=factories.person("priya"))
    deployment = run(shop.approve(rollback))
    assert deployment.state == "succeeded", deployment.reason
    assert greeting() == "installed"

    shop.install("--reuse-values", "--set=image.tag=0.2")
    assert shop.statuses() == ["superseded", "superseded", "superseded", "deployed"]
    (container,) = read("deployment", "api")["spec"]["template"]["spec"]["containers"]
    assert container["image"].endswith(":0.2")


@drill
@pytest.mark.usefixtures("documented_roles")
def test_first_installation_runs_its_hook(shop, read):
    deployment = shop.deploy(hook={"backoffLimit": 0})

    assert deployment.state == "succeeded", deployment.reason
    assert read("job", "migrate")["status"]["succeeded"] == 1
    state = get_deployed_state(shop.scenario.staging.pk)
    assert {run.artifact: run.verified for run in state.runs} == {
        "payments-api": True,
        "shop-chart": True,
    }
    image = read("deployment", "api")["spec"]["template"]["spec"]["containers"][0]["image"]
    assert image.endswith(f"@{state.by_artifact['payments-api'].digest}")
    assert get_deployment_jobs(shop.scenario.staging.pk) == {("Job", "migrate", image)}


@drill
@pytest.mark.usefixtures("documented_roles")
@pytest.mark.parametrize("server_side", ["true", "false"])
def test_failed_rollout_is_rolled_back(shop, greeting, server_side):
    shop.install(f"--server-side={server_side}")

    deployment = shop.deploy(greeting="broken", pod={"nodeSelector": {"no": "node"}}, deadline=1)

    assert deployment.state == "failed"
    assert "The previous version was restored." in deployment.reason
    assert (greeting(), shop.statuses()) == ("hello", ["superseded", "superseded", "deployed"])


@drill
@pytest.mark.usefixtures("documented_roles")
def test_failed_hook_is_rolled_back(shop, greeting, read, tmp_path):
    (tmp_path / "values.json").write_text(json.dumps({"extra": config_map("old")}))
    shop.install("-f", tmp_path / "values.json")

    deployment = shop.deploy(greeting="new", hook={"activeDeadlineSeconds": 0})

    assert "pre-upgrade hooks failed" in deployment.reason
    assert "The previous version was restored." in deployment.reason
    assert (greeting(), shop.statuses()) == ("hello", ["superseded", "failed", "deployed"])
    assert read("configmap", "old")


@drill
def test_failed_first_installation_is_uninstalled_and_can_be_repeated(shop, read):
    deployment = shop.deploy(pod={"nodeSelector": {"no": "node"}}, deadline=1)
    assert (deployment.state, shop.statuses()) == ("failed", ["uninstalled"])
    assert not read("deployments")["items"]

    deployment = shop.deploy(greeting="again")
    assert deployment.state == "succeeded", deployment.reason


@drill
@pytest.mark.django_db(transaction=True)
def test_worker_killed_during_a_hook_applies_nothing_twice(shop, kubectl, read, greeting):
    shop.install()
    request = shop.approve(shop.submit(greeting="new", hook={"suspend": True}))
    code = (
        "import django; django.setup(); from django.conf import settings; "
        f"settings.KUBERNETES_CREDENTIALS_DIR = {str(shop.home)!r}; "
        "from deployments.runner.deploy import run_deployment; "
        f"run_deployment({request.number}, worker='killed')"
    )
    with subprocess.Popen([sys.executable, "-c", code], env=worker.environment()) as process:
        try:
            (job,) = wait_for(lambda: read("jobs")["items"], seconds=90)
        finally:
            process.kill()
    assert shop.statuses() == ["deployed", "pending-upgrade"]
    kubectl("patch", "-n", shop.namespace, "job", "migrate", "-p", '{"spec": {"suspend": false}}')
    wait_for(lambda: read("job", "migrate")["status"].get("succeeded"))
    assert greeting() == "hello"
    expire_lease(request.deployments.get())

    deployment = run(request)

    assert deployment.state == "failed"
    assert "was interrupted" in deployment.reason
    assert read("job", "migrate")["metadata"]["uid"] == job["metadata"]["uid"]
    assert (greeting(), shop.statuses()) == ("hello", ["superseded", "failed", "deployed"])
    shop.install("--set=greeting=team")


@drill
@pytest.mark.no_rerun
def test_upgrade_that_someone_else_abandoned_is_unlocked(shop, kubectl, read, greeting):
    shop.install()
    command = [find_program("helm"), "--kubeconfig", shop.home / "kubeconfig", "-n", shop.namespace]
    command += ["upgrade", "shop", shop.archive, "--set=hook.suspend=true"]
    with subprocess.Popen(command, env={"HOME": str(shop.home)}) as process:
        try:
            wait_for(lambda: read("jobs")["items"])
        finally:
            process.kill()
    request = shop.approve(shop.submit(greeting="new"))
    assert "revision 2 is pending-upgrade" in request.dry_run["sentence"]
    resume_at = run_deployment(request.number, worker="one")
    assert resume_at
    assert shop.statuses() == ["deployed", "pending-upgrade"]

    long_ago = int((timezone.now() - timedelta(minutes=11)).timestamp())
    label = ["sh.helm.release.v1.shop.v2", f"modifiedAt={long_ago}", "--overwrite"]
    kubectl("label", "-n", shop.namespace, "secret", *label)
    wait_for(lambda: timezone.now() >= resume_at)
    deployment = run(request)

    assert deployment.state == "succeeded", deployment.reason
    assert (greeting(), shop.statuses()) == ("new", ["superseded", "failed", "deployed"])


@drill
def test_chart_from_a_chart_repository(shop, greeting):
    digest = compute_digest(shop.archive.read_bytes())
    public = shop.home / "repository"
    public.mkdir()
    shop.archive.rename(public / "shop-1.0.0.tgz")
    shop.helm("repo", "index", public)
    handler = partial(SimpleHTTPRequestHandler, directory=public)
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        uri = f"http://127.0.0.1:{server.server_port}"
        chart = shop.scenario.version("shop", kind="chart", uri=uri, digest=digest)
        deployment = shop.deploy(shop.scenario.create_release(chart, shop.scenario.version()))
        server.shutdown()
    assert (deployment.state, greeting()) == ("succeeded", "hello"), deployment.reason
