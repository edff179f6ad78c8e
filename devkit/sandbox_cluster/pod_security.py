"""Pod Security admission: what a namespace's labels refuse to pods, and warn of in their owners' templates.

As ``k8s.io/pod-security-admission`` does: ``enforce`` strikes pods only, ``warn`` is as strict as ``enforce``
unless it has a label of its own. Of the standards only what a container's security context can break is here.
"""

from collections.abc import Callable, Iterator
from typing import Any

Object = dict[str, Any]
ENFORCE, WARN = "pod-security.kubernetes.io/enforce", "pod-security.kubernetes.io/warn"
_LEVELS = ("privileged", "baseline", "restricted")


def refusal(namespace: Object, pod_spec: Object) -> str:
    """Return why the namespace takes no such pod; empty if it does."""
    labels = namespace["metadata"].get("labels") or {}
    violations = _violations(labels.get(ENFORCE, "privileged"), pod_spec)
    return f"violates PodSecurity {violations}" if violations else ""


def warning(namespace: Object, pod_spec: Object) -> str:
    """Return what whoever writes a pod, or something that makes pods, is warned of."""
    labels = namespace["metadata"].get("labels") or {}
    violations = _violations(labels.get(WARN) or labels.get(ENFORCE, "privileged"), pod_spec)
    return f"would violate PodSecurity {violations}" if violations else ""


def _violations(level: str, pod_spec: Object) -> str:
    strict = _LEVELS.index(level)
    found = [
        f"{rule} ({'pod or ' if of_pod else ''}{_named(names)} {must})"
        for at, rule, must, breaks, of_pod in _RULES
        if strict >= _LEVELS.index(at) and (names := list(_breaking(pod_spec, breaks)))
    ]
    return f'"{level}:latest": {", ".join(found)}' if found else ""


def _breaking(pod_spec: Object, breaks: Callable[[Object, Object], bool]) -> Iterator[str]:
    of_pod = pod_spec.get("securityContext") or {}
    for kind in ("initContainers", "containers"):
        for container in pod_spec.get(kind) or []:
            if breaks(container.get("securityContext") or {}, of_pod):
                yield container["name"]


def _named(names: list[str]) -> str:
    quoted = ", ".join(f'"{name}"' for name in names)
    return f"containers {quoted}" if len(names) > 1 else f"container {quoted}"


def _no_profile(own: Object, of_pod: Object) -> bool:
    profile = own.get("seccompProfile") or of_pod.get("seccompProfile") or {}
    return profile.get("type") not in {"RuntimeDefault", "Localhost"}


_RULES: tuple[tuple[str, str, str, Callable[[Object, Object], bool], bool], ...] = (
    (
        "baseline",
        "privileged",
        "must not set securityContext.privileged=true",
        lambda own, _: own.get("privileged") is True,
        False,
    ),
    (
        "restricted",
        "allowPrivilegeEscalation != false",
        "must set securityContext.allowPrivilegeEscalation=false",
        lambda own, _: own.get("allowPrivilegeEscalation") is not False,
        False,
    ),
    (
        "restricted",
        "unrestricted capabilities",
        'must set securityContext.capabilities.drop=["ALL"]',
        lambda own, _: "ALL" not in ((own.get("capabilities") or {}).get("drop") or []),
        False,
    ),
    (
        "restricted",
        "runAsNonRoot != true",
        "must set securityContext.runAsNonRoot=true",
        lambda own, of_pod: own.get("runAsNonRoot", of_pod.get("runAsNonRoot")) is not True,
        True,
    ),
    (
        "restricted",
        "seccompProfile",
        'must set securityContext.seccompProfile.type to "RuntimeDefault" or "Localhost"',
        _no_profile,
        True,
    ),
)
