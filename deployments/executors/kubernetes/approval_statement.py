"""The Kubernetes target's part of the approval statement, and its description."""

from collections.abc import Mapping
from typing import Any

from deployments.executors.kubernetes.target_fields import CHECKS_FIELD, SIDECARS_FIELD
from deployments.executors.kubernetes.workloads import WORKLOADS
from deployments.executors.port import Document
from deployments.models import Target, WorkloadBinding


def build_statement_target(target: Target) -> Document:
    """Return the cluster, namespace and bindings, and the sidecars and checks if they are set."""
    cluster = target.cluster
    optional = {field.name: field.of(target) for field in (SIDECARS_FIELD, CHECKS_FIELD)}
    return {
        "cluster": cluster.name if cluster else "",
        "server": cluster.server if cluster else "",
        "namespace": target.namespace,
        "bindings": [_serialize_binding(binding) for binding in target.bindings.all()],
        **{name: value for name, value in optional.items() if value},
    }


def _serialize_binding(binding: WorkloadBinding) -> Document:
    return {
        "artifact": binding.artifact.name,
        "kind": binding.workload_kind,
        "workload": binding.workload,
        "replicas": binding.replicas,
        "adopt": binding.adopt,
        **WORKLOADS[binding.workload_kind].get_statement_fields(binding),
    }


def describe_statement_target(document: Mapping[str, Any]) -> str:
    bound = "; ".join(
        f"{binding['artifact']} runs in {_format_workload(binding)}"
        for binding in document["bindings"]
    )
    location = f"namespace {document['namespace']} in cluster {document['cluster']}"
    return f"{location}, revision {document['revision']}: {bound or 'no bindings'}"


def _format_workload(binding: Mapping[str, Any]) -> str:
    container = binding.get("container")
    return f"{binding['workload']}/{container}" if container else str(binding["workload"])
