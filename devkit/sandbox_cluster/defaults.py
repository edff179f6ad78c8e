"""Default values that the API server sets for omitted fields."""

from typing import Any

from devkit.sandbox_cluster.resources import (
    CRON_JOB,
    DAEMON_SET,
    DEPLOYMENT,
    NAMESPACE,
    POD,
    REPLICA_SET,
    ROLLOUT,
    STATEFUL_SET,
    Resource,
)

KubernetesObject = dict[str, Any]
TEMPLATE_GENERATION = "deprecated.daemonset.template.generation"
"""The annotation that counts a DaemonSet's template changes. Its pods carry the value as a label."""


def apply_defaults(resource: Resource, body: KubernetesObject) -> None:
    """Set an object's default values in place."""
    if resource == NAMESPACE:
        body.setdefault("spec", {}).setdefault("finalizers", ["kubernetes"])
        labels = body["metadata"].setdefault("labels", {})
        labels.setdefault("kubernetes.io/metadata.name", body["metadata"]["name"])
        body.setdefault("status", {"phase": "Active"})
    elif resource == POD:
        _fill_pod_spec(body.setdefault("spec", {}))
    elif resource == DEPLOYMENT:
        _fill_deployment(body.setdefault("spec", {}))
    elif resource in {REPLICA_SET, ROLLOUT}:
        body.setdefault("spec", {}).setdefault("replicas", 1)
        _fill_template(body["spec"])
    elif resource == STATEFUL_SET:
        _fill_stateful_set(body.setdefault("spec", {}))
    elif resource == DAEMON_SET:
        _fill_daemon_set(body)
    elif resource == CRON_JOB:
        spec = body.setdefault("spec", {})
        spec.setdefault("concurrencyPolicy", "Allow")
        spec.setdefault("suspend", False)
        _fill_template(spec.setdefault("jobTemplate", {}).setdefault("spec", {}))


def _fill_deployment(spec: KubernetesObject) -> None:
    spec.setdefault("replicas", 1)
    spec.setdefault("revisionHistoryLimit", 10)
    spec.setdefault("progressDeadlineSeconds", 600)
    strategy = spec.setdefault("strategy", {})
    if strategy.setdefault("type", "RollingUpdate") != "Recreate":
        rolling = strategy.setdefault("rollingUpdate", {})
        rolling.setdefault("maxUnavailable", "25%")
        rolling.setdefault("maxSurge", "25%")
    _fill_template(spec)


def _fill_stateful_set(spec: KubernetesObject) -> None:
    spec.setdefault("replicas", 1)
    spec.setdefault("podManagementPolicy", "OrderedReady")
    spec.setdefault("revisionHistoryLimit", 10)
    strategy = spec.setdefault("updateStrategy", {})
    if strategy.setdefault("type", "RollingUpdate") == "RollingUpdate":
        strategy.setdefault("rollingUpdate", {}).setdefault("partition", 0)
    _fill_template(spec)


def _fill_daemon_set(body: KubernetesObject) -> None:
    spec = body.setdefault("spec", {})
    spec.setdefault("revisionHistoryLimit", 10)
    strategy = spec.setdefault("updateStrategy", {})
    if strategy.setdefault("type", "RollingUpdate") == "RollingUpdate":
        rolling = strategy.setdefault("rollingUpdate", {})
        rolling.setdefault("maxUnavailable", 1)
        rolling.setdefault("maxSurge", 0)
    _fill_template(spec)
    body["metadata"].setdefault("annotations", {}).setdefault(TEMPLATE_GENERATION, "1")


def _fill_template(spec: KubernetesObject) -> None:
    template = spec.setdefault("template", {})
    template.setdefault("metadata", {}).setdefault("creationTimestamp", None)
    _fill_pod_spec(template.setdefault("spec", {}))


def _fill_pod_spec(spec: KubernetesObject) -> None:
    spec.setdefault("restartPolicy", "Always")
    spec.setdefault("terminationGracePeriodSeconds", 30)
    spec.setdefault("dnsPolicy", "ClusterFirst")
    spec.setdefault("securityContext", {})
    spec.setdefault("schedulerName", "default-scheduler")
    for kind in ("containers", "initContainers"):
        for container in spec.get(kind) or []:
            _fill_container(container)


def _fill_container(container: KubernetesObject) -> None:
    container.setdefault("terminationMessagePath", "/dev/termination-log")
    container.setdefault("terminationMessagePolicy", "File")
    container.setdefault("imagePullPolicy", _pull_policy(container.get("image")))
    container.setdefault("resources", {})
    for port in container.get("ports") or []:
        port.setdefault("protocol", "TCP")


def _pull_policy(image: Any) -> str:
    """Return ``Always`` for a ``latest`` or missing tag, and ``IfNotPresent`` otherwise."""
    if not isinstance(image, str) or "@" in image:
        return "IfNotPresent"
    _, colon, tag = image.rpartition("/")[2].partition(":")
    return "Always" if not colon or tag == "latest" else "IfNotPresent"
