"""In-memory object store with one revision counter and a change history for watches.

Stored objects are never modified in place. A write replaces the object, so readers, watches and the
history can share it. All access happens on one event loop, so no locks are needed.
"""

import asyncio
import uuid
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

from devkit.sandbox_cluster import errors
from devkit.sandbox_cluster.objects import clone
from devkit.sandbox_cluster.resources import Resource

KubernetesObject = dict[str, Any]
ObjectKey = tuple[str, str]
"""Namespace (empty for cluster-scoped resources) and name."""
ObjectLocation = tuple[str, ObjectKey]
"""Resource key and object key."""

MAX_HISTORY_ENTRIES = 5_000
"""Number of changes kept for watches. A real cluster compacts its history after five minutes."""


@dataclass(frozen=True)
class StoreChange:
    """An ``ADDED``, ``MODIFIED`` or ``DELETED`` change, with the object before and after it."""

    revision: int
    type: str
    resource: str
    key: ObjectKey
    object: KubernetesObject
    before: KubernetesObject | None


def now() -> str:
    """Return the current time in the API's format: UTC, in whole seconds."""
    return datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def owner_uids(body: KubernetesObject) -> list[str]:
    return [reference["uid"] for reference in body["metadata"].get("ownerReferences") or []]


class ObjectStore:
    """The cluster's objects and their change history."""

    def __init__(self, *, history: int = MAX_HISTORY_ENTRIES) -> None:
        self.revision = 1
        self.compacted = 1
        """A watch that starts before this revision fails with 410."""
        self.objects: dict[str, dict[ObjectKey, KubernetesObject]] = {}
        self.changes: deque[StoreChange] = deque()
        self._history = history
        self._locations: dict[str, ObjectLocation] = {}
        self._dependents: dict[str, dict[ObjectLocation, None]] = {}
        self._listeners: set[asyncio.Event] = set()

    # Reading

    def find(self, resource: Resource, namespace: str, name: str) -> KubernetesObject | None:
        return self.objects.get(resource.key, {}).get((namespace, name))

    def get(self, resource: Resource, namespace: str, name: str) -> KubernetesObject:
        body = self.find(resource, namespace, name)
        if body is None:
            raise errors.not_found(resource, name)
        return body

    def all(self, resource: Resource, namespace: str = "") -> list[KubernetesObject]:
        """Return a resource's objects in key order, from all namespaces if none is given."""
        by_key = self.objects.get(resource.key, {})
        return [by_key[key] for key in sorted(by_key) if namespace in {"", key[0]}]

    def owned_by(self, resource: Resource, owner: KubernetesObject) -> list[KubernetesObject]:
        """Return a resource's objects that ``owner`` owns, in key order."""
        by_key = self.objects.get(resource.key, {})
        locations = self._dependents.get(owner["metadata"]["uid"], {})
        return [by_key[key] for kind, key in sorted(locations) if kind == resource.key]

    def by_uids(self, resource: Resource, uids: Iterable[str]) -> list[KubernetesObject]:
        """Return a resource's objects that have one of the given UIDs, in key order."""
        locations = filter(None, map(self._locations.get, uids))
        keys = sorted(key for kind, key in locations if kind == resource.key)
        return [self.objects[resource.key][key] for key in keys]

    def has(self, uid: str) -> bool:
        return uid in self._locations

    def owners(self, body: KubernetesObject) -> list[KubernetesObject]:
        locations = filter(None, map(self._locations.get, owner_uids(body)))
        return [self.objects[kind][key] for kind, key in locations]

    def dependents(self, uids: Iterable[str]) -> set[str]:
        """Return the UIDs of the objects that reference these owners, including deleted owners."""
        locations = (location for uid in uids for location in self._dependents.get(uid, ()))
        return {self.objects[kind][key]["metadata"]["uid"] for kind, key in locations}

    def index(self) -> None:
        """Rebuild the UID and ownership indexes after ``objects`` is replaced."""
        self._locations.clear()
        self._dependents.clear()
        for kind, by_key in self.objects.items():
            for key, body in by_key.items():
                self._add_to_index(kind, key, body)

    def _add_to_index(self, kind: str, key: ObjectKey, body: KubernetesObject) -> None:
        self._locations[body["metadata"]["uid"]] = (kind, key)
        for uid in owner_uids(body):
            self._dependents.setdefault(uid, {})[kind, key] = None

    def _remove_from_index(self, kind: str, key: ObjectKey, body: KubernetesObject) -> None:
        self._locations.pop(body["metadata"]["uid"], None)
        for uid in owner_uids(body):
            self._dependents.get(uid, {}).pop((kind, key), None)

    def all_at(self, resource: Resource, namespace: str, revision: int) -> list[KubernetesObject]:
        """Return a resource's objects as of ``revision`` by undoing later changes.

        Raise 410 if that revision has been compacted.
        """
        if revision < self.compacted:
            raise errors.expired(
                "The provided continue parameter is too old to display a consistent list result. "
                "You can start a new list without the continue parameter."
            )
        by_key = dict(self.objects.get(resource.key, {}))
        for change in reversed(self.changes):
            if change.revision <= revision:
                break
            if change.resource != resource.key:
                continue
            if change.before is None:
                by_key.pop(change.key, None)
            else:
                by_key[change.key] = change.before
        return [by_key[key] for key in sorted(by_key) if namespace in {"", key[0]}]

    def since(self, revision: int) -> list[StoreChange]:
        """Return the changes after ``revision``. Raise 410 if that revision has been compacted."""
        if revision < self.compacted:
            raise errors.expired(f"too old resource version: {revision} ({self.compacted})")
        newer = []
        for change in reversed(self.changes):
            if change.revision <= revision:
                break
            newer.append(change)
        return newer[::-1]

    # Writing

    def create(self, resource: Resource, body: KubernetesObject) -> KubernetesObject:
        created = clone(body)
        metadata = created["metadata"]
        key = (metadata.get("namespace", ""), metadata["name"])
        if key in self.objects.setdefault(resource.key, {}):
            raise errors.already_exists(resource, metadata["name"])
        metadata.setdefault("uid", str(uuid.uuid4()))
        metadata.setdefault("creationTimestamp", now())
        self._put("ADDED", resource, key, created, None)
        return created

    def update(self, resource: Resource, body: KubernetesObject) -> KubernetesObject:
        """Replace an object. A write that changes nothing creates no revision."""
        metadata = body["metadata"]
        key = (metadata.get("namespace", ""), metadata["name"])
        before = self.get(resource, *key)
        if _is_unchanged(before, body):
            return before
        updated = clone(body)
        self._put("MODIFIED", resource, key, updated, before)
        return updated

    def remove(self, resource: Resource, namespace: str, name: str) -> KubernetesObject:
        before = self.get(resource, namespace, name)
        del self.objects[resource.key][namespace, name]
        deleted = clone(before)
        self._record("DELETED", resource, (namespace, name), deleted, before)
        return deleted

    def _put(
        self,
        kind: str,
        resource: Resource,
        key: ObjectKey,
        body: KubernetesObject,
        before: KubernetesObject | None,
    ) -> None:
        self.objects[resource.key][key] = body
        self._record(kind, resource, key, body, before)

    def _record(
        self,
        kind: str,
        resource: Resource,
        key: ObjectKey,
        body: KubernetesObject,
        before: KubernetesObject | None,
    ) -> None:
        self.revision += 1
        if before is not None:
            self._remove_from_index(resource.key, key, before)
        if kind != "DELETED":
            self._add_to_index(resource.key, key, body)
        body["metadata"]["resourceVersion"] = str(self.revision)
        self.changes.append(StoreChange(self.revision, kind, resource.key, key, body, before))
        while len(self.changes) > self._history:
            self.compacted = self.changes.popleft().revision
        self.wake()

    def compact(self) -> None:
        """Discard the history, as etcd does periodically. Watches from earlier revisions then fail."""
        self.changes.clear()
        self.compacted = self.revision

    # Change notifications

    def wake(self) -> None:
        for listener in self._listeners:
            listener.set()

    @contextmanager
    def listen(self) -> Iterator[asyncio.Event]:
        """Yield an event that is set on every change."""
        listener = asyncio.Event()
        self._listeners.add(listener)
        try:
            yield listener
        finally:
            self._listeners.discard(listener)


def _is_unchanged(before: KubernetesObject, after: KubernetesObject) -> bool:
    return _without_revision(before) == _without_revision(after)


def _without_revision(body: KubernetesObject) -> KubernetesObject:
    metadata = {k: v for k, v in body["metadata"].items() if k != "resourceVersion"}
    metadata["managedFields"] = [
        {k: v for k, v in entry.items() if k != "time"}
        for entry in metadata.get("managedFields", [])
    ]
    return {**body, "metadata": metadata}
