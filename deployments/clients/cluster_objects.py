"""What the cluster's objects say: a workload's state, its pods, and what these really run."""

import re
from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any

from deployments.clients.cluster import (
    RunningContainer,
    RunningDigests,
    Workload,
    WorkloadKind,
    WorkloadState,
)
from deployments.clients.places import PLACES, template_of

Object = dict[str, Any]
Owner = tuple[str, datetime | None]
"""A field manager's name, and when it last wrote."""

_DIGEST = re.compile(r"@(sha256:[0-9a-f]{64})$")
_HASH = "pod-template-hash"
_CONTAINERS = {"initContainers": "initContainerStatuses", "containers": "containerStatuses"}


def state_of(workload: Workload, live: Object) -> WorkloadState:
    """Read a workload's state off its object."""
    metadata, spec, status = live["metadata"], live["spec"], live.get("status") or {}
    pod = template_of(workload.kind, live)["spec"]
    return WorkloadState(
        workload=workload,
        exists=True,
        images={
            each["name"]: each.get("image", "")
            for kind in _CONTAINERS
            for each in pod.get(kind) or []
        },
        generation=metadata.get("generation", 0),
        observed_generation=status.get("observedGeneration", 0),
        replicas=spec.get("replicas", 1),
        ready_replicas=status.get("readyReplicas", 0),
        uid=metadata.get("uid", ""),
        annotations=metadata.get("annotations") or {},
        labels=metadata.get("labels") or {},
    )


def selector_of(live: Object) -> str:
    """Write a workload's ``spec.selector`` as a label selector."""
    selector = live["spec"]["selector"]
    terms = [f"{name}={value}" for name, value in (selector.get("matchLabels") or {}).items()]
    for each in selector.get("matchExpressions") or []:
        key, values = each["key"], ",".join(each.get("values") or [])
        written = {
            "In": f"{key} in ({values})",
            "NotIn": f"{key} notin ({values})",
            "Exists": key,
            "DoesNotExist": f"!{key}",
        }
        terms.append(written[each["operator"]])
    return ",".join(terms)


def owned_by(objects: Iterable[Object], owners: Iterable[Object]) -> list[Object]:
    """Pick the objects whose controller is one of ``owners``."""
    uids = {owner["metadata"]["uid"] for owner in owners}
    return [
        each
        for each in objects
        if any(
            reference.get("controller") and reference["uid"] in uids
            for reference in each["metadata"].get("ownerReferences") or []
        )
    ]


def present_revision(live: Object, replica_sets: list[Object]) -> Object | None:
    """Find the ReplicaSet of a Deployment's present template, as the controller itself does."""
    wanted = _comparable(live["spec"]["template"])
    same = [each for each in replica_sets if _comparable(each["spec"]["template"]) == wanted]
    return min(same, key=lambda each: each["metadata"]["creationTimestamp"], default=None)


def _comparable(template: Object) -> Object:
    metadata = dict(template.get("metadata") or {})
    metadata.pop("creationTimestamp", None)
    labels = {k: v for k, v in (metadata.get("labels") or {}).items() if k != _HASH}
    return {**template, "metadata": {**metadata, "labels": labels}}


def running(
    workload: Workload, pods: Iterable[Object], new_pods: Iterable[Object]
) -> RunningDigests:
    """Read what pods run; those that have ended run nothing."""
    new = {pod["metadata"]["uid"] for pod in new_pods}
    containers = [
        container
        for pod in pods
        if (pod.get("status") or {}).get("phase") not in {"Succeeded", "Failed"}
        for container in _containers(pod, is_new=pod["metadata"]["uid"] in new)
    ]
    return RunningDigests(workload, tuple(containers))


def containers_of(pod: Object) -> Iterable[RunningContainer]:
    """Read every container of one pod, init containers first."""
    return _containers(pod, is_new=True)


def _containers(pod: Object, *, is_new: bool) -> Iterable[RunningContainer]:
    status = pod.get("status") or {}
    for kind, named in _CONTAINERS.items():
        reported = {each["name"]: each for each in status.get(named) or []}
        for container in pod["spec"].get(kind) or []:
            seen = reported.get(container["name"]) or {}
            image_id = seen.get("imageID") or ""
            begun = moment(((seen.get("state") or {}).get("running") or {}).get("startedAt"))
            specified = _image_set_at(pod, kind, container["name"])
            yield RunningContainer(
                pod=pod["metadata"]["name"],
                container=container["name"],
                image=container.get("image", ""),
                image_id=image_id,
                digest=digest_of(image_id),
                ready=bool(seen.get("ready")),
                new=is_new,
                terminating="deletionTimestamp" in pod["metadata"],
                started_at=begun,
                started_as_told=begun is not None and specified is not None and begun >= specified,
            )


def _image_set_at(pod: Object, kind: str, container: str) -> datetime | None:
    """Read when a container's image was last written into the pod: whoever wrote it owns the field since."""
    owners = owners_of(pod, "f:spec", f"f:{kind}", _named(container), "f:image")
    return max((at for _, at in owners if at is not None), default=None)


def image_owners(of: str, workload: Object, kind: str, container: str) -> list[Owner]:
    """Read who set the image of a container in a workload's template."""
    way = [f"f:{step}" for step in PLACES[WorkloadKind(of)].template]
    return owners_of(workload, *way, "f:spec", f"f:{kind}", _named(container), "f:image")


def _named(container: str) -> str:
    return f'k:{{"name":"{container}"}}'


def owners_of(live: Object, *steps: str) -> list[Owner]:
    """Read which managers own a field, and when each of them last wrote."""
    return [
        (str(entry.get("manager") or ""), moment(entry.get("time")))
        for entry in live["metadata"].get("managedFields") or []
        if _owns(entry.get("fieldsV1") or {}, steps)
    ]


def is_leaf(live: Object, *steps: str) -> bool:
    """Return whether managers own something as one value, and not what is in it."""
    beneath = (*steps, "f:")
    return bool(owners_of(live, *beneath))


def _owns(fields: Object, steps: tuple[str, ...]) -> bool:
    """Look for a field, or for one value that it is a part of."""
    for step in steps:
        if step not in fields:
            return False
        fields = fields[step]
        if not fields and step.startswith("f:"):
            return True
    return True


def digest_of(image_id: str) -> str | None:
    """Read ``repository@sha256:…``. A bare ``sha256:…`` is a node's own id of the image's
    configuration, which is no digest that a registry knows.
    """  # noqa: D205 -- one sentence is too long for one line
    found = _DIGEST.search(image_id)
    return found[1] if found else None


def enforced_on_pods(namespace: Object) -> str:
    """Read what a namespace's labels ask of pods, as Pod Security admission spells it."""
    labels = namespace["metadata"].get("labels") or {}
    level = labels.get("pod-security.kubernetes.io/enforce")
    version = labels.get("pod-security.kubernetes.io/enforce-version", "latest")
    return f"{level}:{version}" if level else ""


def moment(written: Any) -> datetime | None:
    return datetime.fromisoformat(written) if written else None


def condition(live: Mapping[str, Any], kind: str) -> Object:
    """Find a condition of an object; empty if it has none of this kind."""
    conditions = (live.get("status") or {}).get("conditions") or []
    return next((each for each in conditions if each["type"] == kind), {})
