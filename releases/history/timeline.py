"""The successful deployments of an environment, and the earlier good states that follow from them.

Each artifact has a stack of digests. Deploying a new digest pushes it. Deploying a digest that is already on
the stack undoes every digest above it. The top of the stack is the deployed content, and the digests below
it are the artifact's earlier good states. An environment's Helm values count as one more artifact.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import cached_property
from typing import Any, Final, NamedTuple, Self

from django.contrib.postgres.aggregates import ArrayAgg
from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Max, OuterRef, Q, Value
from django.db.models.functions import Coalesce, NullIf

from catalog.models import ArtifactVersion, Environment
from models_registry.models import AliasOrder, Finding
from models_registry.models.finding import VULNERABILITY_KIND
from releases.hooks import TARGET_NOT_APPLIED
from releases.models import ChangeKind, ChangeRequest, Release
from releases.models.artifact_retirement import ArtifactRetirement
from releases.states import ChangeRequestState

VALUES: Final = 0
"""Stands for the Helm values where an artifact ID is expected."""

_UNSUCCESSFUL = (
    ChangeRequestState.FAILED,
    ChangeRequestState.ERRORED,
    ChangeRequestState.ABORTED_BY_FREEZE,
)


class DeployedItem(NamedTuple):
    """An artifact version that a deployment applied."""

    version_id: int
    name: str
    label: str
    kind: str
    source_id: int
    """The ordinary release that it came from."""


@dataclass(frozen=True)
class DeployedChange:
    """A change request that was deployed successfully."""

    number: int
    kind: str
    deployed_at: datetime
    release_id: int
    content_digest: str
    digests: Mapping[int, str]
    """By artifact ID, without the artifacts that the target did not apply."""
    items: Mapping[int, DeployedItem]
    """The same artifacts, without the values."""
    release_name: str
    is_composed: bool
    base_id: int | None
    not_applied: Sequence[int]
    retired: Sequence[int] = ()
    """The artifacts that were retired from the environment after it."""

    def has_content_of(self, release: Release) -> bool:
        """A copy of a composed release lacks its sources, so it does not share its history."""
        if self.is_composed:
            return self.release_id == release.pk
        return self.content_digest == release.content_digest

    def completes(self, other: "DeployedChange") -> bool:
        """Return whether this is the other change, or applies the items of its release that it left out."""
        return self is other or (self.release_id == other.release_id and bool(other.not_applied))

    @property
    def label(self) -> str:
        """The name of the change request, such as ``CR-12``."""
        return f"CR-{self.number}"


State = Mapping[int, DeployedChange]
"""What ran at one time: the latest deployment of each artifact, and of the values."""


class DeploymentHistory:
    """The deployment history of one environment."""

    def __init__(self, deployments: Iterable[DeployedChange]) -> None:
        """Replay the deployments, which are ordered oldest first."""
        self._deployments = list(deployments)
        self._stacks: dict[int, dict[str, DeployedChange]] = defaultdict(dict)
        self._last_change: dict[int, DeployedChange] = {}
        self._ended_by: dict[tuple[int, str], DeployedChange] = {}
        self.retired: set[int] = set()
        for deployment in self._deployments:
            for artifact_id, digest in deployment.digests.items():
                self._apply(deployment, artifact_id, digest)
        latest = {pk: row for row in self._deployments for pk in row.items}
        self.retired = {pk for pk, row in latest.items() if pk in row.retired}
        for pk in self.retired:
            del self._last_change[pk]

    @classmethod
    def load(cls, environment_id: int, artifact_ids: Collection[int] | None = None) -> Self:
        """Read the history of all artifacts, or of the given ones, in one query."""
        version = "release__items__artifact_version"
        artifact = f"{version}__artifact"
        requests = ChangeRequest.objects.filter(
            environment=environment_id, deployed_at__isnull=False
        )
        if artifact_ids is not None:
            requests = requests.filter(
                Q(**{f"{artifact}__in": artifact_ids}) | Q(helm_values__isnull=False)
            )
        name = Coalesce(NullIf(f"{artifact}__registry_name", Value("")), f"{artifact}__name")
        retirements = ArtifactRetirement.objects.filter(
            environment=environment_id, retired_at__gt=OuterRef("deployed_at")
        )
        rows = (
            requests.values(
                "number", "kind", "deployed_at", "not_applied", "helm_values__digest", "release",
                "release__content_digest", "release__version", "release__composed_for", "release__base",
            )
            .annotate(
                artifacts=ArrayAgg(artifact),
                digests=ArrayAgg(f"{version}__digest"),
                versions=ArrayAgg(version),
                names=ArrayAgg(name),
                labels=ArrayAgg(f"{version}__version"),
                kinds=ArrayAgg(f"{artifact}__kind"),
                sources=ArrayAgg(Coalesce("release__items__source", "release")),
                retired=ArraySubquery(retirements.values("artifact")),
            )
            .order_by("deployed_at", "number")
        )  # fmt: skip
        has_values = (artifact_ids is None or VALUES in artifact_ids) and any(
            row["helm_values__digest"] is not None for row in rows
        )
        changes, values, aliased = [], "", _find_moved_aliases(environment_id, rows)
        for row in rows:
            skipped = [pk for pk in row["not_applied"] if (row["number"], pk) not in aliased]
            own_values: str | None = row.get("helm_values__digest")
            values = values if own_values is None else own_values
            digests, items = {VALUES: values} if has_values else {}, {}
            for pk, digest, *item in zip(
                row["artifacts"], row["digests"], row["versions"], row["names"], row["labels"],
                row["kinds"], row["sources"], strict=True,
            ):  # fmt: skip
                if pk not in skipped and (artifact_ids is None or pk in artifact_ids):
                    digests[pk], items[pk] = digest, DeployedItem(*item)
            if row["deployed_at"] is not None and digests:
                changes.append(
                    DeployedChange(
                        number=row["number"],
                        kind=row["kind"],
                        deployed_at=row["deployed_at"],
                        release_id=row["release"],
                        content_digest=row["release__content_digest"],
                        digests=digests,
                        items=items,
                        release_name=row["release__version"],
                        is_composed=row["release__composed_for"] is not None,
                        base_id=row["release__base"],
                        not_applied=skipped,
                        retired=row["retired"],
                    )
                )
        return cls(changes)

    def _apply(self, deployment: DeployedChange, artifact_id: int, digest: str) -> None:
        stack, current = self._stacks[artifact_id], self.current_digest(artifact_id)
        if digest == current:
            return
        if current is not None:
            self._ended_by[artifact_id, current] = deployment
        self._last_change[artifact_id] = deployment
        stack.setdefault(digest, deployment)
        while next(reversed(stack)) != digest:
            self._ended_by[artifact_id, stack.popitem()[0]] = deployment

    def current_digest(self, artifact_id: int) -> str | None:
        """Return the deployed digest of an artifact, or None if it was never deployed or is retired."""
        if artifact_id in self.retired:
            return None
        return next(reversed(self._stacks[artifact_id]), None)

    def last_change(self, artifact_ids: Iterable[int] | None = None) -> DeployedChange | None:
        """Return the latest deployment that changed the digest of any artifact, or of a given one."""
        ids = self._last_change if artifact_ids is None else artifact_ids
        changes = [self._last_change[pk] for pk in ids if pk in self._last_change]
        return max(changes, key=lambda change: (change.deployed_at, change.number), default=None)

    def find_next_to_undo(self, artifact_id: int | None = None) -> set[int]:
        """Return the artifacts of the latest change, or of the latest change of one artifact.

        After a rollback, that is the latest change that is still in effect and replaced something.
        """
        last = self.last_change(None if artifact_id is None else [artifact_id])
        if last is None:
            return set()
        if last.kind != ChangeKind.ROLLBACK:
            return {pk for pk, change in self._last_change.items() if last.completes(change)}
        origins = {
            pk: next(reversed(stack.values()))
            for pk, stack in self._stacks.items()
            if len(stack) > 1 and pk not in self.retired
        }
        candidates = (change for pk, change in origins.items() if artifact_id in {None, pk})
        latest = max(
            candidates, key=lambda change: (change.deployed_at, change.number), default=None
        )
        return {pk for pk, change in origins.items() if change is latest}

    def changes(self, digests: Mapping[int, str]) -> set[int]:
        """Return the artifacts that would change if these digests were deployed."""
        return {pk for pk, digest in digests.items() if digest != self.current_digest(pk)}

    @cached_property
    def states(self) -> Sequence[tuple[DeployedChange, State]]:
        """Each deployment and the state that it left, newest first."""
        states, state = [], dict[int, DeployedChange]()
        for deployment in self._deployments:
            state = state | dict.fromkeys(deployment.digests, deployment)
            states.append((deployment, state))
        return states[::-1]

    @cached_property
    def current_items(self) -> Mapping[int, DeployedItem]:
        """The last deployed version of each artifact, including retired ones."""
        return {pk: item for row in self._deployments for pk, item in row.items.items()}

    def deployments_of(self, release: Release) -> list[DeployedChange]:
        """Return the deployments of this content, oldest first."""
        return [row for row in self._deployments if row.has_content_of(release)]

    def values_after(self, request: ChangeRequest) -> str | None:
        """Return the digest of the values that a deployed request left; None if there never were any."""
        at = request.deployed_at
        earlier = (row for row in reversed(self._deployments) if at and row.deployed_at <= at)
        return next((row.digests.get(VALUES) for row in earlier), None)

    def left_behind(
        self, digests: Mapping[int, str], *, restorable: bool = True
    ) -> list[DeployedItem]:
        """Return the items that would stay, although the change that deployed them would be undone.

        Args:
            restorable: whether to return those with an earlier good version, or those without one.
        """
        undone = [self._last_change[pk] for pk in self.changes(digests) if pk in self._last_change]
        return [
            change.items[pk]
            for pk, change in self._last_change.items()
            if pk not in {VALUES, *digests}
            and any(map(change.completes, undone))
            and (len(self._stacks[pk]) > 1) == restorable
        ]

    def find_skipped(self, digests: Mapping[int, str]) -> list[str]:
        """Return the earlier good versions that lie between these digests and the deployed ones."""
        skipped = []
        for pk in self.changes(digests) - {VALUES}:
            stack = self._stacks[pk]
            if digests[pk] in stack:
                between = list(stack.values())[list(stack).index(digests[pk]) + 1 : -1]
                skipped += [f"{row.items[pk].name} {row.items[pk].label}" for row in between]
        return sorted(skipped)

    def undone(self, digests: Mapping[int, str]) -> dict[int, DeployedChange]:
        """Return the digests that are not an earlier good state: artifact ID to the undoing deployment.

        A regular release can move one artifact forward and revert another, such as a values file. Rolling
        that release back as a whole restores both, so the reverted artifact does not count as undone.
        """
        ended = {
            pk: self._ended_by[pk, digests[pk]]
            for pk in self.changes(digests)
            if (pk, digests[pk]) in self._ended_by
        }
        earlier = {pk for pk in ended if digests[pk] in self._stacks[pk]}
        reversed_too = {ended[pk].number for pk in earlier if ended[pk].kind != ChangeKind.ROLLBACK}
        return {
            pk: deployment
            for pk, deployment in ended.items()
            if pk not in earlier and deployment.number not in reversed_too
        }

    def rollback_targets(self) -> Iterator[DeployedChange]:
        """Yield the deployments whose release is an earlier good state, newest first."""
        for deployment in reversed(self._deployments):
            if self.changes(deployment.digests) and not self.undone(deployment.digests):
                yield deployment


def _find_moved_aliases(
    environment_id: int, rows: Iterable[Mapping[str, Any]]
) -> set[tuple[int, int]]:
    """Return the request and artifact of each alias that moved although its model was not applied.

    A service may load that alias, so a rollback moves it back, unless the target would apply the model.
    """
    skipped: dict[int, list[int]] = defaultdict(list)
    for row in rows:
        for pk in row["artifacts"]:
            if pk in row["not_applied"]:
                skipped[pk].append(row["number"])
            else:
                skipped.pop(pk, None)
    pairs = {(number, pk) for pk, numbers in skipped.items() for number in numbers}
    orders = AliasOrder.objects.filter(
        environment=environment_id, model__artifact__in=list(skipped)
    )
    moved = orders.order_by("pk").values_list(
        "change_request", "model__artifact", "version__artifact_version"
    )
    latest = {pk: version for number, pk, version in moved if (number, pk) in pairs}
    if not latest:
        return set()
    versions = ArtifactVersion.objects.filter(pk__in=latest.values()).select_related("artifact")
    unbound = TARGET_NOT_APPLIED.load()(
        list(versions), Environment.objects.get(pk=environment_id), None
    )
    return pairs & {(number, pk) for number, pk, _ in moved if pk in unbound}


def find_rollback_values(release: Release, environment: Environment) -> str | None:
    """Return the digest of the values in the newest earlier good state with this release.

    Returns None if there is no such state, or the environment has never had values.
    """
    artifact_ids = release.artifact_versions.values_list("artifact", flat=True)
    timeline = DeploymentHistory.load(environment.pk, [VALUES, *artifact_ids])
    states = (target for target in timeline.rollback_targets() if target.has_content_of(release))
    composed = timeline.values_after(release.restores) if release.restores else None
    return next((state.digests.get(VALUES) for state in states), composed)


def may_have_diverged(environment: Environment) -> bool:
    """Return whether there is an open finding, or the last deployment did not succeed."""
    if (
        Finding.objects.unsettled()
        .filter(environment=environment)
        .exclude(kind__in=("alert", "monitoring", "shared_destination", VULNERABILITY_KIND))
        .exists()
    ):
        return True
    return has_failed_since_last_success(environment)


def has_failed_since_last_success(environment: Environment) -> bool:
    """Return whether a deployment failed after the last successful one, which must exist."""
    requests = ChangeRequest.objects.filter(environment=environment)
    last_success = requests.aggregate(at=Max("deployed_at"))["at"]
    return requests.filter(state__in=_UNSUCCESSFUL, state_since__gte=last_success).exists()
