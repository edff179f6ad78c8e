"""The Kubernetes target's part of the approval statement, and its description."""

from collections.abc import Mapping
from typing import Any

from deployments.executors.kubernetes.place import CHECKS, SIDECARS
from deployments.executors.kubernetes.workloads import WORKLOADS
from deployments.executors.port import Document
from deployments.models import Target, WorkloadBinding


def signed(target: Target) -> Document:
    """Return the cluster, namespace and bindings, and the sidecars and checks if they are set."""
    cluster = target.cluster
    optional = {field.name: field.of(target) for field in (SIDECARS, CHECKS)}
    return {
        "cluster": cluster.name if cluster else "",
        "server": cluster.server if cluster else "",
        "namespace": target.namespace,
        "bindings": [_binding(binding) for binding in target.bindings.all()],
        **{name: value for name, value in optional.items() if value},
    }


def _binding(binding: WorkloadBinding) -> Document:
    return {
        "artifact": binding.artifact.name,
        "kind": binding.workload_kind,
        "workload": binding.workload,
        "replicas": binding.replicas,
        "adopt": binding.adopt,
        **WORKLOADS[binding.workload_kind].signed(binding),
    }


def in_words(document: Mapping[str, Any]) -> str:
    """Describe the target in an approval statement."""
    bound = "; ".join(
        f"{binding['artifact']} runs in {_workload(binding)}" for binding in document["bindings"]
    )
    location = f"namespace {document['namespace']} in cluster {document['cluster']}"
    return f"{location}, revision {document['revision']}: {bound or 'no bindings'}"


def _workload(binding: Mapping[str, Any]) -> str:
    container = binding.get("container")
    return f"{binding['workload']}/{container}" if container else str(binding["workload"])
