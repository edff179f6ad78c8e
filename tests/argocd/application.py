"""An Argo CD Application, and the GitOps target that watches it."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from deployments.executors.gitops.reconcilers import RECONCILERS
from deployments.models import Cluster, Deployment
from releases.models import ChangeRequest
from tests.argocd.server import NAMESPACE
from tests.deployments.executors.gitops.scenario import turn, use_repository
from tests.deployments.scenario import DeploymentScenario
from tests.support.fake_forge import FakeForge
from tests.support.fake_reconcilers import build_object, build_status
from tests.support.wait import wait_for

SECONDS = 120


@dataclass
class Application:
    """It has the name of the namespace that it deploys to."""

    scenario: DeploymentScenario
    cluster: Cluster
    forge: FakeForge
    kubectl: Callable[..., Any]
    name: str

    def create(self, source: dict[str, Any], target: dict[str, Any], **policy: Any) -> None:
        self.apply(self.name, source, **policy)
        self.watch(target)

    def apply(self, name: str, source: dict[str, Any], **policy: Any) -> None:
        """Create an Application for the repository. ``policy`` is its ``syncPolicy``."""
        manifest = build_object("argocd", self.name, self.forge.url)
        manifest["metadata"] = {"name": name, "namespace": NAMESPACE}
        manifest["spec"]["source"] |= source
        manifest["spec"]["syncPolicy"] |= policy
        self.kubectl("create", "-f", "-", stdin=json.dumps(manifest))

    def watch(self, target: dict[str, Any]) -> None:
        """Wait for the first sync, then set the target."""
        self.wait_for_phase("Succeeded")
        watch = {"cluster": self.cluster, "namespace": self.name, "reconciler": "argocd"}
        name = f"{NAMESPACE}/{self.name}"
        use_repository(self.scenario, self.forge.url, reconciler_name=name, **watch, **target)

    def read(self) -> dict[str, Any]:
        arguments = ("get", "application", "-n", NAMESPACE, self.name, "-o", "json")
        return json.loads(self.kubectl(*arguments, "--ignore-not-found").stdout or "{}")

    def wait_for_operation(self, condition: Callable[[dict[str, Any]], Any]) -> None:
        """Wait until the last operation meets the condition. It is empty while a new one starts."""
        live: dict[str, Any] = {}

        def is_met() -> Any:
            live.clear()
            live.update(self.read())
            return condition(live.get("status", {}).get("operationState", {}))

        try:
            wait_for(is_met, seconds=SECONDS, every=0.5)
        except AssertionError as error:
            raise AssertionError(json.dumps(live.get("status"), indent=1)) from error

    def wait_for_phase(self, phase: str) -> None:
        """Wait until a sync of the branch's last commit is in this phase."""
        commit = self.forge.repository.tip()

        def has_phase(operation: dict[str, Any]) -> bool:
            # Argo CD can record an abbreviated targetRevision as it was written.
            revision = operation.get("syncResult", {}).get("revision")
            return (
                operation.get("phase") == phase and bool(revision) and commit.startswith(revision)
            )

        self.wait_for_operation(has_phase)

    def read_workload(self, path: str = "template.spec.containers[0].image") -> str:
        output = f"--output=jsonpath={{.spec.{path}}}"
        return self.kubectl("get", "-n", self.name, "deployment/api", output).stdout

    def check_simulation(self, before: dict[str, Any], outcome: str) -> None:
        """Assert that Gatehouse reads the simulated status for the last commit like the real one."""
        commit = self.forge.repository.tip()
        simulated = before | {"status": build_status(before, commit, outcome)}
        expected = _summarize(simulated)
        try:
            wait_for(lambda: _summarize(self.read()) == expected, seconds=SECONDS, every=0.5)
        except AssertionError:
            live = self.read()
            assert _summarize(live) == expected, json.dumps(live, indent=1)


def _summarize(live: dict[str, Any]) -> dict[str, Any]:
    state, status = RECONCILERS["argocd"].parse(live), live["status"]
    return {
        **{name: getattr(state, name).commits for name in ("applied", "matched", "failed")},
        "condition": state.condition,
        "conditions": [item["type"] for item in status.get("conditions", [])],
        "sync": status["sync"]["status"],
        "phase": status.get("operationState", {}).get("phase"),
        "history": [entry["revision"] for entry in status["history"]],
    }


def finish(request: ChangeRequest) -> Deployment:
    wait_for(lambda: turn(request).is_finished, seconds=SECONDS, every=0.5)
    return request.deployments.get()
