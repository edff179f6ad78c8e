"""The images that may run without a binding."""

import re
from collections.abc import Iterable
from typing import Final

from deployments.executors.kubernetes.target_fields import SIDECARS_FIELD
from deployments.models import Target

KNOWN_SIDECARS: Final = (
    "docker.io/istio/proxyv2",
    "gcr.io/istio-release/proxyv2",
    "cr.l5d.io/linkerd/proxy",
    "cr.l5d.io/linkerd/proxy-init",
    "docker.io/hashicorp/vault",
    "docker.io/hashicorp/consul-dataplane",
    "docker.io/daprio/daprd",
    "ghcr.io/dapr/daprd",
)
"""The publishers' own repositories of containers that admission webhooks inject into pods."""


def is_known_sidecar(image: str) -> bool:
    return is_in_repositories(image, KNOWN_SIDECARS)


def is_in_repositories(image: str, repositories: Iterable[str]) -> bool:
    """Return whether the image is in or below one of the repositories."""
    reference = _qualify(image.partition("@")[0])
    official = _get_official_name(reference)
    return any(
        reference == repository
        or reference.startswith((f"{repository}:", f"{repository}/"))
        or (official is not None and official == _get_official_name(repository))
        for repository in map(_qualify, repositories)
    )


def _get_official_name(reference: str) -> str | None:
    """Return ``busybox`` for every spelling of that official image on Docker Hub."""
    match = re.fullmatch(r"(?:docker\.io/)?(?:library/)?([a-z0-9_-]+)(?::[^/]*)?", reference)
    return match[1] if match else None


def _qualify(reference: str) -> str:
    """Add Docker Hub to a reference such as ``istio/proxyv2``, whose first part is not a host."""
    first, slash, _ = reference.partition("/")
    has_host = "." in first or ":" in first or first == "localhost"
    return f"docker.io/{reference}" if slash and not has_host else reference


def get_allowed_sidecars(target: Target) -> tuple[str, ...]:
    return tuple(str(SIDECARS_FIELD.of(target)).replace(",", " ").split())
