"""Compare each requested version, and the other registrations of its digest, with the deployed one."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from catalog.artifacts.identity import SameContent, find_same_content, shares_digest
from catalog.models import ArtifactVersion
from releases.contents.author_credits import has_claimed_authors
from releases.contents.included_versions import (
    NON_CUMULATIVE_KINDS,
    IncludedVersion,
    compare_versions,
)
from releases.contents.version_changes import VersionChange
from releases.contents.version_graph import VersionGraph, VersionNode

type Registration = tuple[VersionChange, ArtifactVersion]
"""A changed item, and one version that has its digest."""


class AddedContent(NamedTuple):
    """What the changed items add, whether or not it was approved before.

    Attributes:
        included: by ID, the versions between the deployed and the requested ones.
        whole: the registrations without a history to compare, such as those of models.
        commits: ID → title.
    """

    graph: VersionGraph
    registrations: list[Registration]
    included: dict[int, IncludedVersion]
    whole: list[Registration]
    commits: dict[str, str]


def find_added_content(environment_id: int, changed: Sequence[VersionChange]) -> AddedContent:
    same = find_same_content([step.to for step in changed])
    graph = changed[0].graph
    # Another registration can be older than the versions that the shared graph has read.
    if graph is None or any(same.values()):
        graph = VersionGraph((step.to, None) for step in changed)
    registrations = _find_registrations(changed, same, graph)
    compared = [(step, row) for step, row in registrations if _is_compared(step, row, graph)]
    included, built_commits = _compare(environment_id, compared, graph)
    whole = [(step, row) for step, row in registrations if not _is_compared(step, row, graph)]
    whole_commits = [version.commit for _, version in whole if version.commit]
    commits = _add_titles([*whole_commits, *built_commits], included.values())
    return AddedContent(graph, registrations, included, whole, commits)


def _compare(
    environment_id: int, registrations: Sequence[Registration], graph: VersionGraph
) -> tuple[dict[int, IncludedVersion], list[str]]:
    """Return the included versions by ID, and the commits that they were built from."""
    pairs = [(version.pk, step.deployed_id) for step, version in registrations]
    differences = compare_versions(graph, pairs, environment_id)
    included = {}
    built_commits = []
    for (step, version), difference in zip(registrations, differences, strict=True):
        if _is_superseded(version, graph.nodes[step.to.pk], graph):
            continue
        for row in difference.included:
            included[row.node.pk] = row
        built_commits += sorted(difference.built_commits)
    return included, built_commits


def _add_titles(commit_ids: Iterable[str], included: Iterable[IncludedVersion]) -> dict[str, str]:
    """Return these and the listed commits with their titles. CI's title replaces a claimed one."""
    titles = dict.fromkeys(commit_ids, "")
    for row in sorted(included, key=lambda row: not row.node.is_claim):
        for commit in row.commits:
            titles[commit["id"]] = commit["title"]
    return titles


def _find_registrations(
    steps: Sequence[VersionChange], same: SameContent, graph: VersionGraph
) -> list[Registration]:
    """Return each requested version with the earlier registrations of its digest, and CI's of a claim's."""
    return [
        (step, row)
        for step in steps
        if step.changes_content or step.to.commit or not graph.nodes[step.to.pk].is_claim
        for row in (step.to, *(same[step.to.pk] if step.changes_content else ()))
        if shares_digest(step.to, row)
        and (row.pk <= step.to.pk or row.pk == graph.get_original(step.to.pk).pk)
    ]


def _is_compared(step: VersionChange, version: ArtifactVersion, graph: VersionGraph) -> bool:
    """Return whether a registration of the requested digest has a history to compare."""
    if version.artifact_id != step.to.artifact_id or version.artifact.kind in NON_CUMULATIVE_KINDS:
        return False
    return graph.get_original(version.pk).pk == version.pk


def _is_superseded(version: ArtifactVersion, requested: VersionNode, graph: VersionGraph) -> bool:
    """Return whether CI registered the digest again, with an exact history that has this one's commit."""
    node = graph.nodes[version.pk]
    if node is requested or node.is_claim or requested.is_claim or has_claimed_authors(version):
        return False
    return requested.is_exact and node.has_list and node.commit in graph.get_commit_ids(requested)
