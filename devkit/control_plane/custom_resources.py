"""Install the CRDs that Gatehouse deploys to, so that the API server validates those objects.

The controllers for these resources are not installed, so nothing reconciles them.
"""

from collections.abc import Iterator
from typing import Any

import httpx

from devkit.control_plane.startup import wait_until
from devkit.sandbox_cluster import crds
from devkit.sandbox_cluster.resources import RESOURCES, Resource

KubernetesObject = dict[str, Any]


def install_crds(client: httpx.Client) -> None:
    """Create a CRD for each bundled schema and wait until the API server serves it."""
    for resource in _get_custom_resources():
        client.post(
            "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", json=_build_crd(resource)
        ).raise_for_status()
    for resource in _get_custom_resources():
        address = f"/apis/{resource.api_version}/{resource.plural}"
        wait_until(lambda address=address: client.get(address).is_success, address)  # type: ignore[misc]  # mypy cannot infer a lambda with defaults


def _get_custom_resources() -> Iterator[Resource]:
    return (resource for resource in RESOURCES if crds.load_published_schema(resource.plural))


def _build_crd(resource: Resource) -> KubernetesObject:
    names = {"plural": resource.plural, "singular": resource.kind.lower(), "kind": resource.kind}
    schema = {"type": "object", **crds.load_published_schema(resource.plural)}
    return {
        "metadata": {"name": resource.qualified},
        "spec": {
            "group": resource.group,
            "scope": "Namespaced",
            "names": {**names, "shortNames": list(resource.short_names)},
            "versions": [
                {
                    "name": resource.version,
                    "served": True,
                    "storage": True,
                    "schema": {"openAPIV3Schema": schema},
                    "subresources": {"status": {}},
                }
            ],
        },
    }
