"""Object deletion, with grace periods, preconditions and propagation policies."""

from collections.abc import Mapping
from http import HTTPStatus
from typing import Any

from devkit.sandbox_cluster import errors, verbs, writes
from devkit.sandbox_cluster.controllers.garbage_collector import (
    FOREGROUND_FINALIZER,
    ORPHAN_FINALIZER,
)
from devkit.sandbox_cluster.requests import RequestTarget
from devkit.sandbox_cluster.resources import NAMESPACE, POD
from devkit.sandbox_cluster.store import ObjectStore

KubernetesObject = dict[str, Any]

PROPAGATION_POLICIES = {
    "Background": None,
    "Foreground": FOREGROUND_FINALIZER,
    "Orphan": ORPHAN_FINALIZER,
}


def parse_delete_options(query: Mapping[str, str], body: Any) -> KubernetesObject:
    """Read ``DeleteOptions`` from the body. Query parameters take precedence."""
    options: KubernetesObject = dict(body) if isinstance(body, dict) else {}
    for name in ("propagationPolicy", "gracePeriodSeconds", "dryRun"):
        if name in query:
            options[name] = query[name]
    policy = options.get("propagationPolicy") or "Background"
    if policy not in PROPAGATION_POLICIES:
        raise errors.bad_request(
            f'invalid DeleteOptions: propagationPolicy: Unsupported value: "{policy}": '
            f"supported values: {', '.join(PROPAGATION_POLICIES)}"
        )
    if not str(options.get("gracePeriodSeconds") or 0).isdecimal():
        raise errors.bad_request("invalid DeleteOptions: gracePeriodSeconds must be 0 or more")
    return options


def delete(
    store: ObjectStore, target: RequestTarget, options: KubernetesObject
) -> KubernetesObject:
    """Delete an object. Return the object if it is still terminating, or else a ``Status``."""
    resource = target.resource
    live = store.get(resource, target.namespace, target.name)
    _check_preconditions(target, live, options.get("preconditions") or {})
    if options.get("dryRun"):
        return _success_status(target, live)
    if resource == NAMESPACE:
        return verbs.delete_namespace(store, live)
    policy = PROPAGATION_POLICIES[options.get("propagationPolicy") or "Background"]
    if policy is not None and resource != POD:
        return _delete_with_finalizer(store, target, live, policy)
    if resource == POD:
        return _delete_pod(store, target, live, options)
    if live["metadata"].get("finalizers"):
        return writes.mark_for_deletion(store, resource, live)
    store.remove(resource, target.namespace, target.name)
    return _success_status(target, live)


def _delete_pod(
    store: ObjectStore, target: RequestTarget, live: KubernetesObject, options: KubernetesObject
) -> KubernetesObject:
    grace_period = options.get("gracePeriodSeconds")
    if grace_period is None:
        grace_period = (live.get("spec") or {}).get("terminationGracePeriodSeconds", 30)
    grace = int(grace_period)
    if grace == 0 and not live["metadata"].get("finalizers"):
        return store.remove(POD, target.namespace, target.name)
    return writes.mark_for_deletion(store, POD, live, grace=grace)


def _delete_with_finalizer(
    store: ObjectStore, target: RequestTarget, live: KubernetesObject, finalizer: str
) -> KubernetesObject:
    finalizers = live["metadata"].get("finalizers") or []
    metadata = {**live["metadata"], "finalizers": [*finalizers, finalizer]}
    return writes.mark_for_deletion(store, target.resource, {**live, "metadata": metadata})


def _check_preconditions(
    target: RequestTarget, live: KubernetesObject, preconditions: KubernetesObject
) -> None:
    for name, label in (("uid", "UID"), ("resourceVersion", "ResourceVersion")):
        if preconditions.get(name) and preconditions[name] != live["metadata"][name]:
            raise errors.delete_precondition_failed(
                target.resource, target.name, label, preconditions[name], live["metadata"][name]
            )


def _success_status(target: RequestTarget, deleted: KubernetesObject) -> KubernetesObject:
    details: KubernetesObject = {
        "name": target.name,
        "kind": target.resource.plural,
        "uid": deleted["metadata"]["uid"],
    }
    if target.resource.group:
        details["group"] = target.resource.group
    return {
        "kind": "Status",
        "apiVersion": "v1",
        "metadata": {},
        "status": "Success",
        "details": details,
        "code": HTTPStatus.OK,
    }
