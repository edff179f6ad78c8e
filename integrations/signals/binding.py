"""What a signal is about: found by its labels."""

from collections.abc import Mapping
from typing import Final

from django.db.models import QuerySet

from catalog.models import Environment
from deployments.models import Target
from integrations.signals.models import SignalSource

PROJECT: Final = "gatehouse_project"
ENVIRONMENT: Final = "gatehouse_environment"
NAMESPACES: Final = ("namespace", "kube_namespace", "exported_namespace")
"""What Prometheus, Datadog and scraped exporters call it."""
CLUSTERS: Final = ("cluster", "kube_cluster_name")


def environment_of(source: SignalSource, labels: Mapping[str, str]) -> Environment | None:
    """Return the environment that the labels name: by our own, or by the namespace that is its target.

    A source of one project only speaks of that.
    """
    environments = Environment.objects.in_use().select_related("project")
    if source.project_id is not None:
        environments = environments.filter(project=source.project_id)
    if name := labels.get(ENVIRONMENT):
        slug = labels.get(PROJECT)
        named = environments.filter(
            name__now_or_formerly=name, **({"project__slug": slug} if slug else {})
        )
        return _only(named)
    namespace = next((labels[each] for each in NAMESPACES if labels.get(each)), "")
    if not namespace:
        return None
    targets = Target.objects.filter(namespace=namespace)
    if cluster := next((labels[each] for each in CLUSTERS if labels.get(each)), ""):
        here = targets.filter(cluster__name=cluster)
        targets = here if here.exists() else targets
    return _only(environments.filter(target__in=targets))


def _only(environments: "QuerySet[Environment]") -> Environment | None:
    """Return the one; two would be a guess."""
    found = list(environments[:2])
    return found[0] if len(found) == 1 else None
