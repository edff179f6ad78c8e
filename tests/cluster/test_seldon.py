"""Seldon deployments on the real control plane, with the documented role. The test is the operator.

Seldon's license does not let us include its resource definitions, so these accept any content.
"""

import json
from pathlib import Path

import pytest

from tests.deployments.executors.gitops.scenario import DRILL
from tests.deployments.executors.platforms.platforms import SeldonPlatform
from tests.deployments.executors.platforms.scenario import PlatformScenario
from tests.support.fake_seldon import build_experiment_status, build_model_status
from tests.support.wait import wait_for

pytestmark = list(DRILL)
MANUAL = Path(__file__).parents[2] / "docs" / "integrations" / "model-serving.md"
STATUSES = {
    "Model": build_model_status("ModelAvailable"),
    "Experiment": build_experiment_status(is_active=True),
}


def build_definition(kind):
    plural = f"{kind.lower()}s"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.mlops.seldon.io"},
        "spec": {
            "group": "mlops.seldon.io",
            "scope": "Namespaced",
            "names": {"kind": kind, "plural": plural},
            "versions": [{"name": "v1alpha1", "served": True, "storage": True, "schema": schema}],
        },
    }


class RealApiPlatform(SeldonPlatform):
    def __init__(self, cluster, kubectl):
        self.cluster, self.kubectl = cluster, kubectl

    def list(self, kinds):
        return json.loads(self.kubectl("get", kinds, "-o", "json").stdout)["items"]

    def settle(self):
        for live in self.list("models,experiments"):
            if "status" not in live:
                patch = json.dumps({"status": STATUSES[live["kind"]]})
                self.kubectl(
                    "patch", live["kind"], live["metadata"]["name"], "--type=merge", "-p", patch
                )


@pytest.fixture
def team(cached_scenario, real_cluster, kubectl, namespace, settings):
    def scoped(*arguments, **options):
        return kubectl(f"--namespace={namespace}", *arguments, **options)

    for kind in STATUSES:
        kubectl("apply", "-f", "-", stdin=json.dumps(build_definition(kind)))
    scoped("create", "serviceaccount", "gatehouse")
    scoped("apply", "-f", "-", stdin=MANUAL.read_text().split("```yaml")[1].split("```")[0])
    account = f"--serviceaccount={namespace}:gatehouse"
    scoped("create", "rolebinding", "gatehouse", "--role=gatehouse-seldon", account)
    wait_for(lambda: scoped("get", "models,experiments", check=False).returncode == 0)
    config = json.loads(kubectl("config", "view", "--flatten", "--minify", "-o", "json").stdout)
    config["users"][0]["user"] = {"token": scoped("create", "token", "gatehouse").stdout.strip()}
    (Path(settings.KUBERNETES_CREDENTIALS_DIR) / "kubeconfig").write_text(json.dumps(config))
    team = PlatformScenario(cached_scenario, RealApiPlatform(real_cluster, scoped))
    team.set_target(namespace=namespace)
    return team


def test_documented_role_is_enough(team):
    assert team.test_connection().sentence.endswith("Experiment fraud points to nothing.")
    assert team.platform.list("models,experiments") == []
    uris = [team.deploy(label).uri for label in "123"]
    assert {model["spec"]["storageUri"] for model in team.platform.list("models")} == set(uris[1:])
    assert team.poll() == []
    team.platform.kubectl("delete", "experiment", "fraud")
    assert [finding.kind for finding in team.poll()] == ["not_running"]
