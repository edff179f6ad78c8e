"""Import a namespace that Helm has installed, and verify a later ``helm upgrade``, with read-only access."""

import json
import subprocess
from datetime import timedelta

import pytest
from django.utils import timezone

from deployments.actions.submit_manual_result import submit_manual_result
from deployments.live_state.rollback import roll_back
from deployments.models import Cluster
from deployments.observation.namespace_watch import WatchIntervals
from deployments.runner.watcher import WatcherProcess
from models_registry.models import Finding
from tests import factories
from tests.cluster.conftest import KUBECONFIG
from tests.deployments.scenario import run
from tests.deployments.targets.watched import submit_import
from tests.support.programs import find_program
from tests.support.wait import wait_for

TEMPLATE = """
{{- range $index := until (int .Values.count) }}
---
apiVersion: apps/v1
kind: {{ index (list "StatefulSet" "Deployment") (min $index 1) }}
metadata: {name: app-{{ $index }}}
spec:
  selector: {matchLabels: {app: app-{{ $index }} }}
  template:
    metadata: {labels: {app: app-{{ $index }} }}
    spec:
      containers:
      - name: app
        image: registry.example.com/app-{{ $index }}{{ eq $index 1 | ternary $.Values.suffix ":1.0" }}
{{- end }}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: report}
spec:
  schedule: 0 3 29 2 *
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers: [{name: app, image: "registry.example.com/app-0:1.0"}]
"""
READABLE = "deployments,statefulsets,daemonsets,replicasets,cronjobs,pods,events"


@pytest.fixture
def helm_upgrade(namespace, tmp_path):
    chart = tmp_path / "shop"
    (chart / "templates").mkdir(parents=True)
    (chart / "Chart.yaml").write_text("{apiVersion: v2, name: shop, version: 1.0.0}")
    (chart / "templates" / "all.yaml").write_text(TEMPLATE)

    def upgrade(suffix=":1.0", count=3):
        command = [find_program("helm"), "upgrade", "--install", "shop", chart, "--wait=legacy"]
        options = [f"--kubeconfig={KUBECONFIG}", f"--namespace={namespace}"]
        subprocess.run([*command, *options, f"--set=count={count},suffix={suffix}"], check=True)

    return upgrade


@pytest.fixture
def read_only_cluster(real_cluster, kubectl, namespace, tmp_path):
    """The control plane, registered with an account that can only read the namespace."""
    scope = f"--namespace={namespace}"
    kubectl("create", "serviceaccount", "reader", scope)
    kubectl("create", "role", "reader", "--verb=get,list,watch", f"--resource={READABLE}", scope)
    kubectl(
        "create",
        "rolebinding",
        "reader",
        "--role=reader",
        f"--serviceaccount={namespace}:reader",
        scope,
    )
    config = json.loads(kubectl("config", "view", "--flatten", "--minify", "-o", "json").stdout)
    config["users"][0]["user"] = {
        "token": kubectl("create", "token", "reader", scope).stdout.strip()
    }
    (tmp_path / "reader").write_text(json.dumps(config))
    return Cluster.objects.create(name="read-only", credentials="reader")


def find_findings():
    """Run a watcher until it has recorded the namespace with all grace periods over."""
    watcher = WatcherProcess(intervals=WatchIntervals(watch=1, initial_retry=0.1, max_retry=0.2))

    def is_recorded():
        watcher.run_once()
        return [each for each in watcher._watched.values() if each.last_recorded]

    try:
        (watched,) = wait_for(is_recorded)
        assert watched.last_recorded.observation, watched.last_recorded.error
        long_ago = timezone.now() - timedelta(minutes=5)
        watched.pending.since = dict.fromkeys(watched.pending.since, long_ago)
        watched.last_recorded = None
        wait_for(is_recorded)
    finally:
        watcher.stop_watches()
    return sorted(Finding.objects.unsettled().values_list("kind", "place"))


@pytest.mark.smoke
def test_import_then_upgrade_and_roll_back(
    cached_scenario, read_only_cluster, namespace, kubectl, helm_upgrade
):
    scenario, priya = cached_scenario, factories.person("priya")

    def list_objects():
        path = "jsonpath={range .items[*]}{.metadata.uid} {.metadata.generation} {end}"
        return kubectl("get", "deploy,sts,cronjob,pods", "-n", namespace, "-o", path).stdout

    def deploy(request, suffix):
        deployment = run(request)
        helm_upgrade(suffix)
        submit_manual_result(deployment.pk, result="succeeded", by=priya)
        deployment = run(request)
        assert deployment.state == "succeeded", deployment.reason

    helm_upgrade()
    target = scenario.set_executor("manual", cluster=read_only_cluster, namespace=namespace)
    assert len(find_findings()) == 3
    before = list_objects()
    request = submit_import(scenario, target)
    assert run(request).state == "succeeded", request.blocking
    assert target.bindings.count() == 4
    assert find_findings() == []
    assert list_objects() == before

    version = scenario.version("app-1", "2.0")
    deploy(scenario.request(version), f"@{version.digest}")
    assert find_findings() == []
    deploy(roll_back(scenario.staging, reason="it fails", by=priya), ":1.0")
    assert find_findings() == []
