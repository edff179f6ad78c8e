"""The versions and commits that one version of an artifact has and another lacks.

A version lists its commits since a base commit, which is usually an earlier version's. The lists along that
chain are everything reachable from the version, so the difference of two chains is ``git log a..b``.

Without a usable base, a version is assumed to include the one registered before it. A claim (see
``catalog.artifacts.claims``) can add to a change, but never marks anything that CI reported as deployed.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from catalog.artifacts.authors import BEFORE_STARTING_COMMIT_KEY
from catalog.artifacts.commits import MAX_COMMITS
from catalog.models import ArtifactKind, ArtifactVersion
from releases.contents.version_graph import VersionGraph, VersionNode, walk

NON_CUMULATIVE_KINDS: Final = frozenset(
    {ArtifactKind.MODEL, ArtifactKind.HOSTED_MODEL, ArtifactKind.DATASET}
)
"""Artifact kinds whose new version does not include the previous one."""

_OLD_CLI_MAX_COMMITS: Final = 200


@dataclass(frozen=True)
class IncludedVersion:
    """A version that a change adds or includes.

    Attributes:
        listed: all commits that it lists.
        commits: those that are not deployed.
        is_deployed: whether its own commit is deployed, as for a rebuild.
        is_base_deployed: whether its base or starting commit is known to be deployed.
    """

    node: VersionNode
    version: ArtifactVersion
    listed: Sequence[Mapping[str, Any]]
    commits: Sequence[Mapping[str, Any]]
    is_deployed: bool
    is_base_deployed: bool

    @property
    def is_truncated(self) -> bool:
        count = len(self.listed)
        return count == MAX_COMMITS or (count == _OLD_CLI_MAX_COMMITS and not self.node.is_exact)

    @property
    def omits_earlier_commits(self) -> bool:
        """Whether it lists nothing before the repository's starting commit, as older CLIs do."""
        return bool(self.node.start) and not (
            self.node.is_exact or self.is_base_deployed or self.is_deployed
        )

    @property
    def names_running_commit(self) -> bool:
        """Whether its history starts at a commit that is only said to run already."""
        return self.node.has_unreported_base and not (self.is_base_deployed or self.is_deployed)


@dataclass
class VersionDifference:
    """What a version adds to another.

    Attributes:
        included: the version itself and the skipped ones, newest first.
        built_commits: the added commits that some version was built from, also outside the source paths.
        is_assumed_deployed: whether the other includes it, if only by the order of registration.
    """

    included: list[IncludedVersion] = field(default_factory=list)
    built_commits: set[str] = field(default_factory=set)
    is_assumed_deployed: bool = False


def compare_versions(
    graph: VersionGraph, pairs: Sequence[tuple[int, int | None]], environment_id: int | None = None
) -> list[VersionDifference]:
    """Compare pairs of (version ID, deployed version ID); at most four queries.

    Args:
        environment_id: where a claim is deployed, CI's history counts from its last version there.
    """
    deployments = _load_deployments(graph, pairs, environment_id)
    comparisons = [
        _Comparison(
            graph, graph.nodes[ours], graph.get_original(theirs) if theirs else None, deployments
        )
        for ours, theirs in pairs
    ]
    graph.load_versions(node for comparison in comparisons for node in comparison.needed)
    return [comparison.get_difference() for comparison in comparisons]


def _load_deployments(
    graph: VersionGraph, pairs: Sequence[tuple[int, int | None]], environment_id: int | None
) -> list[VersionNode]:
    """Return CI's versions that were deployed, latest first, if a claim interrupts the history."""
    artifacts = {
        node.artifact_id
        for _, theirs in pairs
        if theirs
        for node in walk([graph.get_original(theirs)], _get_deployed_parents)
        if node.is_claim and node.previous_from_ci
    }
    if environment_id is None or not artifacts:
        return []
    ids = graph.get_deployed_ids(environment_id)
    nodes = (graph.get_original(pk) for pk in ids if pk in graph.nodes)
    return [node for node in nodes if node.artifact_id in artifacts and not node.is_claim]


def _get_deployed_parents(node: VersionNode) -> list[VersionNode]:
    if node.is_claim or node.rests_on_claim:
        return [parent for parent in node.parents if parent.is_claim]
    return node.parents


class _Comparison:
    """Compares two versions in two steps, so that the commit lists of all pairs load together."""

    def __init__(
        self,
        graph: VersionGraph,
        ours: VersionNode,
        theirs: VersionNode | None,
        deployments: Sequence[VersionNode],
    ) -> None:
        self._graph, self._ours = graph, ours
        heads = [theirs] if theirs else []
        # Continue below each claim with the version from CI that was deployed before it.
        for node in deployments if theirs else ():
            oldest = min(walk(heads[-1:], VersionNode.get_known_parents), key=_get_id)
            gap = heads[-1] if heads[-1].is_claim else oldest
            if not (gap.is_claim or gap.rests_on_claim):
                break
            if node.artifact_id == ours.artifact_id and node.pk < gap.pk:
                heads.append(node)
        self._known = walk(heads, VersionNode.get_known_parents)
        self._deployed = walk(heads, _get_deployed_parents)
        self._last_from_ci = next((node for node in heads if not node.is_claim), None)
        self._subtracted = self._known - walk([ours], VersionNode.get_known_parents)
        self.needed = walk([ours], self._get_parents) | self._subtracted | set(heads)

    def _get_parents(self, node: VersionNode) -> list[VersionNode]:
        if node in self._deployed:
            return []
        parents = [parent for parent in node.parents if parent not in self._deployed]
        if node.rests_on_claim:
            # CI reported nothing up to the claimed commit, so any of its builds may be in between.
            # The claim stays part of the change even if it is deployed.
            parents += [parent for parent in node.parents if parent.is_claim]
            fork = self._last_from_ci and (self._last_from_ci.base_version or self._last_from_ci)
            earlier = node.previous_from_ci
            while earlier and (not fork or earlier.pk > fork.pk):
                parents += [] if earlier in self._deployed else [earlier]
                earlier = earlier.previous_from_ci
        return parents

    def _get_deployed_commits(self, *, with_claims: bool) -> set[str]:
        commits: set[str] = set()
        for node in self._known:
            if with_claims or not node.is_claim:
                commits.update((node.commit, node.base, node.start))
                if node in self._subtracted:
                    commits |= self._graph.get_commit_ids(node)
        return commits - {""}

    def get_difference(self) -> VersionDifference:
        from_ci = self._get_deployed_commits(with_claims=False)
        from_anyone = self._get_deployed_commits(with_claims=True)

        def get_parents(node: VersionNode) -> list[VersionNode]:
            if not node.is_claim and (node.commit in from_ci or node.base in from_ci):
                return []
            return [
                row for row in self._get_parents(node) if row.is_claim or row.commit not in from_ci
            ]

        difference = VersionDifference(is_assumed_deployed=self._ours in self._deployed)
        for node in sorted(walk([self._ours], get_parents), key=_get_id, reverse=True):
            deployed = from_anyone if node.is_claim else from_ci
            is_deployed = node.commit in deployed
            listed = self._graph.get_commits(node)
            commits = [
                commit
                for commit in (() if is_deployed else listed)
                if commit["id"] not in deployed
                and not (BEFORE_STARTING_COMMIT_KEY in commit and node.start in deployed)
            ]
            difference.included.append(
                IncludedVersion(
                    node,
                    self._graph.versions[node.pk],
                    listed,
                    commits,
                    is_deployed=is_deployed,
                    is_base_deployed=(node.base or node.start) in from_ci,
                )
            )
            if not is_deployed:
                built = self._graph.get_commit_ids(node) & self._graph.built_commits
                difference.built_commits |= built - deployed
        return difference


def _get_id(node: VersionNode) -> int:
    return node.pk
