"""Watch requests, which stream each change after a revision as one JSON object per line."""

import asyncio
import json
import random
import time
from collections.abc import AsyncIterator, Callable, Mapping
from typing import Any

from devkit.sandbox_cluster import listing
from devkit.sandbox_cluster.errors import StatusError
from devkit.sandbox_cluster.requests import RequestTarget
from devkit.sandbox_cluster.store import ObjectStore, StoreChange

KubernetesObject = dict[str, Any]

MIN_WATCH_SECONDS, MAX_WATCH_SECONDS = 1_800, 3_600
"""Duration range of a watch without ``timeoutSeconds``."""
BOOKMARK_INTERVAL_SECONDS = 60.0
FINAL_BOOKMARK_LEAD_SECONDS = 2.0
INITIAL_EVENTS_END_ANNOTATION = "k8s.io/initial-events-end"


class Watch:
    """One watch request, with its starting revision, filter and timeout."""

    def __init__(self, store: ObjectStore, target: RequestTarget, query: Mapping[str, str]) -> None:
        self._store = store
        self._target = target
        self._matches: Callable[[KubernetesObject], bool] = listing.build_filter(target, query)
        self._bookmarks = query.get("allowWatchBookmarks", "") in {"true", "1", "True"}
        resource_version = query.get("resourceVersion", "")
        self._initial_end = query.get("sendInitialEvents", "") in {"true", "True"}
        self._from_scratch = resource_version in {"", "0"} or self._initial_end
        self._revision = listing.read_revision(store, query)
        seconds = query.get("timeoutSeconds", "")
        self._seconds = (
            float(seconds) if seconds.isdecimal() and int(seconds) else _random_timeout()
        )

    async def lines(self) -> AsyncIterator[bytes]:
        """Stream events until the timeout. A compacted revision ends the stream with an ERROR event."""
        ends_at = time.monotonic() + self._seconds
        next_bookmark = self._next_bookmark(ends_at, first=True)
        with self._store.listen() as changed:
            for line in self._initial_events() if self._from_scratch else []:
                yield line
            while time.monotonic() < ends_at:
                changed.clear()
                try:
                    new_events = self._new_events()
                except StatusError as error:
                    yield _encode_event("ERROR", error.as_json())
                    return
                for line in new_events:
                    yield line
                if time.monotonic() >= next_bookmark:
                    yield self._bookmark()
                    next_bookmark = self._next_bookmark(ends_at, first=False)
                await _wait(changed, min(ends_at, next_bookmark) - time.monotonic())

    def _new_events(self) -> list[bytes]:
        changes = self._store.since(self._revision)
        if changes:
            self._revision = changes[-1].revision
        lines = (self._to_event(change) for change in changes)
        return [line for line in lines if line is not None]

    def _initial_events(self) -> list[bytes]:
        """Return an ADDED event for each existing object."""
        store = self._store
        items = [body for body in store.all(self._target.resource) if self._matches(body)]
        self._revision = store.revision
        lines = [_encode_event("ADDED", body) for body in items]
        if self._initial_end:
            lines.append(self._bookmark(initial=True))
        return lines

    def _to_event(self, change: StoreChange) -> bytes | None:
        """Convert a change to a watch event. An object can start or stop matching the filter."""
        if change.resource != self._target.resource.key:
            return None
        matched_before = change.before is not None and self._matches(change.before)
        matches_now = self._matches(change.object)
        if change.type == "DELETED":
            return _encode_event("DELETED", change.object) if matched_before else None
        if matches_now:
            return _encode_event("MODIFIED" if matched_before else "ADDED", change.object)
        return _encode_event("DELETED", change.object) if matched_before else None

    def _next_bookmark(self, ends_at: float, *, first: bool) -> float:
        if not self._bookmarks:
            return float("inf")
        regular = time.monotonic() + BOOKMARK_INTERVAL_SECONDS
        last = ends_at - min(FINAL_BOOKMARK_LEAD_SECONDS, self._seconds / 2)
        if not first and last <= time.monotonic():
            return float("inf")
        return min(regular, last)

    def _bookmark(self, *, initial: bool = False) -> bytes:
        metadata: KubernetesObject = {
            "resourceVersion": str(self._revision),
            "creationTimestamp": None,
        }
        if initial:
            metadata["annotations"] = {INITIAL_EVENTS_END_ANNOTATION: "true"}
        resource = self._target.resource
        body = {"kind": resource.kind, "apiVersion": resource.api_version, "metadata": metadata}
        return _encode_event("BOOKMARK", body)


async def _wait(changed: asyncio.Event, seconds: float) -> None:
    try:
        async with asyncio.timeout(max(0.0, seconds)):
            await changed.wait()
    except TimeoutError:
        pass


def _encode_event(kind: str, body: KubernetesObject) -> bytes:
    return json.dumps({"type": kind, "object": body}).encode() + b"\n"


def _random_timeout() -> float:
    return random.uniform(MIN_WATCH_SECONDS, MAX_WATCH_SECONDS)  # noqa: S311 -- spreads reconnects, no secret
