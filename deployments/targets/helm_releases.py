"""The Helm releases that own the workloads of a Kubernetes target, and that a Helm target could adopt."""

import copy
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any, Final, TypedDict

from deployments.clients.cluster import ClusterError
from deployments.executors.helm.fields import RELEASE_FIELD
from deployments.executors.helm.release import HelmRelease
from deployments.executors.live_workloads import LiveWorkload
from deployments.executors.ownership import find_owner
from deployments.executors.port import PermanentError
from deployments.models import Target
from deployments.rendering import RenderError
from deployments.rendering.chart_values import merge_values
from deployments.rendering.comparison import printable
from deployments.targets.model_offers import find_model_offers

MAX_RELEASES: Final = 10


class InstalledRelease(TypedDict):
    """``chart`` and ``model_references`` are empty if the account may not read Helm's Secrets."""

    name: str
    chart: str
    model_references: list[dict[str, Any]]


def find_helm_releases(target: Target, workloads: Iterable[LiveWorkload]) -> list[InstalledRelease]:
    """Return the releases by name. Of their values, only the references to models are kept."""
    owners = (find_owner(live.body["metadata"]) for live in workloads)
    names = {owner.object_name for owner in owners if owner and owner.executor == "helm"}
    return list(_read_releases(target, sorted(names)[:MAX_RELEASES]))


def get_helm_releases(target: Target) -> list[InstalledRelease]:
    """Return what the last connection test found."""
    test = getattr(target, "last_test", None)
    return list((test.inventory or {}).get("helm_releases", ())) if test else []


def _read_releases(target: Target, names: Iterable[str]) -> Iterator[InstalledRelease]:
    for name in names:
        candidate = copy.copy(target)
        candidate.options = {RELEASE_FIELD.name: name}
        if RELEASE_FIELD.complaints(candidate):
            continue
        try:
            release = HelmRelease(candidate)
        except PermanentError:  # the namespace or the release is shared
            continue
        installed = InstalledRelease(name=name, chart="", model_references=[])
        with suppress(ClusterError, PermanentError, RenderError):  # the import reports the cause
            if current := release.read_history().current:
                metadata = (current.record.get("chart") or {}).get("metadata") or {}
                values = merge_values(current.default_values, current.values)
                installed["chart"] = printable(
                    f"{metadata.get('name')} {metadata.get('version')}", 100
                )
                installed["model_references"] = find_model_offers(target, {}, values)
        yield installed
