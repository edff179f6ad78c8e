"""The resource types that the cluster serves, and their API discovery documents.

To add a custom resource, add an entry like the one for KServe's InferenceService.
"""

from dataclasses import dataclass, field
from typing import Any

VERBS = ["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"]


@dataclass(frozen=True)
class Resource:
    """A resource type: its API group, version, names and capabilities."""

    group: str
    version: str
    kind: str
    plural: str
    namespaced: bool = True
    has_status: bool = False
    custom: bool = False
    """Whether a CustomResourceDefinition defines it, which rules out strategic merge patches."""
    selectable: tuple[str, ...] = ()
    """The fields that a field selector can use, besides metadata.name and metadata.namespace."""
    short_names: tuple[str, ...] = ()
    categories: tuple[str, ...] = field(default=())

    @property
    def api_version(self) -> str:
        return f"{self.group}/{self.version}" if self.group else self.version

    @property
    def qualified(self) -> str:
        """The name that API server messages use, such as ``deployments.apps``."""
        return f"{self.plural}.{self.group}" if self.group else self.plural

    @property
    def key(self) -> str:
        return f"{self.group}/{self.plural}"

    def discovery_entries(self) -> list[dict[str, Any]]:
        """Return this resource's entries for its group's ``APIResourceList``."""
        entry: dict[str, Any] = {
            "name": self.plural,
            "singularName": self.kind.lower(),
            "namespaced": self.namespaced,
            "kind": self.kind,
            "verbs": VERBS,
            "shortNames": list(self.short_names),
            "categories": list(self.categories),
        }
        if not self.has_status:
            return [entry]
        status = {
            "name": f"{self.plural}/status",
            "singularName": "",
            "namespaced": self.namespaced,
            "kind": self.kind,
            "verbs": ["get", "patch", "update"],
        }
        return [entry, status]


NAMESPACE = Resource(
    "", "v1", "Namespace", "namespaces", namespaced=False, has_status=True, short_names=("ns",)
)
POD = Resource(
    "",
    "v1",
    "Pod",
    "pods",
    has_status=True,
    selectable=("status.phase", "spec.nodeName", "spec.restartPolicy"),
    short_names=("po",),
    categories=("all",),
)
EVENT = Resource(
    "",
    "v1",
    "Event",
    "events",
    selectable=(
        "type",
        "reason",
        "involvedObject.kind",
        "involvedObject.name",
        "involvedObject.namespace",
        "involvedObject.uid",
        "involvedObject.apiVersion",
        "involvedObject.fieldPath",
        "involvedObject.resourceVersion",
    ),
    short_names=("ev",),
)
RESOURCE_QUOTA = Resource(
    "", "v1", "ResourceQuota", "resourcequotas", has_status=True, short_names=("quota",)
)
DEPLOYMENT = Resource(
    "apps",
    "v1",
    "Deployment",
    "deployments",
    has_status=True,
    short_names=("deploy",),
    categories=("all",),
)
REPLICA_SET = Resource(
    "apps",
    "v1",
    "ReplicaSet",
    "replicasets",
    has_status=True,
    selectable=("status.replicas",),
    short_names=("rs",),
    categories=("all",),
)
STATEFUL_SET = Resource(
    "apps",
    "v1",
    "StatefulSet",
    "statefulsets",
    has_status=True,
    short_names=("sts",),
    categories=("all",),
)
DAEMON_SET = Resource(
    "apps",
    "v1",
    "DaemonSet",
    "daemonsets",
    has_status=True,
    short_names=("ds",),
    categories=("all",),
)
CRON_JOB = Resource(
    "batch",
    "v1",
    "CronJob",
    "cronjobs",
    has_status=True,
    short_names=("cj",),
    categories=("all",),
)
ROLLOUT = Resource(
    "argoproj.io", "v1alpha1", "Rollout", "rollouts", has_status=True, short_names=("ro",)
)
"""Not marked as custom, because its CRD merges pod template lists as built-in resources do."""
INFERENCE_SERVICE = Resource(
    "serving.kserve.io",
    "v1beta1",
    "InferenceService",
    "inferenceservices",
    has_status=True,
    custom=True,
    short_names=("isvc",),
)

HTTP_ROUTE = Resource(
    "gateway.networking.k8s.io",
    "v1",
    "HTTPRoute",
    "httproutes",
    has_status=True,
    custom=True,
)

RESOURCES = (
    NAMESPACE,
    POD,
    EVENT,
    RESOURCE_QUOTA,
    DEPLOYMENT,
    REPLICA_SET,
    STATEFUL_SET,
    DAEMON_SET,
    CRON_JOB,
    ROLLOUT,
    INFERENCE_SERVICE,
    HTTP_ROUTE,
)

WORKLOAD_RESOURCES = frozenset({DEPLOYMENT, REPLICA_SET, STATEFUL_SET, DAEMON_SET, ROLLOUT})
"""Resources whose spec has a selector and a pod template."""


RESOURCES_BY_KEY = {resource.key: resource for resource in RESOURCES}


def find(group: str, version: str, plural: str) -> Resource | None:
    """Return the resource for a path, or ``None`` if the cluster does not serve it."""
    resource = RESOURCES_BY_KEY.get(f"{group}/{plural}")
    return resource if resource is not None and resource.version == version else None


def resource_list(group: str, version: str) -> dict[str, Any] | None:
    """Return the response to ``GET /api/v1`` or ``GET /apis/{group}/{version}``."""
    matching = [
        resource for resource in RESOURCES if (resource.group, resource.version) == (group, version)
    ]
    if not matching and group != "authorization.k8s.io":
        return None
    entries = [entry for resource in matching for entry in resource.discovery_entries()]
    if group == "authorization.k8s.io":
        entries = [
            {
                "name": "selfsubjectaccessreviews",
                "singularName": "selfsubjectaccessreview",
                "namespaced": False,
                "kind": "SelfSubjectAccessReview",
                "verbs": ["create"],
            }
        ]
    return {
        "kind": "APIResourceList",
        "apiVersion": "v1",
        "groupVersion": f"{group}/{version}" if group else version,
        "resources": entries,
    }


def group_list() -> dict[str, Any]:
    """Return the response to ``GET /apis``."""
    versions = {resource.group: resource.version for resource in RESOURCES if resource.group}
    versions["authorization.k8s.io"] = "v1"
    return {
        "kind": "APIGroupList",
        "apiVersion": "v1",
        "groups": [api_group(group, version) for group, version in sorted(versions.items())],
    }


def api_group(group: str, version: str) -> dict[str, Any]:
    group_version = {"groupVersion": f"{group}/{version}", "version": version}
    return {"name": group, "versions": [group_version], "preferredVersion": group_version}
