"""The Deployment controller, which creates a ReplicaSet per pod template and rolls between them."""

import math
from typing import Any

from devkit.sandbox_cluster import writes
from devkit.sandbox_cluster.cluster import Cluster
from devkit.sandbox_cluster.controllers import conditions, events
from devkit.sandbox_cluster.controllers.templates import (
    HASH_LABEL,
    REVISION_ANNOTATION,
    get_revision,
    has_same_template,
    resolve_int_or_percent,
    template_hash,
)
from devkit.sandbox_cluster.objects import clone
from devkit.sandbox_cluster.resources import DEPLOYMENT, POD, REPLICA_SET

KubernetesObject = dict[str, Any]
DESIRED_REPLICAS_ANNOTATION = "deployment.kubernetes.io/desired-replicas"
MAX_REPLICAS_ANNOTATION = "deployment.kubernetes.io/max-replicas"
EVENT_SOURCE = "deployment-controller"


def reconcile(cluster: Cluster, deployment: KubernetesObject) -> None:
    """Advance a Deployment by one step and update its status."""
    if "deletionTimestamp" in deployment["metadata"]:
        return
    rollout = DeploymentReconciler(cluster, deployment)
    if deployment["spec"].get("paused"):
        if rollout.new is not None:
            rollout.scale_new()
    else:
        rollout.ensure_new()
        rollout.advance()
    rollout.write_status()


class DeploymentReconciler:
    """One reconciliation of a Deployment and its ReplicaSets."""

    def __init__(self, cluster: Cluster, deployment: KubernetesObject) -> None:
        self.cluster = cluster
        self.deployment = deployment
        self.spec = deployment["spec"]
        owned = cluster.store.owned_by(REPLICA_SET, deployment)
        self.owned = sorted(owned, key=get_revision)
        self.conditions: list[KubernetesObject] = clone(
            deployment.get("status", {}).get("conditions", [])
        )
        self.new = next(
            (
                replica_set
                for replica_set in self.owned
                if has_same_template(replica_set, deployment)
            ),
            None,
        )

    @property
    def old(self) -> list[KubernetesObject]:
        """The ReplicaSets of earlier revisions, oldest first."""
        return [replica_set for replica_set in self.owned if replica_set is not self.new]

    @property
    def max_unavailable(self) -> int:
        rolling = self.spec["strategy"].get("rollingUpdate") or {}
        unavailable = resolve_int_or_percent(
            rolling.get("maxUnavailable", 0), self.spec["replicas"], math.floor
        )
        return max(unavailable, 0 if self.surge else 1)

    @property
    def surge(self) -> int:
        rolling = self.spec["strategy"].get("rollingUpdate") or {}
        return resolve_int_or_percent(rolling.get("maxSurge", 0), self.spec["replicas"], math.ceil)

    # The new ReplicaSet

    def ensure_new(self) -> None:
        """Create the ReplicaSet for the current template, or give the existing one the latest revision."""
        latest = max((get_revision(replica_set) for replica_set in self.old), default=0)
        if self.new is None:
            self._create_new(latest + 1)
        elif get_revision(self.new) <= latest:
            self._update_replica_set(self.new, annotations={REVISION_ANNOTATION: str(latest + 1)})
        if (
            conditions.find_condition(self.conditions, "Progressing") is None
            and self.new is not None
        ):
            name = self.new["metadata"]["name"]
            message = f'Found new replica set "{name}"'
            conditions.set_condition(
                self.conditions, "Progressing", "True", "FoundNewReplicaSet", message
            )
        if self.new is not None:
            self._update_revision(get_revision(self.new))

    def _create_new(self, revision: int) -> None:
        metadata = self.deployment["metadata"]
        template = clone(self.spec["template"])
        pod_hash = template_hash(template)
        labels = {**(template["metadata"].get("labels") or {}), HASH_LABEL: pod_hash}
        template["metadata"]["labels"] = labels
        selector = clone(self.spec["selector"])
        selector["matchLabels"] = {**(selector.get("matchLabels") or {}), HASH_LABEL: pod_hash}
        body: KubernetesObject = {
            "metadata": {
                "name": f"{metadata['name']}-{pod_hash}",
                "namespace": metadata["namespace"],
                "labels": labels,
                "annotations": {REVISION_ANNOTATION: str(revision), **self._replica_annotations()},
                "ownerReferences": [writes.build_owner_reference(self.deployment, DEPLOYMENT)],
            },
            "spec": {
                "replicas": min(self.spec["replicas"], self._spare_capacity()),
                "selector": selector,
                "template": template,
            },
        }
        if self.spec.get("minReadySeconds"):
            body["spec"]["minReadySeconds"] = self.spec["minReadySeconds"]
        created = writes.create(self.cluster.store, REPLICA_SET, body, writes.CONTROLLER_MANAGER)
        self.owned.append(created)
        self.new = created
        name = created["metadata"]["name"]
        message = f'Created new replica set "{name}"'
        conditions.refresh_condition(
            self.conditions, "Progressing", "True", "NewReplicaSetCreated", message
        )
        self._emit_scaling_event(created, 0, created["spec"]["replicas"])

    def _spare_capacity(self) -> int:
        """Return how many pods can be added now."""
        if self.spec["strategy"]["type"] == "Recreate":
            return 0 if self._has_old_pods() else int(self.spec["replicas"])
        desired: int = sum(replica_set["spec"]["replicas"] for replica_set in self.owned)
        return max(0, int(self.spec["replicas"]) + self.surge - desired)

    def _update_revision(self, revision: int) -> None:
        annotations = self.deployment["metadata"].get("annotations") or {}
        if annotations.get(REVISION_ANNOTATION) == str(revision):
            return
        metadata = dict(self.deployment["metadata"])
        metadata["annotations"] = {**annotations, REVISION_ANNOTATION: str(revision)}
        after = {**self.deployment, "metadata": metadata}
        self.deployment = writes.update_subresource(
            self.cluster.store,
            DEPLOYMENT,
            self.deployment,
            after,
            writes.CONTROLLER_MANAGER,
            "status",
        )

    # Advancing the rollout

    def advance(self) -> None:
        if self.new is None:
            return
        if self._is_scaling():
            self.scale_new()
        elif self.spec["strategy"]["type"] == "Recreate":
            self._recreate()
        else:
            self._roll()
        if conditions.is_complete(self.deployment, self.counts()):
            self._prune_history()

    def _is_scaling(self) -> bool:
        """Return whether ``replicas`` changed while only the new ReplicaSet is active."""
        active = [replica_set for replica_set in self.owned if replica_set["spec"]["replicas"]]
        return active == [self.new] and active[0]["spec"]["replicas"] != self.spec["replicas"]

    def scale_new(self) -> None:
        if self.new is not None:
            self._scale(self.new, self.spec["replicas"])

    def _recreate(self) -> None:
        for replica_set in self.old:
            self._scale(replica_set, 0)
        if self.new is not None and not self._has_old_pods():
            self._scale(self.new, self.spec["replicas"])

    def _has_old_pods(self) -> bool:
        return any(self.cluster.store.owned_by(POD, replica_set) for replica_set in self.old)

    def _roll(self) -> None:
        new = self._required_new()
        desired = new["spec"]["replicas"]
        grown = min(self.spec["replicas"], desired + self._spare_capacity())
        if grown != desired:
            self._scale(new, grown)
            return
        min_available = self.spec["replicas"] - self.max_unavailable
        total = sum(replica_set["spec"]["replicas"] for replica_set in self.owned)
        pending = desired - new.get("status", {}).get("availableReplicas", 0)
        budget = total - min_available - pending
        budget = self._scale_down_old(budget, unhealthy_only=True)
        available = sum(
            replica_set.get("status", {}).get("availableReplicas", 0) for replica_set in self.owned
        )
        self._scale_down_old(min(budget, available - min_available), unhealthy_only=False)

    def _required_new(self) -> KubernetesObject:
        if self.new is None:  # pragma: no cover -- checked by advance()
            raise LookupError("no ReplicaSet matches the current template")
        return self.new

    def _scale_down_old(self, budget: int, *, unhealthy_only: bool) -> int:
        """Scale down old ReplicaSets, oldest first, and return how many more pods can be removed."""
        for replica_set in self.old:
            desired = replica_set["spec"]["replicas"]
            available = replica_set.get("status", {}).get("availableReplicas", 0)
            removable = desired - available if unhealthy_only else desired
            removed = min(budget, removable)
            if removed > 0:
                self._scale(replica_set, desired - removed)
                budget -= removed
        return budget

    def _prune_history(self) -> None:
        empty = [replica_set for replica_set in self.old if not replica_set["spec"]["replicas"]]
        for replica_set in empty[: max(0, len(empty) - self.spec["revisionHistoryLimit"])]:
            metadata = replica_set["metadata"]
            self.cluster.store.remove(REPLICA_SET, metadata["namespace"], metadata["name"])
            self.owned.remove(replica_set)

    # Writing

    def _replica_annotations(self) -> dict[str, str]:
        desired = self.spec["replicas"]
        return {
            DESIRED_REPLICAS_ANNOTATION: str(desired),
            MAX_REPLICAS_ANNOTATION: str(desired + self.surge),
        }

    def _scale(self, replica_set: KubernetesObject, replicas: int) -> None:
        before = replica_set["spec"]["replicas"]
        if before != replicas:
            changed = self._update_replica_set(
                replica_set, annotations=self._replica_annotations(), replicas=replicas
            )
            self._emit_scaling_event(changed, before, replicas)

    def _emit_scaling_event(self, replica_set: KubernetesObject, before: int, after: int) -> None:
        if before == after:
            return
        direction = "up" if after > before else "down"
        name = replica_set["metadata"]["name"]
        message = f"Scaled {direction} replica set {name} from {before} to {after}"
        store = self.cluster.store
        events.emit_event(
            store, DEPLOYMENT, self.deployment, "ScalingReplicaSet", message, source=EVENT_SOURCE
        )

    def _update_replica_set(
        self, before: KubernetesObject, *, annotations: dict[str, str], replicas: int | None = None
    ) -> KubernetesObject:
        metadata = dict(before["metadata"])
        metadata["annotations"] = {**(metadata.get("annotations") or {}), **annotations}
        after = {**before, "metadata": metadata}
        if replicas is not None:
            after["spec"] = {**before["spec"], "replicas": replicas}
        changed = writes.update(
            self.cluster.store, REPLICA_SET, before, after, writes.CONTROLLER_MANAGER
        )
        self.owned[self.owned.index(before)] = changed
        if self.new is before:
            self.new = changed
        return changed

    def counts(self) -> KubernetesObject:
        def total(name: str, replica_sets: list[KubernetesObject]) -> int:
            return sum(replica_set.get("status", {}).get(name, 0) for replica_set in replica_sets)

        newest = [self.new] if self.new is not None else []
        return {
            "replicas": total("replicas", self.owned),
            "updatedReplicas": total("replicas", newest),
            "readyReplicas": total("readyReplicas", self.owned),
            "availableReplicas": total("availableReplicas", self.owned),
            "newReplicaSet": self.new["metadata"]["name"] if self.new is not None else "",
        }

    def write_status(self) -> None:
        counts = self.counts()
        before = self.deployment.get("status", {})
        available = counts["availableReplicas"]
        is_available = available >= self.spec["replicas"] - self.max_unavailable
        conditions.update_available(self.conditions, available=is_available)
        if not self.spec.get("paused"):
            conditions.update_progressing(self.conditions, before, self.deployment, counts)
        conditions.update_replica_failure(self.conditions, self.new)
        del counts["newReplicaSet"]
        status: KubernetesObject = {"observedGeneration": self.deployment["metadata"]["generation"]}
        status |= {name: count for name, count in counts.items() if count}
        if missing := self.spec["replicas"] - available:
            status["unavailableReplicas"] = max(0, missing)
        status["conditions"] = self.conditions
        writes.update_status(self.cluster.store, DEPLOYMENT, self.deployment, status)
