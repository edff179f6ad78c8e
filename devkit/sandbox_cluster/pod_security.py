"""Pod Security admission, which rejects pods and warns about workloads based on namespace labels.

As in ``k8s.io/pod-security-admission``, ``enforce`` applies only to pods, and ``warn`` defaults to
the ``enforce`` level. Only the checks on a container's security context are implemented.
"""

from collections.abc import Callable, Iterator
from typing import Any

KubernetesObject = dict[str, Any]
ENFORCE, WARN = "pod-security.kubernetes.io/enforce", "pod-security.kubernetes.io/warn"
_LEVELS = ("privileged", "baseline", "restricted")


def get_rejection_reason(namespace: KubernetesObject, pod_spec: KubernetesObject) -> str:
    """Return the reason why the namespace rejects the pod, or "" if it is allowed."""
    labels = namespace["metadata"].get("labels") or {}
    violations = _format_violations(labels.get(ENFORCE, "privileged"), pod_spec)
    return f"violates PodSecurity {violations}" if violations else ""


def get_warning(namespace: KubernetesObject, pod_spec: KubernetesObject) -> str:
    """Return the warning for a client that writes this pod spec, or "" if there is none."""
    labels = namespace["metadata"].get("labels") or {}
    violations = _format_violations(labels.get(WARN) or labels.get(ENFORCE, "privileged"), pod_spec)
    return f"would violate PodSecurity {violations}" if violations else ""


def _format_violations(level: str, pod_spec: KubernetesObject) -> str:
    strictness = _LEVELS.index(level)
    violations = [
        f"{rule} ({'pod or ' if applies_to_pod else ''}{_format_containers(names)} {requirement})"
        for rule_level, rule, requirement, is_violated, applies_to_pod in _RULES
        if strictness >= _LEVELS.index(rule_level)
        and (names := list(_violating_containers(pod_spec, is_violated)))
    ]
    return f'"{level}:latest": {", ".join(violations)}' if violations else ""


def _violating_containers(
    pod_spec: KubernetesObject, is_violated: Callable[[KubernetesObject, KubernetesObject], bool]
) -> Iterator[str]:
    pod_context = pod_spec.get("securityContext") or {}
    for kind in ("initContainers", "containers"):
        for container in pod_spec.get(kind) or []:
            if is_violated(container.get("securityContext") or {}, pod_context):
                yield container["name"]


def _format_containers(names: list[str]) -> str:
    quoted = ", ".join(f'"{name}"' for name in names)
    return f"containers {quoted}" if len(names) > 1 else f"container {quoted}"


def _lacks_seccomp_profile(context: KubernetesObject, pod_context: KubernetesObject) -> bool:
    profile = context.get("seccompProfile") or pod_context.get("seccompProfile") or {}
    return profile.get("type") not in {"RuntimeDefault", "Localhost"}


_RULES: tuple[
    tuple[str, str, str, Callable[[KubernetesObject, KubernetesObject], bool], bool], ...
] = (
    (
        "baseline",
        "privileged",
        "must not set securityContext.privileged=true",
        lambda context, _: context.get("privileged") is True,
        False,
    ),
    (
        "restricted",
        "allowPrivilegeEscalation != false",
        "must set securityContext.allowPrivilegeEscalation=false",
        lambda context, _: context.get("allowPrivilegeEscalation") is not False,
        False,
    ),
    (
        "restricted",
        "unrestricted capabilities",
        'must set securityContext.capabilities.drop=["ALL"]',
        lambda context, _: "ALL" not in ((context.get("capabilities") or {}).get("drop") or []),
        False,
    ),
    (
        "restricted",
        "runAsNonRoot != true",
        "must set securityContext.runAsNonRoot=true",
        lambda context, pod_context: (
            context.get("runAsNonRoot", pod_context.get("runAsNonRoot")) is not True
        ),
        True,
    ),
    (
        "restricted",
        "seccompProfile",
        'must set securityContext.seccompProfile.type to "RuntimeDefault" or "Localhost"',
        _lacks_seccomp_profile,
        True,
    ),
)
