"""Version labels, and which of two versions of an artifact is the newer one.

Git ancestry decides where it is known, then the labels, and then the order of registration.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from semver import Version

from catalog.models import ArtifactVersion
from releases.contents.included_versions import NON_CUMULATIVE_KINDS
from releases.contents.label_order import compare_labels
from releases.contents.version_graph import VersionGraph, VersionNode, walk

# Git abbreviates hashes to seven or more characters, and about one in 27 of those has only digits.
_COMMIT_HASH: Final = re.compile(r"[0-9a-f]{7,}(?=$|[-+_])")
# Pre-releases in other schemes: 1.4.2rc1 and 1.4.2.dev1 (PEP 440), 1.4.2.RC1 and 1.4.2.0-SNAPSHOT (Maven).
_OTHER_PRERELEASE: Final = re.compile(
    r"\d\.\d+[._-]?(alpha|beta|preview|pre|rc|dev|snapshot|[abm](?=\d))(?![a-z])", re.IGNORECASE
)


@dataclass(frozen=True)
class VersionOrder:
    """Compares versions, given the pairs of IDs whose first descends from the second."""

    descents: frozenset[tuple[int, int]] = frozenset()

    def is_newer(self, version: ArtifactVersion, other: ArtifactVersion) -> bool:
        """Return whether the first is newer, or was registered later if that is unknown."""
        order = compare_labels(version.version, other.version) or version.pk - other.pk
        return self._decide(version, other, default=order > 0)

    def is_known_newer(self, version: ArtifactVersion, other: ArtifactVersion) -> bool:
        """Return whether ancestry or the labels show that the first is newer."""
        order = compare_labels(version.version, other.version)
        return self._decide(version, other, default=order > 0)

    def is_later(self, version: ArtifactVersion, other: ArtifactVersion) -> bool:
        """Return whether the first may have fixes that the second lacks, regardless of their labels."""
        return self._decide(version, other, default=version.pk > other.pk)

    def _decide(self, version: ArtifactVersion, other: ArtifactVersion, *, default: bool) -> bool:
        descends = (version.pk, other.pk) in self.descents
        return default if descends == ((other.pk, version.pk) in self.descents) else descends


def find_version_order(
    graph: VersionGraph, pairs: Iterable[tuple[ArtifactVersion, ArtifactVersion]]
) -> VersionOrder:
    """Look up the ancestry of the pairs; at most three queries.

    Two versions from Gatehouse 0.4.0 or earlier keep their order, which pending approvals rely on.
    """
    searches = []
    for first, second in pairs:
        is_legacy = first.registered_since is None and second.registered_since is None
        if is_legacy or not _is_ordered_by_commit(first, second):
            continue
        one, other = graph.get_original(first.pk), graph.get_original(second.pk)
        if one.is_claim == other.is_claim and one.commit and other.commit not in {"", one.commit}:
            ours, theirs = (walk([node], VersionNode.get_known_parents) for node in (one, other))
            searches.append(((first.pk, second.pk), other, ours - theirs))
            searches.append(((second.pk, first.pk), one, theirs - ours))
    graph.load_versions(
        node for _, ancestor, nodes in searches for node in (ancestor, *nodes) if node.has_list
    )
    return VersionOrder(
        frozenset(
            ids
            for ids, ancestor, nodes in searches
            if any(_contains(graph, node, ancestor.commit) for node in nodes)
        )
    )


def _is_ordered_by_commit(first: ArtifactVersion, second: ArtifactVersion) -> bool:
    """A model does not include an earlier one, but two labels of one model differ only in their commit."""
    return first.artifact.kind not in NON_CUMULATIVE_KINDS or first.digest == second.digest


def _contains(graph: VersionGraph, node: VersionNode, commit: str) -> bool:
    """Other clients can send the last release as the base, even if it is on another branch."""
    return commit in {node.start, *graph.get_commit_ids(node)} or (
        node.is_exact and commit == node.base
    )


def parse_semver(label: str) -> Version | None:
    """Return the label as a semantic version, or None. A ``v`` prefix and short forms are accepted."""
    if _COMMIT_HASH.match(label):
        return None
    try:
        return Version.parse(label.removeprefix("v"), optional_minor_and_patch=True)
    except ValueError:
        return None


def is_prerelease(label: str) -> bool:
    """Return whether the label marks a pre-release."""
    version = parse_semver(label)
    if version is None:
        return _OTHER_PRERELEASE.search(label) is not None
    return version.prerelease is not None
