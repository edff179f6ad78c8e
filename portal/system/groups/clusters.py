"""Status of clusters, with each environment that has a connection problem."""

from collections import defaultdict
from collections.abc import Iterator
from typing import Final

from django.urls import reverse

from deployments.admission.models import Enforcement
from deployments.admission.status import OUTDATED_MESSAGE, OUTDATED_NEXT_STEP
from deployments.models import Cluster, ConnectionTestResult, Target
from deployments.observation.display import (
    get_live_states,
)
from portal.system.component import Component, ComponentGroup, ComponentStatus


def _group_targets_by_cluster() -> defaultdict[int, list[Target]]:
    targets = Target.objects.filter(
        cluster__isnull=False, environment__retired_at=None
    ).select_related("environment__project", "last_test")
    by_cluster = defaultdict(list)
    for target in targets:
        for cluster_id in filter(None, {target.cluster_id, target.reconciler_cluster_id}):
            by_cluster[cluster_id].append(target)
    return by_cluster


def _check_clusters() -> Iterator[Component]:
    by_cluster = _group_targets_by_cluster()
    observations = get_live_states(
        cluster_target.environment_id
        for cluster_targets in by_cluster.values()
        for cluster_target in cluster_targets
    )
    for cluster in Cluster.objects.all():
        failures = []
        for target in by_cluster[cluster.pk]:
            test = getattr(target, "last_test", None)
            if test is not None and test.result in {
                ConnectionTestResult.REFUSED,
                ConnectionTestResult.NO_ANSWER,
            }:
                failures.append((target, test.sentence))
            elif target.cluster_id == cluster.pk and observations[target.environment_id].has_failed:
                failures.append((target, observations[target.environment_id].why_not))
        if not failures:
            count = len(by_cluster[cluster.pk])
            message = f"Used by {count} environments." if count != 1 else "Used by 1 environment."
            yield Component(name=cluster.name, status=ComponentStatus.GOOD, message=message)
        for target, message in failures:
            environment = target.environment
            yield Component(
                name=f"{cluster.name}: {environment.project.name} {environment.name}",
                status=ComponentStatus.BAD,
                message=message,
                next_step="Fix the problem, then select Test connection in the environment's settings.",
                url=reverse(
                    "deployments:target-settings", args=[environment.project.slug, environment.name]
                ),
            )
    yield from _check_admission_policies()


def _check_admission_policies() -> Iterator[Component]:
    """Report each cluster once, because its environments share the policies."""
    rows = Enforcement.objects.outdated().select_related("cluster", "environment__project")
    for row in rows.order_by("cluster_id", "pk").distinct("cluster_id"):
        environment = row.environment
        yield Component(
            name=f"{row.cluster}: admission policies",
            status=ComponentStatus.NOTICE,
            message=OUTDATED_MESSAGE,
            next_step=OUTDATED_NEXT_STEP,
            url=reverse(
                "deployments:enforcement", args=[environment.project.slug, environment.name]
            ),
        )


GROUP: Final = ComponentGroup(
    title="Clusters",
    position=30,
    check=_check_clusters,
    empty_message="No clusters are configured.",
)
