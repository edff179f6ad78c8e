"""Common write logic: defaults, generation and field ownership."""

from typing import Any

from devkit.sandbox_cluster import defaults
from devkit.sandbox_cluster.managed_fields import UPDATE, FieldManager, update_ownership
from devkit.sandbox_cluster.objects import clone
from devkit.sandbox_cluster.resources import DAEMON_SET, DEPLOYMENT, EVENT, NAMESPACE, Resource
from devkit.sandbox_cluster.store import ObjectStore, now

KubernetesObject = dict[str, Any]

CONTROLLER_MANAGER = "kube-controller-manager"
KUBELET_MANAGER = "kubelet"


def create(
    store: ObjectStore, resource: Resource, body: KubernetesObject, manager_name: str
) -> KubernetesObject:
    """Create an object whose fields are all owned by ``manager_name``."""
    created = prepare_new(resource, body)
    update_ownership(
        None,
        created,
        FieldManager(UPDATE, manager_name),
        resource.api_version,
        custom=resource.custom,
    )
    return store.create(resource, created)


def prepare_new(resource: Resource, body: KubernetesObject) -> KubernetesObject:
    """Return a copy of a new object with the server-set fields filled in."""
    created = clone(body)
    created["apiVersion"], created["kind"] = resource.api_version, resource.kind
    if resource not in {EVENT, NAMESPACE}:
        created["metadata"]["generation"] = 1
    defaults.apply_defaults(resource, created)
    return created


def update(
    store: ObjectStore,
    resource: Resource,
    before: KubernetesObject,
    after: KubernetesObject,
    manager_name: str,
) -> KubernetesObject:
    """Replace an object as ``manager_name``, incrementing its generation if the spec changed."""
    after = prepare_update(resource, before, after)
    manager = FieldManager(UPDATE, manager_name)
    update_ownership(before, after, manager, resource.api_version, custom=resource.custom)
    return store.update(resource, after)


def prepare_update(
    resource: Resource, before: KubernetesObject, after: KubernetesObject
) -> KubernetesObject:
    """Return a copy of an updated object with the server-set fields carried over."""
    changed = clone(after)
    old, new = before["metadata"], changed["metadata"]
    for name in ("uid", "creationTimestamp", "generation", "deletionTimestamp", "generateName"):
        if name in old:
            new[name] = old[name]
        else:
            new.pop(name, None)
    new["resourceVersion"] = old["resourceVersion"]
    defaults.apply_defaults(resource, changed)
    if "generation" in old and _generation_fields(resource, before) != _generation_fields(
        resource, changed
    ):
        new["generation"] = old["generation"] + 1
    if resource == DAEMON_SET:
        template_generation = (old.get("annotations") or {}).get(defaults.TEMPLATE_GENERATION, "1")
        is_new = before["spec"]["template"] != changed["spec"]["template"]
        new["annotations"] = {
            **(new.get("annotations") or {}),
            defaults.TEMPLATE_GENERATION: str(int(template_generation) + is_new),
        }
    return changed


def _generation_fields(resource: Resource, body: KubernetesObject) -> tuple[Any, ...]:
    """Return the fields whose changes increment the generation.

    For a Deployment, they include its annotations
    (kubernetes/pkg/registry/apps/deployment/strategy.go).
    """
    annotations = body["metadata"].get("annotations") if resource == DEPLOYMENT else None
    return body.get("spec"), annotations or {}


def update_subresource(
    store: ObjectStore,
    resource: Resource,
    before: KubernetesObject,
    after: KubernetesObject,
    manager_name: str,
    subresource: str,
) -> KubernetesObject:
    """Replace an object through a subresource, without incrementing its generation."""
    manager = FieldManager(UPDATE, manager_name, subresource)
    update_ownership(before, after, manager, resource.api_version, custom=resource.custom)
    return store.update(resource, after)


def update_status(
    store: ObjectStore,
    resource: Resource,
    before: KubernetesObject,
    status: KubernetesObject,
    manager_name: str = CONTROLLER_MANAGER,
) -> KubernetesObject:
    """Replace only an object's status."""
    after = {**before, "metadata": dict(before["metadata"]), "status": clone(status)}
    if before.get("status") == status:
        return before
    return update_subresource(store, resource, before, after, manager_name, "status")


def build_owner_reference(body: KubernetesObject, resource: Resource) -> KubernetesObject:
    """Return a controller owner reference to ``body``."""
    return {
        "apiVersion": resource.api_version,
        "kind": resource.kind,
        "name": body["metadata"]["name"],
        "uid": body["metadata"]["uid"],
        "controller": True,
        "blockOwnerDeletion": True,
    }


def mark_for_deletion(
    store: ObjectStore, resource: Resource, body: KubernetesObject, *, grace: int | None = None
) -> KubernetesObject:
    """Mark an object as terminating. The node or the finalizer's controller removes it later."""
    if "deletionTimestamp" in body["metadata"]:
        return body
    metadata = {**body["metadata"], "deletionTimestamp": now()}
    if grace is None:
        grace = (body.get("spec") or {}).get("terminationGracePeriodSeconds", 0)
    metadata["deletionGracePeriodSeconds"] = grace
    return store.update(resource, {**body, "metadata": metadata})
