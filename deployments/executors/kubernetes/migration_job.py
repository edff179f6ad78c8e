"""Build a migration Job from a workload's pod template."""

from collections.abc import Mapping
from typing import Any, Final

from deployments.clients import manifests
from deployments.clients.api_resources import get_pod_template
from deployments.clients.api_server import KubernetesObject
from deployments.clients.cluster import FIELD_MANAGER, LABEL_MANAGED_BY
from deployments.clients.container_settings import set_variable
from deployments.clients.object_client import ObjectClient
from deployments.executors.kubernetes.images import ContainerWorkloadDeployer
from deployments.executors.kubernetes.workload_deployer import Annotations
from deployments.executors.port import PermanentError

KEEP_FINISHED_SECONDS: Final = 24 * 3600
_SERVER_FIELDS: Final = frozenset(
    {"args", "lifecycle", "livenessProbe", "ports", "readinessProbe", "startupProbe"}
    | {"resizePolicy", "restartPolicy"}
)
"""Container fields that suit only the workload's own command."""


def build_job(
    client: ObjectClient,
    placement: ContainerWorkloadDeployer,
    migration: Mapping[str, Any],
    *,
    name: str,
    annotations: Annotations,
    seconds: int,
) -> KubernetesObject:
    """Return a Job that runs the command once, with the approved image and the workload's configuration.

    The pod does not get the workload's labels, because Services would send it traffic.

    Raises:
        PermanentError: the workload has no such container.
    """
    pod = _read_pod_spec(client, placement, migration["container"])
    regular, init = pod.get("containers") or [], pod.get("initContainers") or []
    names = [container["name"] for container in [*init, *regular]]
    if migration["container"] not in names:
        raise PermanentError(
            f"The migration Job cannot be created, because the pod template of "
            f"{placement.workload} has no container {migration['container']}."
        )
    position = names.index(migration["container"])
    source = [*init, *regular][position]
    main = {key: value for key, value in source.items() if key not in _SERVER_FIELDS}
    pod |= {
        "restartPolicy": "Never",
        "initContainers": init[:position],
        "containers": [main | {"command": migration["command"]}],
    }
    # A StatefulSet's volume claims belong to its own pods.
    volumes = {volume["name"] for volume in pod.get("volumes") or []}
    for container in [*pod["initContainers"], *pod["containers"]]:
        container["image"] = placement.images.get(container["name"], container.get("image"))
        for binding, value in placement.variables:
            if binding.container == container["name"]:
                set_variable(container, binding.env_var, value)
        if security := placement.security.get(container["name"]):
            container["securityContext"] = (container.get("securityContext") or {}) | security
        mounts = container.get("volumeMounts") or []
        container["volumeMounts"] = [mount for mount in mounts if mount["name"] in volumes]
    return {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {
            "name": name,
            "labels": {LABEL_MANAGED_BY: FIELD_MANAGER},
            "annotations": annotations,
        },
        "spec": {
            "backoffLimit": 0,
            "activeDeadlineSeconds": max(seconds, 1),
            "ttlSecondsAfterFinished": KEEP_FINISHED_SECONDS,
            "template": {"metadata": {"labels": migration.get("labels", {})}, "spec": pod},
        },
    }


def _read_pod_spec(
    client: ObjectClient, placement: ContainerWorkloadDeployer, container: str
) -> KubernetesObject:
    workload = placement.workload
    live = client.get(manifests.get_workload_path(workload), about=str(workload))
    if live is None:  # the deployment creates the workload
        return {"containers": [{"name": container}]}
    return dict(get_pod_template(workload.kind, live).get("spec") or {})
