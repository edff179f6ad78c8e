"""List and watch the objects in a namespace.

This follows client-go's reflector: a list returns a resource version, a watch continues from it,
bookmarks advance it, and a 410 response requires a new list.
https://kubernetes.io/docs/reference/using-api/api-concepts/#efficient-detection-of-changes
"""

import json
from collections.abc import Callable, Iterator
from http import HTTPStatus
from typing import Final

from urllib3.exceptions import HTTPError

from deployments.clients import autoscaling, manifests, responses
from deployments.clients.api_server import PAGE_SIZE, HandshakeError, KubernetesApiClient
from deployments.clients.cluster import ClusterUnavailable, WorkloadKind
from deployments.clients.watching import (
    CONFIG_MAP_KIND,
    POD_KIND,
    KubernetesObject,
    WatchEvent,
    WatchExpired,
)

WATCH_TIMEOUT_MARGIN_SECONDS: Final = 5.0
"""How long a watch may overrun its timeout before the connection counts as dead."""


class WatchClient(KubernetesApiClient):
    """Implements list and watch against an API server."""

    def list_objects[ItemT](
        self,
        kind: str,
        namespace: str,
        read: Callable[[KubernetesObject], ItemT],
        *,
        selector: str = "",
    ) -> tuple[list[ItemT], str]:
        path, items, continue_token = _path(kind, namespace), [], ""
        while True:
            query = [("limit", str(PAGE_SIZE)), *_select(selector)]
            if continue_token:
                query.append(("continue", continue_token))
            page = self._request("GET", path, query=query, about=f"the {kind}s of {namespace}")
            items += [read(item) for item in page.get("items") or []]
            metadata = page.get("metadata") or {}
            continue_token = metadata.get("continue") or ""
            if not continue_token:
                return items, str(metadata.get("resourceVersion") or "")

    def watch_objects(
        self, kind: str, namespace: str, since: str, *, seconds: float, selector: str = ""
    ) -> Iterator[WatchEvent]:
        query = [
            ("watch", "true"),
            ("allowWatchBookmarks", "true"),
            ("resourceVersion", since),
            ("timeoutSeconds", str(max(1, round(seconds)))),
            *_select(selector),
        ]
        about = f"the {kind}s of {namespace}"
        try:
            response = self._send(
                "GET",
                _path(kind, namespace),
                query=query,
                read_seconds=seconds + WATCH_TIMEOUT_MARGIN_SECONDS,
            )
        except HTTPError as error:
            raise responses.build_connection_error(self._host, error) from error
        except HandshakeError as error:
            raise ClusterUnavailable(str(error)) from error
        try:
            if response.status != HTTPStatus.OK:
                text = (response.read() or b"").decode("utf-8", "replace")
                raise self._build_error(response.status, text, about)
            for line in _split_lines(response.response.stream(65_536)):
                yield self._parse_event(line, about)
        except HTTPError as error:
            raise responses.build_connection_error(self._host, error) from error
        finally:
            # An open watch would keep streaming into a pooled connection that another request
            # reuses.
            response.response.close()

    def _parse_event(self, line: bytes, about: str) -> WatchEvent:
        event = self._parse_json(line.decode("utf-8", "replace"))
        live = event.get("object") or {}
        if event.get("type") == "ERROR":
            raise self._build_error(int(live.get("code") or 500), json.dumps(live), about)
        revision = str((live.get("metadata") or {}).get("resourceVersion") or "")
        if event.get("type") == "BOOKMARK":
            return WatchEvent(revision)
        return WatchEvent(revision, live, is_deleted=event.get("type") == "DELETED")

    def _build_error(self, status: int, text: str, about: str) -> Exception:
        if status == HTTPStatus.GONE:
            return WatchExpired(f"The watch on the cluster at {self._host} has expired.")
        return responses.build_status_error(self._host, status, text, about)


def _select(selector: str) -> list[tuple[str, str]]:
    return [("labelSelector", selector)] if selector else []


def _path(kind: str, namespace: str) -> str:
    if kind == POD_KIND:
        return f"/api/v1/namespaces/{namespace}/pods"
    if kind == CONFIG_MAP_KIND:
        return f"/api/v1/namespaces/{namespace}/configmaps"
    if kind == autoscaling.AUTOSCALER_KIND:
        return autoscaling.get_autoscalers_path(namespace)
    return manifests.get_collection_path(WorkloadKind(kind), namespace)


def _split_lines(chunks: Iterator[bytes]) -> Iterator[bytes]:
    """Reassemble the chunks into lines. Each line is one event."""
    rest = b""
    for chunk in chunks:
        *lines, rest = (rest + chunk).split(b"\n")
        yield from filter(None, lines)
