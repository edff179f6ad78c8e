"""The API resource and pod template path of each workload kind."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from deployments.clients.cluster import WorkloadKind

Object = dict[str, Any]
_TEMPLATE: Final = ("spec", "template")


@dataclass(frozen=True)
class Place:
    """A workload kind's API version, plural name and path to its pod template."""

    api_version: str
    plural: str
    template: tuple[str, ...] = _TEMPLATE


PLACES: Final[Mapping[WorkloadKind, Place]] = {
    WorkloadKind.DEPLOYMENT: Place("apps/v1", "deployments"),
    WorkloadKind.STATEFUL_SET: Place("apps/v1", "statefulsets"),
    WorkloadKind.DAEMON_SET: Place("apps/v1", "daemonsets"),
    WorkloadKind.CRON_JOB: Place("batch/v1", "cronjobs", ("spec", "jobTemplate", *_TEMPLATE)),
    WorkloadKind.ROLLOUT: Place("argoproj.io/v1alpha1", "rollouts"),
    WorkloadKind.INFERENCE_SERVICE: Place("serving.kserve.io/v1beta1", "inferenceservices"),
}


def template_of(kind: WorkloadKind, body: Object) -> Object:
    """Return a workload's pod template, or an empty dict."""
    node = body
    for step in PLACES[kind].template:
        node = node.get(step) or {}
    return node


def make_template(kind: WorkloadKind, body: Object) -> Object:
    """Return a workload's pod template for writing, creating missing parent fields."""
    node = body
    for step in PLACES[kind].template:
        node = node.setdefault(step, {})
    return node
