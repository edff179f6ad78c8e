"""Garbage collection of ownerless dependents and terminating namespaces."""

from typing import Any

from devkit.sandbox_cluster import writes
from devkit.sandbox_cluster.resources import NAMESPACE, POD, RESOURCES_BY_KEY, Resource
from devkit.sandbox_cluster.store import ObjectStore, owner_uids

KubernetesObject = dict[str, Any]
FOREGROUND_FINALIZER = "foregroundDeletion"
ORPHAN_FINALIZER = "orphan"


def collect_garbage(store: ObjectStore, touched: set[str]) -> None:
    """Delete objects whose owners are all gone, and finalize owners that wait for their dependents.

    Args:
        touched: the UIDs of changed objects. Their current and former dependents are checked too.
    """
    uids = touched | store.dependents(touched)
    for resource in RESOURCES_BY_KEY.values():
        for body in store.by_uids(resource, uids):
            owners = owner_uids(body)
            if owners and not any(map(store.has, owners)):
                remove(store, resource, body)
            elif set(body["metadata"].get("finalizers") or []) & {
                FOREGROUND_FINALIZER,
                ORPHAN_FINALIZER,
            }:
                _finalize_owner(store, resource, body)


def _finalize_owner(store: ObjectStore, resource: Resource, owner: KubernetesObject) -> None:
    dependents = [
        (kind, body) for kind in RESOURCES_BY_KEY.values() for body in store.owned_by(kind, owner)
    ]
    finalizers = owner["metadata"]["finalizers"]
    if ORPHAN_FINALIZER in finalizers:
        for kind, body in dependents:
            _disown(store, kind, body, owner)
    elif dependents:
        for kind, body in dependents:
            remove(store, kind, body)
        return
    remaining = [
        finalizer
        for finalizer in finalizers
        if finalizer not in {FOREGROUND_FINALIZER, ORPHAN_FINALIZER}
    ]
    metadata = {**owner["metadata"], "finalizers": remaining}
    save_or_finalize(store, resource, {**owner, "metadata": metadata})


def _disown(
    store: ObjectStore, resource: Resource, body: KubernetesObject, owner: KubernetesObject
) -> None:
    current = store.find(resource, body["metadata"].get("namespace", ""), body["metadata"]["name"])
    if current is None:
        return
    references = [
        reference
        for reference in current["metadata"]["ownerReferences"]
        if reference["uid"] != owner["metadata"]["uid"]
    ]
    metadata = {**current["metadata"], "ownerReferences": references}
    store.update(resource, {**current, "metadata": metadata})


def remove(store: ObjectStore, resource: Resource, body: KubernetesObject) -> None:
    """Delete in the background. The node stops pods, and objects without finalizers go immediately."""
    metadata = body["metadata"]
    current = store.find(resource, metadata.get("namespace", ""), metadata["name"])
    if current is None:
        return
    if resource == POD or current["metadata"].get("finalizers"):
        writes.mark_for_deletion(store, resource, current)
    else:
        store.remove(resource, metadata.get("namespace", ""), metadata["name"])


def save_or_finalize(
    store: ObjectStore, resource: Resource, body: KubernetesObject
) -> KubernetesObject:
    """Save an object, and remove it if it is terminating and has no finalizers left."""
    metadata = body["metadata"]
    updated = store.update(resource, body)
    is_terminating = "deletionTimestamp" in metadata and resource not in {POD, NAMESPACE}
    if is_terminating and not metadata.get("finalizers"):
        return store.remove(resource, metadata.get("namespace", ""), metadata["name"])
    return updated


def empty_namespaces(store: ObjectStore) -> None:
    """Delete the contents of each terminating namespace, and then the namespace."""
    for namespace in store.all(NAMESPACE):
        if "deletionTimestamp" not in namespace["metadata"]:
            continue
        name = namespace["metadata"]["name"]
        remaining = [
            (resource, body)
            for key in list(store.objects)
            if (resource := RESOURCES_BY_KEY[key]).namespaced
            for body in store.all(resource, name)
        ]
        for resource, body in remaining:
            remove(store, resource, body)
        if not remaining:
            store.remove(NAMESPACE, "", name)
