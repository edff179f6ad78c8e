"""The port's calls by which a namespace is followed: list it once, then hear of every change.

As client-go's reflector does: a list gives a revision, a watch goes on from it, bookmarks move it on while
nothing happens, and one that the API server has forgotten (410) means to list again.
https://kubernetes.io/docs/reference/using-api/api-concepts/#efficient-detection-of-changes
"""

import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any, Final, Protocol, TypeVar

from kubernetes import client
from urllib3.exceptions import HTTPError

from deployments.clients import answers, manifests
from deployments.clients.api_server import PAGE, ApiServer
from deployments.clients.cluster import ClusterUnavailable, WorkloadKind

Object = dict[str, Any]
Kept = TypeVar("Kept")

POD: Final = "Pod"
SLACK_SECONDS: Final = 5.0
"""What a watch may be late with its end before nobody believes in it any more."""


class Forgotten(ClusterUnavailable):
    """The API server no longer knows what came after this revision: list again."""

    code = "forgotten"


@dataclass(frozen=True)
class Change:
    """One object that came, changed or went; none where only the revision moved on."""

    revision: str
    live: Object | None = None
    is_gone: bool = False


class WatchedCluster(Protocol):
    """The calls. They raise only ``ClusterError``s."""

    def listed(
        self, kind: str, namespace: str, read: Callable[[Object], Kept]
    ) -> tuple[list[Kept], str]:
        """Return what ``read`` keeps of every object of a kind, and the revision to go on from."""

    def changes(self, kind: str, namespace: str, since: str, *, seconds: float) -> Iterator[Change]:
        """Yield what happens after a revision, for so many seconds. Raise Forgotten if it is too old."""


class WatchCalls(ApiServer):
    """The calls on a real API server."""

    def listed(
        self, kind: str, namespace: str, read: Callable[[Object], Kept]
    ) -> tuple[list[Kept], str]:
        path, kept, following = _path(kind, namespace), [], ""
        while True:
            query = [("limit", str(PAGE))]
            if following:
                query.append(("continue", following))
            page = self._ask("GET", path, query=query, about=f"the {kind}s of {namespace}")
            kept += [read(each) for each in page.get("items") or []]
            metadata = page.get("metadata") or {}
            following = metadata.get("continue") or ""
            if not following:
                return kept, str(metadata.get("resourceVersion") or "")

    def changes(self, kind: str, namespace: str, since: str, *, seconds: float) -> Iterator[Change]:
        query = [
            ("watch", "true"),
            ("allowWatchBookmarks", "true"),
            ("resourceVersion", since),
            ("timeoutSeconds", str(max(1, round(seconds)))),
        ]
        about = f"the {kind}s of {namespace}"
        try:
            response = self._send(
                "GET", _path(kind, namespace), query=query, read_seconds=seconds + SLACK_SECONDS
            )
        except HTTPError as error:
            raise answers.not_reached(self._host, error) from error
        except client.ApiException as error:
            raise ClusterUnavailable(f"The cluster at {self._host}: {error.reason}") from error
        try:
            if response.status != HTTPStatus.OK:
                text = (response.read() or b"").decode("utf-8", "replace")
                raise self._refusal(response.status, text, about)
            for line in _lines(response.response.stream(65_536)):
                yield self._change_in(line, about)
        except HTTPError as error:
            raise answers.not_reached(self._host, error) from error
        finally:
            # An open watch would go on streaming into a connection that others would then get.
            response.response.close()

    def _change_in(self, line: bytes, about: str) -> Change:
        event = self._read(line.decode("utf-8", "replace"))
        live = event.get("object") or {}
        if event.get("type") == "ERROR":
            raise self._refusal(int(live.get("code") or 500), json.dumps(live), about)
        revision = str((live.get("metadata") or {}).get("resourceVersion") or "")
        if event.get("type") == "BOOKMARK":
            return Change(revision)
        return Change(revision, live, is_gone=event.get("type") == "DELETED")

    def _refusal(self, status: int, text: str, about: str) -> Exception:
        if status == HTTPStatus.GONE:
            return Forgotten(f"The cluster at {self._host} no longer knows what happened since.")
        return answers.refusal(self._host, status, text, about)


def _path(kind: str, namespace: str) -> str:
    if kind == POD:
        return f"/api/v1/namespaces/{namespace}/pods"
    return manifests.collection(WorkloadKind(kind), namespace)


def _lines(pieces: Iterator[bytes]) -> Iterator[bytes]:
    """Put together what the network took apart: an event is one line."""
    rest = b""
    for piece in pieces:
        *whole, rest = (rest + piece).split(b"\n")
        yield from filter(None, whole)
