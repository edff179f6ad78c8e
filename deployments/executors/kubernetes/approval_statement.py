"""The Kubernetes target's part of the approval statement, and its description."""

from collections.abc import Mapping
from typing import Any

from django.db.models import QuerySet

from common.db.compiled_query import compiled_query
from deployments.executors.kubernetes.workloads import WORKLOADS
from deployments.executors.port import Document
from deployments.executors.watching import watch_statement
from deployments.models import Target, WorkloadBinding


def build_statement_target(target: Target) -> Document:
    """Return the watch settings and the bindings."""
    bindings = [_serialize_binding(binding) for binding in _load_bindings(target.pk)]
    return {**watch_statement(target), "bindings": bindings}


@compiled_query("artifact")
def _load_bindings(target_id: int) -> QuerySet[WorkloadBinding]:
    return WorkloadBinding.objects.filter(target=target_id)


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
