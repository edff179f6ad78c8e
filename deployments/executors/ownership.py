"""Recognize workloads that Helm, Argo CD or Flux manages, and that a direct apply would conflict with.

Sources: argo-cd.readthedocs.io/en/stable/user-guide/resource_tracking/, the owner labels of
fluxcd/kustomize-controller and fluxcd/helm-controller, and Helm's release annotations.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Final

from django.utils.text import Truncator

# Flux and Argo CD come first, because their workloads can carry Helm's marks too.
_MARKS: Final = (
    ("kustomize.toolkit.fluxcd.io/name", "Flux", "Kustomization", "gitops"),
    ("helm.toolkit.fluxcd.io/name", "Flux", "HelmRelease", "gitops"),
    ("argocd.argoproj.io/tracking-id", "Argo CD", "application", "gitops"),
    ("argocd.argoproj.io/instance", "Argo CD", "application", "gitops"),
    ("meta.helm.sh/release-name", "Helm", "release", "helm"),
)
_EXECUTOR_TITLES: Final = {"gitops": "GitOps", "helm": "Helm"}
_MAX_WARNINGS: Final = 3
_ARGO_CD_MANAGER: Final = "argocd-controller"


@dataclass(frozen=True)
class Owner:
    """A tool that manages a workload, and the kind of executor that works with it."""

    tool: str
    name: str
    executor: str
    object_name: str = ""
    """The name alone, without its kind."""

    def __str__(self) -> str:
        return f"{self.tool} ({self.name})" if self.name else self.tool

    @property
    def executor_title(self) -> str:
        return _EXECUTOR_TITLES[self.executor]


def find_owner(metadata: Mapping[str, Any]) -> Owner | None:
    """Return the tool that manages the object with this metadata, if any."""
    marks = {**(metadata.get("labels") or {}), **(metadata.get("annotations") or {})}
    for key, tool, noun, executor in _MARKS:
        if name := marks.get(key, "").partition(":")[0]:
            return Owner(tool, f"{noun} {name}", executor, name)
    # Argo CD 2 tracks by a label that most charts set too, so only its field manager proves it.
    managers = {entry.get("manager") for entry in metadata.get("managedFields") or []}
    return Owner("Argo CD", "", "gitops") if _ARGO_CD_MANAGER in managers else None


def warn_about_owners(workloads: Iterable[Mapping[str, Any]], executor: str) -> list[str]:
    """Return a warning for each tool that needs another executor."""
    names: dict[Owner, list[str]] = {}
    for workload in workloads:
        if (owner := find_owner(workload["metadata"])) and owner.executor != executor:
            names.setdefault(owner, []).append(workload["metadata"]["name"])
    return [
        f"{owner} manages {Truncator(', '.join(owned)).chars(100)}, and will undo or "
        f"conflict with a direct change. Use the {owner.executor_title} executor for this environment."
        for owner, owned in list(names.items())[:_MAX_WARNINGS]
    ]


def append_warnings(message: str, warnings: Iterable[str]) -> str:
    return " Warning: ".join([message, *warnings])
