"""A service that loads the MLflow model churn, which has three versions, and the prompt greeting."""

from contextlib import closing
from dataclasses import dataclass

from django.utils import timezone

from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.clients.cluster import Workload
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.models import Watcher
from deployments.observation.namespace_watch import WatchIntervals
from deployments.runner.watcher import WatcherProcess
from models_registry.actions.set_environment_alias import set_environment_alias
from models_registry.models import Finding
from models_registry.workers.registry_sync import apply_pending_alias_updates
from releases.model_review.status_tags import write_status_tags
from tests.deployments.scenario import NAMESPACE, DeploymentScenario, call, run
from tests.models_registry.scenario import (
    RegistryScenario,
    register_trained_version,
    temporary_mlflow,
)
from tests.support.mlflow_writer import MlflowWriter
from tests.support.wait import wait_for


@dataclass
class ModelService:
    scenario: DeploymentScenario
    registry: RegistryScenario

    @classmethod
    def create(cls, scenario):
        with temporary_mlflow() as (server, writer):
            registry = RegistryScenario.make(server.url, scenario.project)
            writer.model("churn")
            for _ in range(3):
                register_trained_version(writer, "churn")
            writer.prompt("greeting", "Be brief.")
            registry.sync()
            return cls(scenario, registry.save(server))

    def model(self, number, name="churn"):
        return self.registry.version(name, number).artifact_version

    def bind(self, artifact=None, *, alias="", **fields):
        spec = BindingSpec(
            **{"workload": "api", "container": "app", "env_var": "MODEL_URI", **fields}
        )
        artifact = artifact or self.model(1).artifact
        if alias:
            set_environment_alias(self.scenario.staging, alias, by=self.scenario.oskar)
        return add_binding(self.scenario.staging, artifact, spec, by=self.scenario.oskar)

    def deploy(self, *versions, **fields):
        return self.finish(self.scenario.request(*versions, **fields))

    def finish(self, request):
        deployment = run(request)
        assert deployment, request.blocking
        assert deployment.state == "succeeded", deployment.reason
        return request

    def get_statuses(self, name="churn"):
        """Return the verification of each version that the environment lists."""
        items = get_deployed_state(self.scenario.staging.pk).items
        return {item.version: item.verification for item in items if item.artifact == name}

    def read_alias(self, name="churn"):
        apply_pending_alias_updates(self.registry.registry.pk)
        aliases = self._fetch("registered-models/get", name=name)["registered_model"].get(
            "aliases", []
        )
        return next((row["version"] for row in aliases if row["alias"] == "staging"), None)

    def read_tag(self, number):
        write_status_tags(self.registry.registry.pk)
        version = self._fetch("model-versions/get", name="churn", version=number)["model_version"]
        return next(row["value"] for row in version["tags"] if row["key"] == "gatehouse")

    def _fetch(self, path, **params):
        with closing(MlflowWriter(self.registry.registry.tracking_url)) as client:
            return client.call("GET", path, **params)


def get_risks(request, code="not_applied"):
    return [risk["message"] for risk in request.risks if risk["code"] == code]


def observe():
    """Let the watcher read the cluster once, and return the unresolved findings."""
    watcher = WatcherProcess(intervals=WatchIntervals(watch=2))
    Watcher.objects.update(lease_until=timezone.now())
    try:
        wait_for(
            lambda: (
                watcher.run_once() or all(row.last_recorded for row in watcher._watched.values())
            )
        )
    finally:
        watcher.stop_watches()
    return list(Finding.objects.unsettled())


def set_variables(api, **variables):
    """Set variables of the sandbox's Deployment as kubectl would. A mapping is a source."""
    env = [
        {"name": name, "valueFrom" if isinstance(value, dict) else "value": value}
        for name, value in variables.items()
    ]
    call(
        "PATCH",
        f"{api.url}/apis/apps/v1/namespaces/{NAMESPACE}/deployments/api",
        params={"fieldManager": "kubectl-set", "force": "true"},
        json={
            "apiVersion": "apps/v1",
            "kind": "Deployment",
            "metadata": {"name": "api"},
            "spec": {"template": {"spec": {"containers": [{"name": "app", "env": env}]}}},
        },
        headers={"content-type": "application/apply-patch+yaml"},
    ).raise_for_status()
    wait_for(lambda: api.port.rollout(Workload(NAMESPACE, "api")).done)


def get_variables(spec):
    """Return the variables in a Deployment's spec."""
    (container,) = spec["template"]["spec"]["containers"]
    return {row["name"]: row.get("value") for row in container.get("env", [])}
