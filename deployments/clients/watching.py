"""The interface for listing and watching objects. Importing it does not load the Kubernetes client."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, Final, Protocol

from deployments.clients.cluster import ClusterUnavailable

KubernetesObject = dict[str, Any]

POD_KIND: Final = "Pod"
CONFIG_MAP_KIND: Final = "ConfigMap"


class WatchExpired(ClusterUnavailable):
    """The resource version has expired (410 Gone). List the objects again."""

    code = "forgotten"


@dataclass(frozen=True)
class WatchEvent:
    """An added, modified or deleted object. A bookmark has no object."""

    revision: str
    live: KubernetesObject | None = None
    is_deleted: bool = False


class WatchableCluster(Protocol):
    """A client that can list and watch objects. It raises only ``ClusterError``."""

    def list_objects[ItemT](
        self,
        kind: str,
        namespace: str,
        read: Callable[[KubernetesObject], ItemT],
        *,
        selector: str = "",
    ) -> tuple[list[ItemT], str]:
        """Return every object of a kind, converted by ``read``, and the resource version to watch from."""

    def watch_objects(
        self, kind: str, namespace: str, since: str, *, seconds: float, selector: str = ""
    ) -> Iterator[WatchEvent]:
        """Yield the events after a resource version for this many seconds.

        Raise an error if it has expired.
        """
