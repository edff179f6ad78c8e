"""Install the Helm chart on the real API server, whose simulated node runs no containers."""

import shutil
from urllib.parse import urlsplit

import pytest
from kubernetes import client
from kubernetes.config import incluster_config

from deployments.clients.client_factory import open_client
from deployments.clients.connection import ClusterConnection
from deployments.clients.kubernetes import KubernetesCluster
from devkit.control_plane.node import NODE_NAME
from tests.contract.support import eventually
from tests.support.chart import CHART, requires_helm, run_helm

pytestmark = requires_helm

MERGE = "application/merge-patch+json"
CLAIMS = ("signer", "backups")
RESTRICTED = {f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ("enforce", "warn")}
EVERYTHING = {
    "web": {"autoscaling": {"enabled": True}},
    "workers": {"default": {"autoscaling": {"enabled": True, "maxReplicas": 3}}},
    "pods": {"tolerations": [{"operator": "Exists"}], "labels": {"team": "platform"}},
    "image": {"pullSecrets": ["registry"]},
    "mounts": {
        "EXTRA_CA_FILE": {"configMap": "corporate", "key": "ca.crt"},
        "GATE_SECRETS_DIR": {"secret": "gates"},
    },
    "networkPolicy": {
        "webFrom": [{"podSelector": {}}],
        "dataEgress": [{"to": [{"ipBlock": {"cidr": "10.20.0.0/24"}}]}],
    },
    "backup": {"enabled": True, "existingClaim": "backups"},
}


@pytest.fixture
def restricted(contract, namespace):
    """A namespace that enforces restricted Pod Security, with volumes for the claims."""
    nodes = contract.kind("Node").get().items if contract.is_real else []
    if [node.metadata.name for node in nodes] != [NODE_NAME]:
        pytest.skip("Needs devkit.control_plane")
    labels = {"metadata": {"labels": RESTRICTED}}
    contract.kind("Namespace").patch(name=namespace, body=labels, content_type=MERGE)
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    volumes = contract.kind("PersistentVolume")
    for name in CLAIMS:
        volume = {
            "capacity": {"storage": "1Gi"},
            "accessModes": ["ReadWriteOnce"],
            "csi": {"driver": "simulated.example.com", "volumeHandle": name},
        }
        volumes.create(body={"metadata": {"name": f"{namespace}-{name}"}, "spec": volume})
    contract.kind("PersistentVolumeClaim").create(
        body={"metadata": {"name": "backups"}, "spec": claim}, namespace=namespace
    )
    yield namespace
    for name in CLAIMS:
        volumes.delete(name=f"{namespace}-{name}")


def deploy(namespace, values):
    """Install or upgrade. Helm waits until the migration's pod has been admitted and has ended."""
    arguments = ("upgrade", "--install", "gatehouse", str(CHART), f"--namespace={namespace}")
    result = run_helm(*arguments, "--timeout=60s", values=values)
    assert result.returncode == 0, result.stderr
    assert "PodSecurity" not in result.stderr


def get_ready_replicas(contract, namespace):
    deployments = contract.deployments.get(namespace=namespace).items
    return {item.metadata.name: item.status.readyReplicas for item in deployments}


def test_chart_installs_upgrades_and_restores_under_restricted_pod_security(contract, restricted):
    deploy(restricted, {})
    expected = {
        "gatehouse-web": 2,
        "gatehouse-worker-default": 1,
        "gatehouse-worker-deployments": 1,
        "gatehouse-background": 1,
        "gatehouse-sequencer": 1,
        "gatehouse-signer": 1,
    }
    eventually(lambda: get_ready_replicas(contract, restricted) == expected, seconds=60)
    budgets = contract.kind("PodDisruptionBudget", "policy/v1")
    eventually(
        lambda: budgets.get(name="gatehouse-web", namespace=restricted).status.expectedPods == 2
    )

    deploy(restricted, EVERYTHING)
    autoscalers = contract.kind("HorizontalPodAutoscaler", "autoscaling/v2")
    assert len(autoscalers.get(namespace=restricted).items) == 2
    assert contract.kind("CronJob", "batch/v1").get(name="gatehouse-backup", namespace=restricted)

    deploy(restricted, EVERYTHING | {"restore": {"file": "gatehouse.tar"}})
    jobs = contract.kind("Job", "batch/v1")
    eventually(lambda: any(job.status.succeeded for job in jobs.get(namespace=restricted).items))
    assert get_ready_replicas(contract, restricted) == {}
    assert contract.kind("PersistentVolumeClaim").get(name="gatehouse-signer", namespace=restricted)


def test_workers_can_use_their_service_account(contract, restricted, tmp_path, monkeypatch):
    deploy(restricted, {"serviceAccount": {"mountToken": True}})
    core = client.CoreV1Api(contract.api)

    def get_pods(component):
        selector = f"app.kubernetes.io/component={component}"
        return core.list_namespaced_pod(restricted, label_selector=selector).items

    def get_mounts(component):
        pod = eventually(lambda: get_pods(component), seconds=60)[0]
        assert pod.spec.service_account_name == "gatehouse"
        return [mount.mount_path for mount in pod.spec.containers[0].volume_mounts]

    directory = incluster_config.SERVICE_TOKEN_FILENAME.removesuffix("/token")
    assert directory in get_mounts("worker-deployments")
    assert directory in get_mounts("background")
    assert directory not in get_mounts("web")

    # Provide the files and variables as a kubelet would.
    request = {"spec": {"audiences": []}}
    token = core.create_namespaced_service_account_token("gatehouse", restricted, request)
    (tmp_path / "token").write_text(token.status.token)
    shutil.copy(contract.api.configuration.ssl_ca_cert, tmp_path / "ca.crt")
    monkeypatch.setattr(incluster_config, "SERVICE_TOKEN_FILENAME", str(tmp_path / "token"))
    monkeypatch.setattr(incluster_config, "SERVICE_CERT_FILENAME", str(tmp_path / "ca.crt"))
    server = urlsplit(contract.api.configuration.host)
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", server.hostname)
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(server.port))

    with open_client(ClusterConnection.from_credentials("", None)) as api:
        cluster = KubernetesCluster(api)
        assert cluster.check(restricted).may_apply is False
        rbac, metadata = "rbac.authorization.k8s.io", {"name": "gatehouse"}
        rule = {"apiGroups": ["apps"], "resources": ["deployments"], "verbs": ["patch"]}
        binding = {
            "roleRef": {"apiGroup": rbac, "kind": "Role", **metadata},
            "subjects": [{"kind": "ServiceAccount", "namespace": restricted, **metadata}],
        }
        for kind, body in (("Role", {"rules": [rule]}), ("RoleBinding", binding)):
            contract.kind(kind, f"{rbac}/v1").create(
                body={"metadata": metadata, **body}, namespace=restricted
            )
        eventually(lambda: cluster.check(restricted).may_apply)
