"""What a target writes to, reads when it renders, or authenticates with."""

import re
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Final

from django.conf import settings

from catalog.protection.paths import intersect_paths
from catalog.secrets.reference import SecretRef
from common.http.addresses import normalize_url
from deployments.clients.kubeconfig import read_server
from deployments.executors.selectors import get_required_labels
from deployments.models import Cluster, Target

_OWN_CLUSTER: Final = "kubernetes.default.svc"
_WILDCARD: Final = re.compile(r"[*?\[\]]")


@dataclass(frozen=True)
class Destination:
    """Something through which one environment could change what another runs.

    Attributes:
        identity: equal for all spellings of the same thing. Never displayed or stored.
        description: a phrase such as "the namespace payments". Reviewers in other projects see it, so
            it names no project, environment or secret.
        secret: if set, the destination is also identified by this secret's value.
        labels: narrow the destination. Two are separate if they disagree about a label.
        names: glob patterns that narrow it. Two are separate if no name can match both.
        part: what is written within it. Changing this in a shared destination is reviewed again.
        paths: the files and directories that narrow it, if it has files.
        is_read_only: two destinations that are only read are separate.
    """

    identity: str
    description: str
    secret: SecretRef | None = field(default=None, kw_only=True)
    labels: frozenset[tuple[str, str]] = field(default=frozenset(), kw_only=True)
    names: frozenset[str] = field(default=frozenset("*"), kw_only=True)
    part: str = field(default="", kw_only=True)
    paths: frozenset[str] = field(default=frozenset(), kw_only=True)
    is_read_only: bool = field(default=False, kw_only=True)

    def overlaps(self, other: Destination) -> bool:
        """Return whether the two can be the same thing."""
        compared = {key for key, _ in self.labels} & {key for key, _ in other.labels}
        return (
            self.identity == other.identity
            and not (self.is_read_only and other.is_read_only)
            and bool(not self.paths or not other.paths or intersect_paths(self.paths, other.paths))
            and compared == {key for key, _ in self.labels & other.labels}
            and any(_may_match_both(ours, theirs) for ours in self.names for theirs in other.names)
        )


def _may_match_both(first: str, second: str) -> bool:
    """Two patterns with wildcards are compared by their fixed beginnings and ends."""
    ours, theirs = _WILDCARD.split(first), _WILDCARD.split(second)
    if len(ours) == 1 or len(theirs) == 1:
        return fnmatchcase(first, second) or fnmatchcase(second, first)
    starts = ours[0].startswith(theirs[0]) or theirs[0].startswith(ours[0])
    return starts and (ours[-1].endswith(theirs[-1]) or theirs[-1].endswith(ours[-1]))


def get_namespace_destinations(target: Target) -> list[Destination]:
    """Return the namespace that the target deploys to or watches, and its bound workloads.

    Selectors separate only different projects, in a namespace that an administrator has shared.
    """
    if target.cluster is None:
        return []
    is_shared = target.namespace in target.cluster.shared_namespaces
    labels = frozenset(get_required_labels(target).items() if is_shared else ())
    description = f"the namespace {target.namespace}"
    destinations = []
    for server in identify_cluster(target.cluster):
        namespace = f"namespace {server} {target.namespace}"
        destinations += [
            Destination(namespace, description, labels=labels),
            Destination(f"{namespace} project {target.environment.project_id}", description),
            *(
                Destination(
                    f"{namespace} {binding.workload_kind} {binding.workload}",
                    f"the {binding.workload_kind} {binding.workload}",
                )
                for binding in target.get_all_bindings()
            ),
        ]
    return destinations


def identify_cluster(cluster: Cluster) -> set[str]:
    """Return the API server's address and the credentials file, which has the address if none is set."""
    server, identities = cluster.server, set()
    if cluster.credentials:
        named = read_server(Path(settings.KUBERNETES_CREDENTIALS_DIR) / cluster.credentials)
        if named or not server:
            identities.add(f"file:{cluster.credentials}")
        server = server or named
    if server or not cluster.credentials:
        address = normalize_url(server)
        is_own = not address or f"{_OWN_CLUSTER}.cluster.local".startswith(address)
        identities.add(_OWN_CLUSTER if is_own else address)
    return identities
