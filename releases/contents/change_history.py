"""Find the versions, commits and authors that a release adds to an environment.

The commits are those reachable from the new version and not from the deployed one; see
``releases.contents.included_versions``.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from catalog.models import ArtifactVersion
from catalog.models.artifact import NULL_COMMIT
from releases.contents.added_content import AddedContent, find_added_content
from releases.contents.author_credits import (
    AuthorCredit,
    cover_replaced_prompts,
    credit_included_versions,
    credit_whole,
    is_protected,
    merge_credits,
)
from releases.contents.earlier_requests import EarlierRequests
from releases.contents.included_versions import (
    IncludedVersion,
)
from releases.contents.past_decisions import (
    find_approved_artifacts,
    find_disputed_artifacts,
    find_repeated_report_only,
    find_retired_ids,
)
from releases.contents.version_changes import VersionChange
from releases.contents.version_graph import VersionGraph, walk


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


class _PastDecisions(NamedTuple):
    """What the environment's past means for the changed artifacts, by their IDs.

    Attributes:
        approved: their content was approved there, so their authors do not count again.
        disputed: their authors count although the commit is deployed or was approved.
        returning: those that bring back approved content or a deployed commit.
    """

    approved: set[int]
    disputed: set[int]
    returning: set[int]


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

    added = find_added_content(environment_id, changed)
    requests = requests or EarlierRequests(environment_id)
    past = _find_past_decisions(environment_id, requests, changed, added, is_disputed=is_disputed)
    originals = []
    if counts_rebuilds:
        originals = _find_original_builds(changed, past.returning - past.approved, added.graph)
        past.disputed.update(row.node.artifact_id for row in originals)
    unapproved = _select_unapproved(added, past, originals)
    whole = _select_unapproved_whole(added, past)
    credited = _credit_authors(environment_id, changed, added, unapproved, whole)
    versions = _list_versions(added)
    return ChangeHistory(
        credits=credited + credit_whole(repeated_items),
        versions=[*versions, *repeated],
        commits=added.commits,
        claimed_starts=[row for row in unapproved if row.names_running_commit],
        unlisted_starts=[row for row in unapproved if row.omits_earlier_commits],
        contradicted=[
            row for row in versions if row.token_commit and row.artifact_id not in past.approved
        ],
        included=[row for row in unapproved if not row.is_deployed],
        whole=[*whole, *repeated_items],
        returning=past.disputed,
    )


def _find_past_decisions(
    environment_id: int,
    requests: EarlierRequests,
    changed: Sequence[VersionChange],
    added: AddedContent,
    *,
    is_disputed: bool,
) -> _PastDecisions:
    """Authors do not decide alone on the return of quarantined, rejected or retired content."""
    approved = find_approved_artifacts(requests, changed)
    deployed = {row.node.artifact_id for row in added.included.values() if row.is_deployed}
    returning = approved | deployed

    returning_steps = [step for step in changed if step.to.artifact_id in returning]
    disputed = find_disputed_artifacts(requests, returning_steps)
    absent = {step.to.artifact_id for step in changed if step.deployed_id is None}
    disputed |= find_retired_ids(environment_id, absent & approved)
    if is_disputed:
        disputed |= returning
    approved -= disputed

    # An ancestor adds no commit, but can bring back one that approvers saw only together with its revert.
    ancestors = {step.to.artifact_id for step in changed if step.undone} - approved
    if ancestors and is_protected(environment_id):
        disputed |= ancestors
    return _PastDecisions(approved, disputed, returning)


def _select_unapproved(
    added: AddedContent, past: _PastDecisions, originals: Sequence[IncludedVersion]
) -> list[IncludedVersion]:
    """Return the versions with a history whose authors count."""
    unapproved = []
    for row in added.included.values():
        if row.node.artifact_id in past.approved:
            continue
        if row.is_deployed and row.node.artifact_id in past.disputed:
            unapproved.append(replace(row, commits=row.listed, is_deployed=False))
        else:
            unapproved.append(row)
    return unapproved + [row for row in originals if row.node.pk not in added.included]


def _select_unapproved_whole(
    added: AddedContent, past: _PastDecisions
) -> list[tuple[int, ArtifactVersion]]:
    return [
        (step.to.artifact_id, version)
        for step, version in added.whole
        if step.to.artifact_id not in past.approved
    ]


def _list_versions(added: AddedContent) -> list[ArtifactVersion]:
    versions = {pk: row.version for pk, row in added.included.items()}
    for _, version in added.registrations:
        versions[version.pk] = version
    return list(versions.values())


def _credit_authors(
    environment_id: int,
    changed: Sequence[VersionChange],
    added: AddedContent,
    unapproved: Sequence[IncludedVersion],
    whole: Sequence[tuple[int, ArtifactVersion]],
) -> list[AuthorCredit]:
    credited = [*credit_whole(whole), *credit_included_versions(unapproved, environment_id)]
    credited = cover_replaced_prompts(credited, changed, unapproved)
    covered = _find_covered_versions(unapproved)
    # CI's report for a digest makes up for an earlier one without authors. A claim does not.
    for step, version in added.registrations:
        if version != step.to and not added.graph.nodes[step.to.pk].is_claim:
            covered.add(version.pk)
    credited = [
        row for row in credited if row.author is not None or row.version_ids[0] not in covered
    ]
    return merge_credits(credited, {step.to.pk for step in changed})


def _find_original_builds(
    steps: Sequence[VersionChange], artifact_ids: Collection[int], graph: VersionGraph
) -> list[IncludedVersion]:
    """Return the other builds of each new digest's commit: those of CI, and the deployed one."""
    nodes = []
    for step in steps:
        if not (step.to.artifact_id in artifact_ids and step.changes_content and step.to.commit):
            continue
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


def _find_covered_versions(rows: Sequence[IncludedVersion]) -> set[int]:
    """Return the skipped versions whose authors a user has declared on a later version."""
    covered: set[int] = set()
    for node in (row.node for row in rows if row.node.declared_base != row.node.registered_base):
        earlier = walk(node.parents, lambda other: other.parents)
        bases = [other.pk for other in earlier if other.commit == node.declared_base]
        if bases or node.declared_base == NULL_COMMIT:
            covered.update(other.pk for other in earlier if other.pk > max(bases, default=0))
    return covered
