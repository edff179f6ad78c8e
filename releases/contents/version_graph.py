"""Link each version of an artifact to the earlier versions that it builds on."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from django.db.models import Case, QuerySet, TextField, When
from django.db.models.fields.json import KeyTextTransform, KeyTransform
from django.db.models.functions import Coalesce
from django.utils.functional import cached_property

from catalog.models import ArtifactVersion, CommitList
from catalog.models.artifact import NULL_COMMIT, REPORTED_BY_CI
from common.db.compiled_query import compiled_query, compiled_values
from releases.state_history.reader import find_deployed_version_ids


@dataclass(eq=False, slots=True)
class VersionNode:
    """A version's place in the history, without its authors and commits.

    Attributes:
        declared_base: the base as a user may have edited it.
        is_exact: whether the client took the range from Git, so that nothing has to be assumed.
        oldest_commit: the last listed commit of a version without a base.
        base_version: the version with the base commit. For a version from CI, it is never a claim.
        parents: the versions that it includes or is assumed to include.
        rests_on_claim: whether CI counted from a commit that only a claim has, as older CLIs do.
    """

    pk: int
    artifact_id: int
    digest: str
    commit: str
    declared_base: str
    registered_base: str
    start: str
    is_claim: bool
    has_list: bool
    is_exact: bool
    oldest_commit: str | None
    base_version: VersionNode | None = field(default=None, repr=False)
    previous_from_ci: VersionNode | None = field(default=None, repr=False)
    parents: list[VersionNode] = field(default_factory=list, repr=False)
    rests_on_claim: bool = False

    @property
    def base(self) -> str:
        """The commit that it was registered since; empty for none."""
        return "" if self.registered_base == NULL_COMMIT else self.registered_base

    @property
    def has_unreported_base(self) -> bool:
        return bool(self.base) and self.base_version is None

    def get_known_parents(self) -> list[VersionNode]:
        """Return the base version, unless only a claim links this version to CI's history."""
        base = self.base_version
        return [base] if base and base.is_claim == self.is_claim else []


def walk(
    heads: Iterable[VersionNode], get_parents: Callable[[VersionNode], Iterable[VersionNode]]
) -> set[VersionNode]:
    """Return the heads and every version that is reachable from them."""
    reached, pending = set(), list(heads)
    while pending:
        if (node := pending.pop()) not in reached:
            reached.add(node)
            pending += get_parents(node)
    return reached


class VersionGraph:
    """The versions of some artifacts. It loads lazily and caches, so it must be short-lived."""

    def __init__(self, pairs: Iterable[tuple[ArtifactVersion, int | None]]) -> None:
        """Take the pairs of (version, deployed version ID) to compare. None needs the whole history."""
        self._pairs = list(pairs)
        self.versions: dict[int, ArtifactVersion] = {}
        self._deployed_ids: dict[int, list[int]] = {}

    @cached_property
    def nodes(self) -> dict[int, VersionNode]:
        """The versions by ID, oldest first; at most two queries.

        Usually CI's versions lead straight back to the deployed one, and older ones are not read.
        """
        pairs = [(row, pk) for row, pk in self._pairs if pk and pk < row.pk and row.authors_since]
        if len(pairs) == len(self._pairs):
            oldest: dict[int, int] = {}
            for row, pk in pairs:
                oldest[row.artifact_id] = min(pk, oldest.get(row.artifact_id, pk))
            nodes = self._load_nodes(oldest)
            if all(
                not nodes[pk].is_claim
                and nodes[pk] in walk([nodes[row.pk]], VersionNode.get_known_parents)
                for row, pk in pairs
            ):
                return nodes
        return self._load_nodes({row.artifact_id: 0 for row, _ in self._pairs})

    def covers(self, pairs: Iterable[tuple[ArtifactVersion, int | None]]) -> bool:
        """Return whether it has the versions for comparing these pairs."""
        return set(pairs) <= set(self._pairs)

    def _load_nodes(self, oldest: Mapping[int, int]) -> dict[int, VersionNode]:
        """Load each artifact's versions, from the one with the given ID."""
        rows = _load_node_fields(list(oldest), min(oldest.values())) if oldest else ()
        nodes = {row[0]: VersionNode(*row) for row in rows if row[0] >= oldest[row[1]]}
        linkers: dict[int, _Linker] = defaultdict(_Linker)
        for node in nodes.values():
            linkers[node.artifact_id].add(node)
        for node in nodes.values():
            linkers[node.artifact_id].link_later_base(node)
        return nodes

    @cached_property
    def built_commits(self) -> set[str]:
        return {node.commit for node in self.nodes.values()} - {""}

    @cached_property
    def _originals(self) -> dict[tuple[int, str], VersionNode]:
        ordered = sorted(self.nodes.values(), key=lambda node: node.is_claim)
        return {(node.artifact_id, node.digest): node for node in reversed(ordered)}

    def get_original(self, pk: int) -> VersionNode:
        """Return the version or, for a claim, the first registration of its digest, preferably by CI."""
        node = self.nodes[pk]
        return self._originals[node.artifact_id, node.digest] if node.is_claim else node

    def load_versions(self, nodes: Iterable[VersionNode]) -> None:
        """Add the versions to ``versions``, with their commits; at most one query."""
        if missing := {node.pk for node in nodes} - self.versions.keys():
            self.versions |= {row.pk: row for row in _load_versions(sorted(missing))}

    def get_deployed_ids(self, environment_id: int) -> list[int]:
        """Return the versions of each deployment to the environment, latest first; at most one query."""
        if environment_id not in self._deployed_ids:
            artifacts = {row.artifact_id for row, _ in self._pairs}
            self._deployed_ids[environment_id] = find_deployed_version_ids(
                environment_id, artifacts
            )
        return self._deployed_ids[environment_id]

    def get_commits(self, node: VersionNode) -> Sequence[Mapping[str, Any]]:
        """Return the listed commits of a version, which must be loaded if it has a list."""
        row = self._get_commit_list(node)
        return row.commits if row else []

    def get_commit_ids(self, node: VersionNode) -> set[str]:
        """Return the IDs of a version's commits, including those outside its source paths."""
        row = self._get_commit_list(node)
        others = (row.other_commits if row else None) or ()
        return {node.commit, *others, *(commit["id"] for commit in self.get_commits(node))}

    def get_changed_paths(self, node: VersionNode) -> Sequence[str] | None:
        """Return the files in which a loaded version differs from its base, if CI has shown them."""
        row = self._get_commit_list(node)
        return row.changed_paths if row and not row.version.token_commit else None

    def _get_commit_list(self, node: VersionNode) -> CommitList | None:
        return getattr(self.versions[node.pk], "commit_list", None) if node.has_list else None


@compiled_query("artifact", "commit_list")
def _load_versions(ids: list[int]) -> QuerySet[ArtifactVersion]:
    return ArtifactVersion.objects.filter(pk__in=ids).order_by()


@compiled_values
def _load_node_fields(artifacts: list[int], first_id: int) -> QuerySet[ArtifactVersion, Any]:
    """Select the fields of ``VersionNode``."""
    oldest = KeyTextTransform("id", KeyTransform("-1", "commit_list__commits"))
    versions = ArtifactVersion.objects.annotate(base=Coalesce("registered_since", "authors_since"))
    return versions.filter(artifact__in=artifacts, pk__gte=first_id).order_by("pk").values_list(
        "pk", "artifact", "digest", "commit", "authors_since", "base", "starting_commit",
        Case(When(REPORTED_BY_CI, then=False), default=True),
        Case(When(commit_list__isnull=False, then=True), default=False),
        Case(When(commit_list__other_commits__isnull=False, then=True), default=False),
        Case(When(base="", then=oldest), output_field=TextField()),
    )  # fmt: skip


class _Linker:
    """Sets the parents of one artifact's versions, in the order of registration."""

    def __init__(self) -> None:
        self._previous: VersionNode | None = None
        self._previous_from_ci: VersionNode | None = None
        self._reported: dict[str, VersionNode] = {}
        self._claimed: dict[str, list[VersionNode]] = {}
        self._first_from: dict[tuple[bool, str], VersionNode] = {}

    def add(self, node: VersionNode) -> None:
        node.previous_from_ci = self._previous_from_ci
        node.parents = [parent for parent in self._find_parents(node) if parent]
        if node.is_claim:
            node.parents += filter(None, (self._reported.get(node.commit), self._previous_from_ci))
        else:
            self._previous_from_ci = node
        self._previous = node
        if node.commit and node.is_claim:
            self._claimed.setdefault(node.commit, []).append(node)
        elif node.commit and (
            node.has_list or not getattr(self._reported.get(node.commit), "has_list", False)
        ):
            self._reported[node.commit] = node

    def link_later_base(self, node: VersionNode) -> None:
        """Link a base that was registered after the version, as when CI repeats an older claim."""
        if (
            node.has_unreported_base
            and not node.is_claim
            and node.base != node.commit
            and (base := self._reported.get(node.base))
        ):
            node.base_version, node.parents, node.rests_on_claim = base, [base], False

    def _find_parents(self, node: VersionNode) -> Sequence[VersionNode | None]:
        base = node.base
        if base in self._reported:
            node.base_version = self._reported[base]
            return [node.base_version]
        claims = self._claimed.get(base, [])
        if claims and node.is_claim:
            node.base_version = claims[-1]
            return claims
        if claims and not node.is_exact:
            node.rests_on_claim = True
            return claims
        # Lists that start at the same commit are siblings: neither continues the other.
        origin = base or node.oldest_commit
        first = self._first_from.setdefault((node.is_claim, origin), node) if origin else node
        if node.is_exact or node.start or node.registered_base == NULL_COMMIT:
            return []
        return [self._previous, self._previous_from_ci] if first is node else first.parents
