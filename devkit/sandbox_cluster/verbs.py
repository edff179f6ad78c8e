"""The write verbs: create, replace, patch and apply."""

from typing import Any

from devkit.sandbox_cluster import (
    admission,
    apply,
    errors,
    patches,
    pod_validation,
    validation,
    writes,
)
from devkit.sandbox_cluster.controllers import garbage_collector
from devkit.sandbox_cluster.controllers.replica_sets import random_suffix
from devkit.sandbox_cluster.managed_fields import UPDATE, FieldManager, update_ownership
from devkit.sandbox_cluster.requests import RequestTarget, WriteOptions, set_identity_from_path
from devkit.sandbox_cluster.resources import NAMESPACE, POD
from devkit.sandbox_cluster.store import ObjectStore, now

KubernetesObject = dict[str, Any]

MERGE_PATCH = "application/merge-patch+json"
STRATEGIC_PATCH = "application/strategic-merge-patch+json"
APPLY_PATCH = "application/apply-patch+yaml"


def create(
    store: ObjectStore, target: RequestTarget, body: KubernetesObject, options: WriteOptions
) -> KubernetesObject:
    body = apply.without_nulls(body)
    resource, metadata = target.resource, body["metadata"]
    if metadata.get("resourceVersion"):
        raise errors.bad_request("resourceVersion should not be set on objects to be created")
    if not metadata.get("name"):
        if not metadata.get("generateName"):
            cause = validation.required_value("metadata.name", "name or generateName is required")
            raise errors.invalid(resource, "", [cause])
        metadata["name"] = metadata["generateName"] + random_suffix()
    for name in ("uid", "creationTimestamp", "deletionTimestamp", "managedFields", "generation"):
        metadata.pop(name, None)
    if resource.has_status:
        body.pop("status", None)
    pod_validation.check_types(resource, body)
    created = writes.prepare_new(resource, body)
    manager = FieldManager(UPDATE, options.manager)
    update_ownership(None, created, manager, resource.api_version, custom=resource.custom)
    return _store_new(store, target, created, options)


def _store_new(
    store: ObjectStore, target: RequestTarget, created: KubernetesObject, options: WriteOptions
) -> KubernetesObject:
    """Validate and store a new object. A dry run returns the object without storing it."""
    _check_admission(store, target, created)
    validation.check(target.resource, created)
    metadata = created["metadata"]
    if store.find(target.resource, metadata.get("namespace", ""), metadata["name"]) is not None:
        raise errors.already_exists(target.resource, metadata["name"])
    if options.dry_run:
        scratch = ObjectStore()
        preview = scratch.create(target.resource, created)
        del preview["metadata"]["resourceVersion"]
        return preview
    return store.create(target.resource, created)


def _check_admission(store: ObjectStore, target: RequestTarget, created: KubernetesObject) -> None:
    if not target.resource.namespaced:
        return
    name = created["metadata"]["name"]
    namespace = store.get(NAMESPACE, "", target.namespace)
    if "deletionTimestamp" in namespace["metadata"]:
        raise errors.forbidden(
            f'{target.resource.qualified} "{name}" is forbidden: unable to create new content in namespace '
            f"{target.namespace} because it is being terminated"
        )
    rejection = (
        admission.get_rejection_reason(store, target.namespace, created["spec"])
        if target.resource == POD
        else ""
    )
    if rejection:
        raise errors.forbidden(f'pods "{name}" is forbidden: {rejection}')


def replace(
    store: ObjectStore, target: RequestTarget, body: KubernetesObject, options: WriteOptions
) -> KubernetesObject:
    live = store.get(target.resource, target.namespace, target.name)
    if target.resource.custom and not body["metadata"].get("resourceVersion"):
        cause = validation.invalid_value(
            "metadata.resourceVersion", 0, "must be specified for an update"
        )
        raise errors.invalid(target.resource, target.name, [cause])
    return _write(store, target, live, body, options)


def patch(
    store: ObjectStore,
    target: RequestTarget,
    content_type: str,
    body: KubernetesObject,
    options: WriteOptions,
) -> tuple[KubernetesObject, bool]:
    """Patch or apply an object. Return the object and whether it was created."""
    if content_type == APPLY_PATCH:
        return _apply(store, target, body, options)
    live = store.get(target.resource, target.namespace, target.name)
    if content_type == STRATEGIC_PATCH and target.resource.custom:
        raise errors.unsupported_media_type(content_type, [MERGE_PATCH, APPLY_PATCH])
    apply_patch = (
        patches.apply_strategic_patch
        if content_type == STRATEGIC_PATCH
        else patches.apply_merge_patch
    )
    merged = apply_patch(live, body)
    set_identity_from_path(target, merged)
    return _write(store, target, live, merged, options), False


def _apply(
    store: ObjectStore, target: RequestTarget, body: KubernetesObject, options: WriteOptions
) -> tuple[KubernetesObject, bool]:
    resource = target.resource
    if body["metadata"].get("managedFields"):
        raise errors.bad_request("metadata.managedFields must be nil")
    pod_validation.check_types(resource, body)
    pod_validation.check_typed_patch(resource, body)
    body = _writable_fields(body, target)
    live = store.find(resource, target.namespace, target.name)
    if live is None and target.subresource:
        raise errors.not_found(resource, target.name)
    if live is not None:
        _check_preconditions(target, live, body["metadata"])
    applied = apply.apply(
        live,
        body,
        apply.ApplyOptions(
            manager=options.manager,
            api_version=resource.api_version,
            force=options.force,
            custom=resource.custom,
            subresource=target.subresource,
        ),
    )
    pod_validation.check_types(resource, applied)
    if live is None:
        return _store_new(store, target, writes.prepare_new(resource, applied), options), True
    changed = writes.prepare_update(resource, live, applied)
    validation.check(resource, changed, live)
    return _store_update(store, target, changed, options), False


def _writable_fields(body: KubernetesObject, target: RequestTarget) -> KubernetesObject:
    """Return the fields that this target accepts: only the status, or everything except the status."""
    if target.subresource:
        allowed = ("apiVersion", "kind", "metadata", "status")
        return {name: value for name, value in body.items() if name in allowed}
    if target.resource.has_status:
        return {name: value for name, value in body.items() if name != "status"}
    return body


def _check_preconditions(
    target: RequestTarget, live: KubernetesObject, metadata: KubernetesObject
) -> None:
    expected_version = metadata.get("resourceVersion")
    if expected_version and expected_version != live["metadata"]["resourceVersion"]:
        raise errors.version_conflict(target.resource, target.name)
    uid = metadata.get("uid")
    if uid and uid != live["metadata"]["uid"]:
        raise errors.precondition_failed(
            target.resource, target.name, "UID", uid, live["metadata"]["uid"]
        )


def _write(
    store: ObjectStore,
    target: RequestTarget,
    live: KubernetesObject,
    desired: KubernetesObject,
    options: WriteOptions,
) -> KubernetesObject:
    """Copy the writable fields from ``desired``, then validate and store the result."""
    resource = target.resource
    desired = apply.without_nulls(desired)
    pod_validation.check_types(resource, desired)
    _check_preconditions(target, live, desired["metadata"])
    after = {**live, **desired}
    for name in set(live) - set(desired):
        del after[name]
    if target.subresource:
        after = {**live, "metadata": dict(live["metadata"])}
        after["status"] = desired.get("status", {})
    elif resource.has_status:
        after.pop("status", None)
        if "status" in live:
            after["status"] = live["status"]
    after = writes.prepare_update(resource, live, after)
    validation.check(resource, after, live)
    manager = FieldManager(UPDATE, options.manager, target.subresource)
    update_ownership(live, after, manager, resource.api_version, custom=resource.custom)
    return _store_update(store, target, after, options)


def _store_update(
    store: ObjectStore, target: RequestTarget, after: KubernetesObject, options: WriteOptions
) -> KubernetesObject:
    if options.dry_run:
        return after
    return garbage_collector.save_or_finalize(store, target.resource, after)


def delete_namespace(store: ObjectStore, live: KubernetesObject) -> KubernetesObject:
    """Mark a namespace as terminating. A controller empties and then removes it."""
    if "deletionTimestamp" in live["metadata"]:
        return live
    metadata = {**live["metadata"], "deletionTimestamp": now()}
    terminating = {**live, "metadata": metadata, "status": {"phase": "Terminating"}}
    return store.update(NAMESPACE, terminating)
