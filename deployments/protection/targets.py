"""Require a second user's approval for changes to a protected environment's deployment target."""

from collections.abc import Mapping
from typing import Any, Final

from django.db.models import Model

from catalog.models import User
from catalog.protection.destinations import DestinationCheck
from catalog.protection.overlaps import Overlap
from catalog.protection.rules import (
    authorize_rule_scope_change,
    describe_rules_no_longer_applied,
    get_review_permission,
)
from deployments.executors.kubernetes.workloads import WORKLOADS
from deployments.executors.registry import get_executor
from deployments.models import ModelBinding, Target, WorkloadBinding
from deployments.protection.files import blocks_deployments
from releases.protection.rules import find_rules

_NEUTRAL_FIELDS: Final = {
    "timeout_seconds", "checks", "committer_email", "git_secret", "gitlab_url", "pull_requests",
}  # fmt: skip
"""Settings that do not change what a target can write in a destination that it already shares."""


def describe_target(target: Target | None) -> dict[str, Any]:
    """Return the target's settings for a diff."""
    if target is None:
        return {}
    values = {field.name: field.of(target) for field in get_executor(target).fields}
    return {
        "executor": target.executor,
        **{
            name: str(value) if isinstance(value, Model) else value
            for name, value in values.items()
            if value
        },
        "timeout_seconds": target.timeout_seconds,
    }


def describe_binding(binding: WorkloadBinding | ModelBinding) -> dict[str, Any]:
    """Return the binding's settings for a diff."""
    kind = WORKLOADS.get(binding.workload_kind)
    names = ["workload_kind", "workload", "replicas", "adopt", *(kind.columns if kind else ())]
    if isinstance(binding, ModelBinding):
        names = list(binding.SETTINGS)
    values = {name: getattr(binding, name) for name in names}
    settings = {name: value for name, value in values.items() if value not in ("", [], {})}
    return {"binding": {"artifact": binding.artifact_name, **settings}}


def review_target_change(
    target: Target,
    destinations: DestinationCheck,
    *,
    summary: str,
    before: Mapping[str, Any],
    after: Mapping[str, Any],
    by: User,
    extends_reach: bool = True,
) -> None:
    """Check a saved change to a target or its bindings.

    An environment that points at another environment's workloads deploys there under its own rules. So the
    other environment's protection, freezes and policy count as well.

    Raises:
        NotPermitted: the change bypasses a rule of another environment that ``by`` cannot change.
    """
    environment, is_changed = target.environment, before != after
    extends_reach = extends_reach and any(
        before.get(name) != after.get(name) for name in {*before, *after} - _NEUTRAL_FIELDS
    )

    def needs_review(overlap: Overlap) -> bool:
        """Files are compared exactly. In other destinations, any other setting may extend the overlap."""
        if overlap.environment != environment:
            return False
        return blocks_deployments(overlap) if overlap.paths else extends_reach

    escaped = [
        rule
        for neighbor in (_sharing_namespace(target) if extends_reach else [])
        if neighbor.get_bound_workloads() & target.get_bound_workloads()
        for rule in authorize_rule_scope_change(
            find_rules(neighbor.environment), find_rules(environment), by=by
        )
    ]
    destinations.review(
        summary=summary,
        before=before,
        after={**after, **describe_rules_no_longer_applied(escaped)},
        permission=get_review_permission(escaped),
        project=environment.project,
        environments=[environment] if environment.protected and is_changed else [],
        reconsider=needs_review,
        by=by,
    )


def _sharing_namespace(target: Target) -> list[Target]:
    if target.cluster_id is None:
        return []
    others = Target.objects.filter(
        cluster=target.cluster_id,
        namespace=target.namespace,
        environment__project=target.environment.project_id,
    )
    return list(others.exclude(pk=target.pk).select_related("environment__project").order_by("pk"))
