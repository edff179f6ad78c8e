"""What a rollback deploys to return to an earlier state. Planning writes nothing."""

from collections.abc import Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from datetime import datetime
from itertools import takewhile

from catalog.models import ArtifactVersion
from common.text_lists import join_first
from releases.history.timeline import VALUES, DeployedChange, DeployedItem, DeploymentHistory, State
from releases.models import Release


@dataclass(frozen=True)
class RollbackPlan:
    """Versions that ran together, and the values that they ran with.

    Attributes:
        state: the deployment that each of them comes from.
        after: the deployment that left this state.
        is_whole_release: whether they are exactly what that deployment applied.
        release: its release, once loaded. Without one, the submission composes a release.
    """

    state: State
    after: DeployedChange
    is_whole_release: bool = False
    release: Release | None = None

    @property
    def digests(self) -> Mapping[int, str]:
        return {pk: change.digests[pk] for pk, change in self.state.items()}

    @property
    def items(self) -> Mapping[int, DeployedItem]:
        return {pk: change.items[pk] for pk, change in self.state.items() if pk != VALUES}

    @property
    def version_ids(self) -> list[int]:
        return [item.version_id for item in self.items.values()]

    @property
    def key(self) -> str:
        """Identifies the plan in a form."""
        return "-".join(map(str, [self.after.number, *sorted(self.version_ids)]))

    @property
    def release_ids(self) -> set[int]:
        """The releases whose quarantine rules this plan out."""
        if self.is_whole_release and self.after.base_id:
            return {self.after.release_id, self.after.base_id}
        deployed = {self.state[pk].release_id for pk in self.items} or {self.after.release_id}
        return deployed | {item.source_id for item in self.items.values()}

    @property
    def since(self) -> datetime:
        """When the first of its deployments finished."""
        return min(change.deployed_at for change in self.state.values())

    @property
    def name(self) -> str:
        return self.release.version if self.release else f"the state after {self.after.label}"

    def load_versions(self) -> list[ArtifactVersion]:
        """Return the versions that the request will have."""
        versions = ArtifactVersion.objects.select_related("artifact")
        if self.release:
            return list(versions.filter(releases=self.release))
        return list(versions.filter(pk__in=self.version_ids))


def iter_rollback_plans(
    history: DeploymentHistory, artifact_ids: AbstractSet[int]
) -> Iterator[RollbackPlan]:
    """Yield a plan for each earlier good state in which any of the artifacts differed, newest first."""
    for index, (_, state) in enumerate(history.states):
        digests = {pk: state[pk].digests[pk] for pk in artifact_ids if pk in state}
        if changed := history.changes(digests):
            plan = _plan(history, history.states[index:], changed, with_values=True)
            if not history.undone(plan.digests):
                yield plan


def plan_redeployment(history: DeploymentHistory, artifact_ids: AbstractSet[int]) -> RollbackPlan:
    """Return the plan that applies the current versions of these deployed artifacts again."""
    return _plan(history, history.states, artifact_ids, with_values=False)


def describe_rollback(plan: RollbackPlan, history: DeploymentHistory) -> list[tuple[str, str]]:
    """Return the name and the effect for each item of the plan and of the latest change."""
    changes, items = history.changes(plan.digests), plan.items
    replaced = history.find_next_to_undo()
    rows = []
    for pk, current in history.current_items.items():
        if pk in changes & history.retired:
            rows.append((current.name, f"was retired, and returns at {items[pk].label}"))
        elif pk in changes:
            rows.append((current.name, f"{current.label} → {items[pk].label}"))
        elif pk in items:
            rows.append((current.name, f"stays at {current.label}"))
        elif pk in replaced:
            rows.append((current.name, f"stays at {current.label} (no earlier version to restore)"))
    rows.sort()
    if VALUES in changes:
        rows.append(("Helm values", f"return to those of {plan.after.label}"))
    if skipped := history.find_skipped(plan.digests):
        rows.append(
            ("Skipped", f"{join_first(skipped)}, because of a quarantine or a deleted model")
        )
    return rows


def _plan(
    history: DeploymentHistory,
    states: Sequence[tuple[DeployedChange, State]],
    required: AbstractSet[int],
    *,
    with_values: bool,
) -> RollbackPlan:
    """Return the required artifacts as in the first state, as one deployed release if possible."""
    after, state = states[0]

    def is_same(change: DeployedChange, pk: int) -> bool:
        if pk == VALUES:
            return not with_values or change.digests[pk] == state[pk].digests[pk]
        return change.items[pk].version_id == state[pk].items[pk].version_id

    for change, _ in takewhile(
        lambda row: all(pk in row[1] and is_same(row[1][pk], pk) for pk in required), states
    ):
        if required <= change.digests.keys() and all(is_same(change, pk) for pk in change.digests):
            return RollbackPlan(
                dict.fromkeys(change.digests, change), change, is_whole_release=True
            )
    # Artifacts that were released together go back together. The newest of their releases is included
    # as a whole, because Helm needs its chart and images.
    related = set(required)
    while more := {other for pk in related for other in state[pk].items} - related:
        related |= more
    newest = max((state[pk] for pk in related), key=lambda change: change.deployed_at)
    changed = history.changes({pk: state[pk].digests[pk] for pk in related})
    return RollbackPlan({pk: state[pk] for pk in {*required, *changed, *newest.digests}}, after)
