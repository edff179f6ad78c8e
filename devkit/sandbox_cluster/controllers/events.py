"""Create and expire the Event objects that the controllers and the node emit."""

import hashlib
from datetime import UTC, datetime, timedelta
from typing import Any

from devkit.sandbox_cluster import writes
from devkit.sandbox_cluster.resources import EVENT, Resource
from devkit.sandbox_cluster.store import ObjectStore, now

KubernetesObject = dict[str, Any]
EVENT_TTL = timedelta(hours=1)
"""The real API server's default event retention."""


def emit_event(
    store: ObjectStore,
    resource: Resource,
    involved: KubernetesObject,
    reason: str,
    message: str,
    *,
    source: str = "kubelet",
    warning: bool = False,
) -> None:
    """Emit an event about an object. A repeated event increments the existing event's count."""
    body = build_event(resource, involved, reason, message, source=source, warning=warning)
    metadata = body["metadata"]
    existing = store.find(EVENT, metadata["namespace"], metadata["name"])
    if existing is None:
        writes.create(store, EVENT, body, source)
        return
    updated = {**existing, "count": existing["count"] + 1, "lastTimestamp": body["lastTimestamp"]}
    writes.update(store, EVENT, existing, updated, source)


def build_event(
    resource: Resource,
    involved: KubernetesObject,
    reason: str,
    message: str,
    *,
    source: str,
    warning: bool,
) -> KubernetesObject:
    """Build an event. Identical events about the same object get the same name."""
    metadata = involved["metadata"]
    namespace = metadata.get("namespace") or "default"
    timestamp = now()
    identity = f"{metadata['uid']} {source} {reason} {message}".encode()
    return {
        "metadata": {
            "name": f"{metadata['name']}.{hashlib.sha256(identity).hexdigest()[:16]}",
            "namespace": namespace,
        },
        "involvedObject": {
            "apiVersion": resource.api_version,
            "kind": resource.kind,
            "name": metadata["name"],
            "namespace": namespace,
            "uid": metadata["uid"],
            "resourceVersion": metadata["resourceVersion"],
        },
        "type": "Warning" if warning else "Normal",
        "reason": reason,
        "message": message,
        "count": 1,
        "firstTimestamp": timestamp,
        "lastTimestamp": timestamp,
        "eventTime": None,
        "source": {"component": source},
        "reportingComponent": source,
        "reportingInstance": "",
    }


def expire_events(store: ObjectStore) -> None:
    """Remove the events that are older than an hour."""
    oldest = (datetime.now(UTC) - EVENT_TTL).strftime("%Y-%m-%dT%H:%M:%SZ")
    for event in store.all(EVENT):
        if event.get("lastTimestamp") and event["lastTimestamp"] < oldest:
            store.remove(EVENT, event["metadata"]["namespace"], event["metadata"]["name"])
