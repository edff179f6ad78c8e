"""Match an alert to an environment by its labels."""

from collections.abc import Mapping
from typing import Final

from django.db.models import QuerySet

from catalog.models import Environment
from deployments.models import Target
from integrations.alerts.models import SignalSource

PROJECT_LABEL: Final = "gatehouse_project"
ENVIRONMENT_LABEL: Final = "gatehouse_environment"
NAMESPACE_LABELS: Final = ("namespace", "kube_namespace", "exported_namespace")
"""The namespace label as named by Prometheus, Datadog and scraped exporters."""
CLUSTER_LABELS: Final = ("cluster", "kube_cluster_name")


def match_environment(source: SignalSource, labels: Mapping[str, str]) -> Environment | None:
    """Return the environment named by the Gatehouse labels, or else by the target's namespace.

    A source that is limited to one project matches only that project's environments.
    """
    environments = Environment.objects.in_use().select_related("project")
    if source.project_id is not None:
        environments = environments.filter(project=source.project_id)
    if name := labels.get(ENVIRONMENT_LABEL):
        slug = labels.get(PROJECT_LABEL)
        matching = environments.filter(
            name__now_or_formerly=name, **({"project__slug": slug} if slug else {})
        )
        return _get_single(matching)
    namespace = next(
        (labels[namespace] for namespace in NAMESPACE_LABELS if labels.get(namespace)), ""
    )
    if not namespace:
        return None
    targets = Target.objects.filter(namespace=namespace)
    if cluster := next((labels[cluster] for cluster in CLUSTER_LABELS if labels.get(cluster)), ""):
        in_cluster = targets.filter(cluster__name=cluster)
        targets = in_cluster if in_cluster.exists() else targets
    return _get_single(environments.filter(target__in=targets))


def _get_single(environments: QuerySet[Environment]) -> Environment | None:
    """Return the only environment, or None if there are none or several."""
    matches = list(environments[:2])
    return matches[0] if len(matches) == 1 else None
