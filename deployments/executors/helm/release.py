"""A target's Helm release: its cluster, its history and its objects."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import cached_property
from typing import Final

from catalog.models import ArtifactKind, ArtifactVersion
from common.oci.errors import RegistryError, RegistryUnavailable
from deployments.clients.object_client import ObjectClient
from deployments.errors import InvalidTarget
from deployments.executors.helm.discovery import Capabilities, read_capabilities
from deployments.executors.helm.fields import RELEASE_FIELD, check_isolation
from deployments.executors.helm.history import History, read_history
from deployments.executors.helm.scope import Scope
from deployments.executors.kubernetes.clusters import get_cluster_client
from deployments.executors.port import PermanentError, TransientError
from deployments.models import Target
from deployments.rendering import Manifest

UPGRADE_HOOKS: Final = {"pre-upgrade", "post-upgrade"}
_HOOK_ANNOTATION: Final = "helm.sh/hook"


class HelmRelease:
    """Access to the release that a target names. Methods raise the cluster client's errors."""

    def __init__(self, target: Target) -> None:
        """Raise PermanentError if the namespace has become shared."""
        try:
            check_isolation(target)
        except InvalidTarget as error:
            raise PermanentError(str(error)) from error
        self.target, self.namespace = target, target.namespace
        self.name: str = RELEASE_FIELD.of(target)
        self.owner = {
            "meta.helm.sh/release-name": self.name,
            "meta.helm.sh/release-namespace": self.namespace,
        }
        self.cluster = get_cluster_client(target)
        self.client = ObjectClient.from_cluster(self.cluster)

    def __str__(self) -> str:
        return f"Helm release {self.namespace}/{self.name}"

    @cached_property
    def scope(self) -> Scope:
        return Scope.load(self.client, self.namespace)

    @cached_property
    def capabilities(self) -> Capabilities:
        return read_capabilities(self.client)

    def read_history(self) -> History:
        return read_history(self.client, self.namespace, self.name)


def filter_by_kind(versions: Sequence[ArtifactVersion], kind: str) -> list[ArtifactVersion]:
    return [version for version in versions if version.artifact.kind == kind]


def find_content_errors(versions: Sequence[ArtifactVersion]) -> list[str]:
    """Return why Helm cannot deploy a release of these versions."""
    charts = len(filter_by_kind(versions, ArtifactKind.CHART))
    advice = (
        "Create a release with one of them."
        if charts
        else "If Helm has installed it, import the live state, so that Gatehouse adds the deployed "
        "chart. Otherwise, register the chart and create a release with it."
    )
    message = (
        f"A release for a Helm target needs exactly one chart, and this one has {charts}. {advice}"
    )
    return [] if charts == 1 else [message]


def get_hook_events(manifest: Manifest) -> set[str]:
    """Return the events at which Helm runs the object as a hook. Empty for an ordinary object."""
    annotations = manifest["metadata"].get("annotations")
    events = annotations.get(_HOOK_ANNOTATION) if isinstance(annotations, dict) else None
    return set(str(events or "").lower().replace(",", " ").split())


def select_objects(manifests: Sequence[Manifest], hooks: set[str]) -> list[Manifest]:
    """Return the ordinary objects, and the hooks of these events."""
    return [item for item in manifests if not (events := get_hook_events(item)) or events & hooks]


@contextmanager
def translate_registry_errors() -> Iterator[None]:
    try:
        yield
    except RegistryUnavailable as error:
        raise TransientError(error.message) from error
    except RegistryError as error:
        raise PermanentError(error.message) from error
