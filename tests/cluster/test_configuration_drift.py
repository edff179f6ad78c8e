"""Changes made with kubectl open findings with a diff, and normal operations open none."""

import json
from pathlib import Path

import pytest
import yaml

from audit.models import Event
from catalog.errors import InvalidState
from deployments.actions.accept_finding import accept_finding
from deployments.findings.configuration.display import get_diff
from deployments.findings.remediation import adopt_live_state, revert_drift
from deployments.models import ConfigurationBaseline, FindingDiff
from models_registry.models import Finding
from tests import factories
from tests.assurance.change_report.report import read_rows
from tests.cluster.drift_scenario import WatchedNamespace, pod_template, workload
from tests.deployments.executors.kubernetes.test_rbac import granted
from tests.support.api_clients import create_api_client

DRIFT = "configuration_drift"
PAGE = "/projects/payments/environments/staging/"
SETTINGS = {
    "apiVersion": "v1",
    "kind": "ConfigMap",
    "metadata": {"name": "settings"},
    "data": {"app.ini": "region=north\nlimit=ten\n"},
}


@pytest.fixture
def watched(cached_scenario, real_cluster, namespace, kubectl):
    watched = WatchedNamespace(cached_scenario, real_cluster, namespace, kubectl)
    template = pod_template(
        env=[{"name": "LOG_LEVEL", "value": "quietly"}],
        envFrom=[{"configMapRef": {"name": "settings"}}],
    )
    watched.create(SETTINGS, workload(template=template))
    cached_scenario.bind(adopt=True)
    watched.deploy()
    yield watched
    watched.watcher.stop_watches()


def rows(finding, user="priya"):
    diff = get_diff(finding, factories.person(user))
    return {row.name: (row.old, row.new, row.manager) for row in diff.rows}


def patch_config_map(watched, text):
    watched.kubectl("patch", "configmap/settings", "-p", json.dumps({"data": {"app.ini": text}}))


def test_changes_open_findings_without_disclosing_values(watched, client):
    assert watched.observe() == []
    watched.kubectl("rollout", "restart", "deployment/api")
    watched.kubectl("scale", "deployment/api", "--replicas=2")
    watched.kubectl("create", "configmap", "unrelated", "--from-literal=a=b")
    patch_config_map(watched, "region=north\nlimit=unlimited\n")
    config_map = watched.finding(kind=DRIFT)
    assert rows(config_map) == {"data.app.ini": ("limit=ten", "limit=unlimited", "kubectl-patch")}

    watched.kubectl("set", "env", "deployment/api", "LOG_LEVEL=loudly", "DB_PASSWORD=hunter2")
    variables = watched.finding(place="Deployment api")
    assert Finding.objects.filter(kind=DRIFT).count() == 2
    assert variables.sentence.startswith("kubectl-set changed the configuration of Deployment api")
    assert rows(variables) == {
        "containers[app].env[DB_PASSWORD].value": (None, "(hidden)", "kubectl-set"),
        "containers[app].env[LOG_LEVEL].value": ("quietly", "loudly", "kubectl-set"),
    }
    for user, may_see in (("priya", True), ("vera", False)):
        client.force_login(factories.person(user))
        page = client.get(f"/findings/{variables.pk}/").text
        api = create_api_client(factories.person(user)).get(
            f"/api/v1/findings/{variables.pk}/diff/"
        )
        for text in (page, api.text):
            assert "LOG_LEVEL" in text
            assert ("loudly" in text) is may_see
        assert "Revert drift" not in page
        assert "Adopt live state" not in page
    for model in (Event, Finding, FindingDiff, ConfigurationBaseline):
        stored = str(list(model.objects.values()))
        assert not [
            word for word in ("hunter2", "loudly", "quietly", "=unlimited") if word in stored
        ]
    for remedy in (revert_drift, adopt_live_state):
        with pytest.raises(InvalidState):
            remedy(variables, reason="Undo it.", by=factories.person("priya"))

    accept_finding(variables, reason="Debugging.", by=factories.person("priya"))
    container = {
        "name": "app",
        "command": ["sh"],
        "securityContext": {"allowPrivilegeEscalation": True},
    }
    pod = {"containers": [container], "securityContext": {"runAsUser": 0}}
    watched.kubectl(
        "patch", "deployment/api", "-p", json.dumps({"spec": {"template": {"spec": pod}}})
    )
    changed = rows(watched.finding(place="Deployment api"))
    assert changed["containers[app].command"] == (None, '["sh"]', "kubectl-patch")
    assert changed["containers[app].securityContext.allowPrivilegeEscalation"] == (
        None,
        "true",
        "kubectl-patch",
    )
    assert changed["securityContext.runAsUser"] == (None, "0", "kubectl-patch")
    assert changed["containers[app].env[LOG_LEVEL].value"][2] == "kubectl-set"

    patch_config_map(watched, SETTINGS["data"]["app.ini"])
    watched.watch_until(Finding.objects.filter(pk=config_map.pk, state="settled").exists)


def test_deployment_does_not_absorb_drift(watched):
    watched.observe()
    watched.kubectl("set", "env", "deployment/api", "LOG_LEVEL-")
    removal = watched.finding(kind=DRIFT)
    watched.watcher.stop_watches()
    watched.deploy()
    patch_config_map(watched, "changed before the watcher returned")
    drift = [finding for finding in watched.observe() if finding.kind == DRIFT]
    assert [finding.place for finding in drift] == ["Deployment api", "ConfigMap settings"]
    assert drift[0] == removal
    watched.kubectl("set", "env", "deployment/api", "LOG_LEVEL=quietly")
    watched.watch_until(Finding.objects.filter(pk=removal.pk, state="settled").exists)


def test_debug_container_and_short_lived_job_are_reported(watched):
    watched.observe()
    (pod,) = [
        pod["metadata"]["name"]
        for pod in watched.get("pods")["items"]
        if "deletionTimestamp" not in pod["metadata"]
    ]
    watched.kubectl("debug", pod, "--image=busybox:1", "--container=shell", "--profile=general")
    debug = watched.finding(kind="debug_container")
    assert debug.sentence == f"kubectl added a debug container with busybox:1 to Pod {pod}."
    assert rows(debug)["ephemeralContainers[shell].image"] == (None, "busybox:1", "kubectl")

    # The watcher's loop does not run while the Job exists.
    watched.kubectl("create", "job", "cleanup", "--image=busybox:1")
    watched.kubectl("wait", "job/cleanup", "--for=jsonpath={.status.ready}=1")
    watched.kubectl("delete", "job/cleanup", "--cascade=foreground")
    job = watched.watch_until(Finding.objects.filter(kind="unapproved_job").first)
    assert (job.state, job.place) == ("settled", "Job cleanup")
    assert "busybox:1" in job.sentence
    assert job.sentence.endswith("without approval.")
    outside = {row.finding: row.result for row in read_rows() if row.kind == "outside"}
    assert outside.items() >= {(debug.pk, "open"), (job.pk, "resolved")}

    watched.kubectl("delete", "pod", pod)
    watched.watch_until(Finding.objects.filter(pk=debug.pk, state="settled").exists)


def test_role_without_config_maps_names_the_unavailable_check(watched, settings, client):
    def grant(*, without=""):
        rules = [
            {"apiGroups": [group], "resources": [resource], "verbs": [verb]}
            for group, resource, verb in granted()
            if resource != without
        ]
        role = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role", "rules": rules}
        watched.kubectl(
            "apply", "-f", "-", stdin=json.dumps({**role, "metadata": {"name": "gate"}})
        )

    grant(without="configmaps")
    account = f"--serviceaccount={watched.namespace}:default"
    watched.kubectl("create", "rolebinding", "gate", "--role=gate", account)
    path = Path(settings.KUBERNETES_CREDENTIALS_DIR) / "kubeconfig"
    kubeconfig = yaml.safe_load(path.read_text())
    kubeconfig["users"][0]["user"] = {
        "token": watched.kubectl("create", "token", "default").strip()
    }
    path.write_text(yaml.safe_dump(kubeconfig))
    client.force_login(watched.scenario.oskar)

    assert watched.observe() == []
    assert "Changes to ConfigMaps are not detected" in client.get(PAGE).text
    watched.kubectl("set", "env", "deployment/api", "LOG_LEVEL=loudly")
    watched.finding(kind=DRIFT)

    grant()
    watched.observe(lambda observation: not observation.denied_kinds)
    page = client.get(PAGE).text
    assert "Changes to ConfigMaps are not detected" not in page
    assert "Earlier configuration changes were not detected" in page
    patch_config_map(watched, "changed")
    finding = watched.finding(place="ConfigMap settings")

    grant(without="configmaps")
    assert finding in watched.observe(lambda observation: observation.denied_kinds)
