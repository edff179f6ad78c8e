"""Find the versions, commits and authors that a release adds to an environment.

The commits are those reachable from the new version and not from the deployed one; see
``releases.contents.included_versions``.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace

from catalog.artifacts.identity import SameContent, find_same_content, shares_digest
from catalog.models import ArtifactVersion
from catalog.models.artifact import NULL_COMMIT
from releases.contents.author_credits import (
    AuthorCredit,
    cover_replaced_prompts,
    credit_included_versions,
    credit_whole,
    has_claimed_authors,
    is_protected,
    merge_credits,
)
from releases.contents.earlier_requests import EarlierRequests
from releases.contents.included_versions import (
    NON_CUMULATIVE_KINDS,
    IncludedVersion,
    compare_versions,
)
from releases.contents.past_decisions import (
    find_approved_artifacts,
    find_disputed_artifacts,
    find_repeated_report_only,
    find_retired_ids,
)
from releases.contents.version_changes import VersionChange
from releases.contents.version_graph import VersionGraph, VersionNode, walk


@dataclass(frozen=True)
class ChangeHistory:
    """What a release adds to an environment.

    Attributes:
        versions: the versions that it adds or includes.
        commits: ID → title of the commits that it adds.
        claimed_starts: the versions whose commits are counted from an unverified starting commit.
        unlisted_starts: those that do not list the commits up to the repository's starting commit.
        contradicted: the versions that a CI job for another commit registered.
        included: the versions with a history whose authors count.
        whole: the others whose authors count, such as models, each with the ID of its item's artifact.
        returning: the artifacts whose authors count although their commit is deployed.
    """

    credits: Sequence[AuthorCredit]
    versions: Sequence[ArtifactVersion]
    commits: Mapping[str, str]
    claimed_starts: Sequence[IncludedVersion] = ()
    unlisted_starts: Sequence[IncludedVersion] = ()
    contradicted: Sequence[ArtifactVersion] = ()
    included: Sequence[IncludedVersion] = ()
    whole: Sequence[tuple[int, ArtifactVersion]] = ()
    returning: Collection[int] = ()

    def get_included(self, step: VersionChange) -> list[IncludedVersion]:
        return [row for row in self.included if row.node.artifact_id == step.to.artifact_id]


def find_change_history(
    environment_id: int,
    steps: Sequence[VersionChange],
    requests: EarlierRequests | None = None,
    *,
    is_disputed: bool = False,
    counts_rebuilds: bool = True,
) -> ChangeHistory:
    """Return the versions, commits and authors that the release adds to the environment.

    The number of queries does not depend on the number of items, versions or commits.

    Args:
        is_disputed: count the authors even if the content was approved there before.
        counts_rebuilds: whether a new build of a deployed commit keeps that commit's authors.
    """
    # Repeating a report-only deployment is its first approval, so its authors count.
    repeated = list(dict.fromkeys(row.version for row in find_repeated_report_only(steps)))
    repeated_items = [(version.artifact_id, version) for version in repeated]
    changed = [step for step in steps if step.changes_content_or_commit]
    if not changed:
        return ChangeHistory(credit_whole(repeated_items), repeated, {}, whole=repeated_items)
    same = find_same_content([step.to for step in changed])
    graph = changed[0].graph
    # Another registration can be older than the versions that the shared graph has read.
    if graph is None or any(same.values()):
        graph = VersionGraph((step.to, None) for step in changed)
    registrations = _find_registrations(changed, same, graph)
    walks = [(step, row) for step, row in registrations if _is_compared(step, row, graph)]
    pairs = [(row.pk, step.deployed_id) for step, row in walks]
    differences = [
        difference
        for (step, row), difference in zip(
            walks, compare_versions(graph, pairs, environment_id), strict=True
        )
        if not _is_superseded(row, graph.nodes[step.to.pk], graph)
    ]
    included = {row.node.pk: row for difference in differences for row in difference.included}
    whole = [(step, row) for step, row in registrations if not _is_compared(step, row, graph)]

    commits = {row.commit: "" for _, row in whole if row.commit}
    commits |= {key: "" for difference in differences for key in sorted(difference.built_commits)}
    for row in sorted(included.values(), key=lambda row: not row.node.is_claim):
        commits |= {commit["id"]: commit["title"] for commit in row.commits}

    requests = requests or EarlierRequests(environment_id)
    approved = find_approved_artifacts(requests, changed)
    returning = approved | {row.node.artifact_id for row in included.values() if row.is_deployed}
    disputed = find_disputed_artifacts(
        requests, [step for step in changed if step.to.artifact_id in returning]
    )
    disputed |= find_retired_ids(
        environment_id,
        {step.to.artifact_id for step in changed if step.deployed_id is None} & approved,
    )
    if is_disputed:
        disputed |= returning
    approved -= disputed
    # An ancestor adds no commit, but can bring back one that approvers saw only together with its revert.
    if (
        older := {step.to.artifact_id for step in changed if step.undone} - approved
    ) and is_protected(environment_id):
        disputed |= older
    rebuilds = [step for step in changed if step.to.artifact_id in returning - approved]
    originals = _find_original_builds(rebuilds, graph) if counts_rebuilds else []
    disputed |= {row.node.artifact_id for row in originals}
    # Authors do not decide alone on the return of such a version, or a quarantined, rejected or retired one.
    unapproved = [
        replace(row, commits=row.listed, is_deployed=False)
        if row.is_deployed and row.node.artifact_id in disputed
        else row
        for row in included.values()
        if row.node.artifact_id not in approved
    ]
    unapproved += [row for row in originals if row.node.pk not in included]
    items = [(step.to.artifact_id, row) for step, row in whole]
    items = [(part, row) for part, row in items if part not in approved]
    credited = [*credit_whole(items), *credit_included_versions(unapproved, environment_id)]
    credited = cover_replaced_prompts(credited, changed, unapproved)
    # CI's report for a digest makes up for an earlier one without authors. A claim does not.
    covered = _find_covered_versions(unapproved) | {
        row.pk
        for step, row in registrations
        if row != step.to and not graph.nodes[step.to.pk].is_claim
    }
    credited = [
        row for row in credited if row.author is not None or row.version_ids[0] not in covered
    ]
    versions = {pk: row.version for pk, row in included.items()} | {
        row.pk: row for _, row in registrations
    }
    return ChangeHistory(
        merge_credits(credited, {step.to.pk for step in changed}) + credit_whole(repeated_items),
        [*versions.values(), *repeated],
        commits,
        [row for row in unapproved if row.names_running_commit],
        [row for row in unapproved if row.omits_earlier_commits],
        [row for row in versions.values() if row.token_commit and row.artifact_id not in approved],
        included=[row for row in unapproved if not row.is_deployed],
        whole=[*items, *repeated_items],
        returning=disputed,
    )


def _find_original_builds(
    steps: Sequence[VersionChange], graph: VersionGraph
) -> list[IncludedVersion]:
    """Return the other builds of each new digest's commit: those of CI, and the deployed one."""
    nodes = []
    for step in (step for step in steps if step.changes_content and step.to.commit):
        present = {row.version.pk for row in step.present}
        nodes += [
            node
            for node in graph.nodes.values()
            if (node.artifact_id, node.commit) == (step.to.artifact_id, step.to.commit)
            and node.digest != step.to.digest
            and (node.pk in present or not node.is_claim)
        ]
    graph.load_versions(nodes)
    return [
        IncludedVersion(
            node,
            graph.versions[node.pk],
            listed=graph.get_commits(node),
            commits=graph.get_commits(node),
            is_deployed=False,
            is_base_deployed=True,
        )
        for node in nodes
    ]


def _find_registrations(
    steps: Sequence[VersionChange], same: SameContent, graph: VersionGraph
) -> list[tuple[VersionChange, ArtifactVersion]]:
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


def _find_covered_versions(rows: Sequence[IncludedVersion]) -> set[int]:
    """Return the skipped versions whose authors a user has declared on a later version."""
    covered: set[int] = set()
    for node in (row.node for row in rows if row.node.declared_base != row.node.registered_base):
        earlier = walk(node.parents, lambda other: other.parents)
        bases = [other.pk for other in earlier if other.commit == node.declared_base]
        if bases or node.declared_base == NULL_COMMIT:
            covered.update(other.pk for other in earlier if other.pk > max(bases, default=0))
    return covered
