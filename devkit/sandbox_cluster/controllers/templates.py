"""Pod template hashes and revisions, which distinguish a Deployment's ReplicaSets."""

import hashlib
import json
from collections.abc import Callable
from typing import Any

from devkit.sandbox_cluster.objects import clone

KubernetesObject = dict[str, Any]
REVISION_ANNOTATION = "deployment.kubernetes.io/revision"
HASH_LABEL = "pod-template-hash"


def get_revision(replica_set: KubernetesObject) -> int:
    return int((replica_set["metadata"].get("annotations") or {}).get(REVISION_ANNOTATION, 0))


def template_hash(template: KubernetesObject) -> str:
    """Return a hash of a pod template, using the alphabet of generated names."""
    canonical = json.dumps(template, sort_keys=True).encode()
    number = int.from_bytes(hashlib.sha256(canonical).digest()[:8], "big")
    letters = "bcdfghjklmnpqrstvwxz2456789"
    name = ""
    while len(name) < 10:  # noqa: PLR2004 -- the usual length
        number, rest = divmod(number, len(letters))
        name += letters[rest]
    return name


def has_same_template(replica_set: KubernetesObject, deployment: KubernetesObject) -> bool:
    actual = clone(replica_set["spec"]["template"])
    (actual["metadata"].get("labels") or {}).pop(HASH_LABEL, None)
    desired = deployment["spec"]["template"]
    return bool(actual == desired)


def resolve_int_or_percent(
    value: int | str, replicas: int, rounding: Callable[[float], int]
) -> int:
    """Resolve an integer or a percentage such as ``"25%"`` to a number of replicas."""
    if isinstance(value, int):
        return value
    return int(rounding(int(value.removesuffix("%")) * replicas / 100))
