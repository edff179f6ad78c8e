"""Shared scenario for deployment tests: a payments project, a sandbox cluster and queued requests.

The policy has no approval rules. The approval workflow is tested in tests/releases.
"""

from dataclasses import dataclass
from functools import cached_property, partial

import httpx
from django.utils import timezone

from catalog.models import get_system_user
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.actions.create_cluster import create_cluster
from deployments.actions.set_target import TargetSpec, set_target
from deployments.clients.cluster import RunningDigests, Workload, WorkloadKind, WorkloadState
from deployments.clients.connection import ClusterConnection
from deployments.clients.kubernetes import connect
from deployments.models import Cluster, Deployment
from deployments.runner.dry_run import dry_run
from devkit.foreground import deploy_and_wait
from releases.actions.submit import submit
from releases.models import ChangeRequest
from tests import factories
from tests.support.project_scenario import ProjectScenario
from tests.support.wait import wait_for

NAMESPACE = "payments"
NO_APPROVALS_POLICY = {
    "schema": "gatehouse.policy/v1",
    "gates": [],
    "approvals": [],
    "separation_of_duties": {"unknown_authors": "allow"},
}


call = partial(httpx.request, verify=False)
"""Send a request to the sandbox cluster. It uses plain HTTP, and loading CA certificates is slow."""


class DeploymentScenario(ProjectScenario):
    """The payments project and its environments. Methods default to ``staging``."""

    default_policy = NO_APPROVALS_POLICY

    @classmethod
    def make(cls) -> DeploymentScenario:
        project = factories.staffed_project("payments")
        scenario = cls.for_project(project)
        scenario.policy("nobody-signs")
        return scenario

    def set_executor(self, executor: str, environment=None, **more):
        spec = TargetSpec(executor=executor, **more)
        return set_target(environment or self.staging, spec, by=self.oskar)

    def cluster(self, url: str) -> Cluster:
        existing = Cluster.objects.filter(name="sandbox").first()
        return existing or create_cluster("sandbox", server=url, by=get_system_user())

    def on_cluster(self, url: str, environment=None, namespace=NAMESPACE, **more):
        return self.set_executor(
            "kubernetes", environment, cluster=self.cluster(url), namespace=namespace, **more
        )

    def bind(self, artifact="payments-api", workload="api", environment=None, **more):
        version = factories.version(self.project, artifact, f"0.0.{self.next_number()}")
        spec = BindingSpec(**{"workload": workload, "container": "app", **more})
        return add_binding(environment or self.staging, version.artifact, spec, by=self.oskar)

    def bind_model(self, artifact="fraud-model", workload="fraud", environment=None, **more):
        version = factories.version(
            self.project, artifact, f"0.0.{self.next_number()}", kind="model"
        )
        defaults = {"workload": workload, "model_format": "sklearn", "canary_hold_seconds": 0}
        spec = BindingSpec(workload_kind="InferenceService", **{**defaults, **more})
        return add_binding(environment or self.staging, version.artifact, spec, by=self.oskar)

    def model(self, artifact="fraud-model", version="", **fields):
        label = version or f"1.0.{self.next_number()}"
        fields.setdefault("uri", f"s3://models/{artifact}/{label}/")
        return factories.version(self.project, artifact, label, kind="model", **fields)

    def version(self, artifact="payments-api", version="", **fields):
        return factories.version(
            self.project, artifact, version or f"1.0.{self.next_number()}", **fields
        )

    def request(self, *versions, environment=None, **more) -> ChangeRequest:
        """Submit a change request for these versions and assert that it needs no fix or approval."""
        change_request = self.submit(*versions, environment=environment, **more)
        assert change_request.state not in {"blocked", "awaiting_approval"}, change_request.blocking
        return change_request

    def submit(self, *versions, environment=None, release=None, **more) -> ChangeRequest:
        """Submit a change request, perform its dry run and return it in any resulting state."""
        release = release or self.create_release(*(versions or (self.version(),)))
        change_request = submit(
            release,
            environment or self.staging,
            **{"reason": "the spring release", "by": factories.person("priya"), **more},
        )
        return self.complete_dry_run(change_request.number)

    def complete_dry_run(self, number) -> ChangeRequest:
        """Perform the dry run and return the refreshed change request."""
        dry_run(number)
        change_request = ChangeRequest.objects.get(pk=number)
        is_outage = change_request.dry_run.get("result") == "no_answer"
        if change_request.state == "checking" and not is_outage:  # a live worker has claimed it
            checking = ChangeRequest.objects.filter(pk=number, state="checking")
            wait_for(lambda: not checking.exists(), seconds=120, every=0.05)
            change_request.refresh_from_db()
        return change_request


def run(change_request: ChangeRequest, worker: str = "celery@one") -> Deployment | None:
    """Advance the deployment as far as possible in this thread and return it."""
    deploy_and_wait(change_request.number, worker=worker)
    change_request.refresh_from_db()
    return change_request.deployments.first()


def get_step_states(deployment: Deployment) -> list[tuple[str, str]]:
    return [(step.verb, step.state) for step in deployment.steps.all()]


def expire_lease(deployment: Deployment) -> None:
    """Expire the deployment's lease, as if its worker had died."""
    Deployment.objects.filter(pk=deployment.pk).update(lease_until=timezone.now())


@dataclass
class SandboxApi:
    """Direct access to the sandbox cluster, bypassing Gatehouse."""

    url: str

    def fault(self, kind: str, **more) -> str:
        response = call("POST", f"{self.url}/sandbox/v1/faults", json={"kind": kind, **more})
        assert response.status_code == 201, response.text
        return response.json()["id"]

    def clear_faults(self) -> None:
        call("DELETE", f"{self.url}/sandbox/v1/faults").raise_for_status()

    def pause(self, *, paused: bool) -> None:
        call("PUT", f"{self.url}/sandbox/v1/controller", json={"paused": paused}).raise_for_status()

    def compact(self) -> None:
        """Compact the API server's history so that watches from earlier revisions expire."""
        call("POST", f"{self.url}/sandbox/v1/compact").raise_for_status()

    def namespace(self, name: str = NAMESPACE, labels: dict[str, str] | None = None) -> None:
        """Create the namespace if it is missing, and set its labels."""
        body = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}
        response = call("POST", f"{self.url}/api/v1/namespaces", json=body)
        assert response.status_code in {201, 409}, response.text
        if labels:
            call(
                "PATCH",
                f"{self.url}/api/v1/namespaces/{name}",
                json={"metadata": {"labels": labels}},
                headers={"content-type": "application/merge-patch+json"},
            ).raise_for_status()

    def delete_namespace(self, name: str) -> None:
        """Delete a namespace and wait until it is gone."""
        url = f"{self.url}/api/v1/namespaces/{name}"
        call("DELETE", url).raise_for_status()
        wait_for(lambda: call("GET", url).status_code == 404, seconds=120, every=0.05)

    def quota(self, **hard: int) -> None:
        """Set a resource quota on the project's namespace."""
        spec = {"hard": {name: str(limit) for name, limit in hard.items()}}
        body = {
            "apiVersion": "v1",
            "kind": "ResourceQuota",
            "metadata": {"name": "small"},
            "spec": spec,
        }
        path = f"/api/v1/namespaces/{NAMESPACE}/resourcequotas"
        call("POST", f"{self.url}{path}", json=body).raise_for_status()

    def spec(self, name: str = "api") -> dict:
        """Return the live spec of a Deployment."""
        path = f"/apis/apps/v1/namespaces/{NAMESPACE}/deployments/{name}"
        return call("GET", f"{self.url}{path}").raise_for_status().json()["spec"]

    def kubectl_apply(self, name: str, image: str, manager: str = "kubectl", replicas: int = 2):
        """Create or take over a Deployment by server-side apply as another field manager."""
        labels = {"app.kubernetes.io/name": name}
        body = {
            "apiVersion": "apps/v1",
            "kind": "Deployment",
            "metadata": {"name": name, "namespace": NAMESPACE},
            "spec": {
                "replicas": replicas,
                "selector": {"matchLabels": labels},
                "template": {
                    "metadata": {"labels": labels},
                    "spec": {"containers": [{"name": "app", "image": image}]},
                },
            },
        }
        response = call(
            "PATCH",
            f"{self.url}/apis/apps/v1/namespaces/{NAMESPACE}/deployments/{name}",
            params={"fieldManager": manager, "force": "true"},
            json=body,
            headers={"content-type": "application/apply-patch+yaml"},
        )
        assert response.status_code in {200, 201}, response.text

    @cached_property
    def port(self):
        return connect(ClusterConnection(server=self.url))

    def workload(self, name: str = "api") -> WorkloadState:
        return self.port.current(Workload(NAMESPACE, name))

    def service(self, name: str = "fraud") -> dict:
        """Return the live InferenceService, or an empty dict if it does not exist."""
        path = f"/apis/serving.kserve.io/v1beta1/namespaces/{NAMESPACE}/inferenceservices/{name}"
        response = call("GET", f"{self.url}{path}")
        return response.json() if response.status_code == 200 else {}

    def serves(self, name: str = "fraud") -> set[str]:
        """Return the storage URIs of the models in the service's ready, non-terminating pods."""
        workload = Workload(NAMESPACE, name, WorkloadKind.INFERENCE_SERVICE)
        pods = self.port.get_backends(workload).pods
        return {pod.storage_uri for pod in pods if pod.ready and not pod.terminating}

    def running(self, name: str = "api") -> RunningDigests:
        return self.port.running_digests(Workload(NAMESPACE, name))

    def digests(self, name: str = "api", container: str = "app") -> set[str | None]:
        """Return the digests that the workload's ready, non-terminating pods are running."""
        return {
            status.digest
            for status in self.running(name).containers
            if status.container == container and status.ready and not status.terminating
        }
