"""The API resource and pod template path of each workload kind."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from deployments.clients.cluster import WorkloadKind

KubernetesObject = dict[str, Any]
_TEMPLATE: Final = ("spec", "template")


@dataclass(frozen=True)
class ApiResource:
    """A workload kind's API version, plural name and path to its pod template."""

    api_version: str
    plural: str
    template: tuple[str, ...] = _TEMPLATE


API_RESOURCES: Final[Mapping[WorkloadKind, ApiResource]] = {
    WorkloadKind.DEPLOYMENT: ApiResource("apps/v1", "deployments"),
    WorkloadKind.STATEFUL_SET: ApiResource("apps/v1", "statefulsets"),
    WorkloadKind.DAEMON_SET: ApiResource("apps/v1", "daemonsets"),
    WorkloadKind.CRON_JOB: ApiResource("batch/v1", "cronjobs", ("spec", "jobTemplate", *_TEMPLATE)),
    WorkloadKind.ROLLOUT: ApiResource("argoproj.io/v1alpha1", "rollouts"),
    WorkloadKind.INFERENCE_SERVICE: ApiResource("serving.kserve.io/v1beta1", "inferenceservices"),
}


def get_pod_template(kind: WorkloadKind, body: KubernetesObject) -> KubernetesObject:
    """Return a workload's pod template, or an empty dict."""
    node = body
    for step in API_RESOURCES[kind].template:
        node = node.get(step) or {}
    return node


def ensure_pod_template(kind: WorkloadKind, body: KubernetesObject) -> KubernetesObject:
    """Return a workload's pod template for writing, creating missing parent fields."""
    node = body
    for step in API_RESOURCES[kind].template:
        node = node.setdefault(step, {})
    return node
