"""Enrich a change request's commit list with data from Git providers."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from django.db.models import Q

from catalog.models import ArtifactVersion
from integrations.forges.models import Comparison, Repository
from integrations.forges.registry import known_forges
from integrations.forges.steps import CommitStep, steps_of
from releases.commits import Commit, Commits, Reference


def with_forge_details(
    reported: Commits,
    versions: Iterable[tuple[ArtifactVersion, int | None]],
    repositories: Sequence[Repository],
) -> Commits:
    """Merge provider comparisons into the commits that the pipeline reported. Runs two queries.

    A comparison lists exactly the new commits, so it takes precedence over the pipeline's
    version-by-version history.
    """
    steps = list(steps_of(versions, repositories))
    comparisons = _compared(steps)
    commits = replace(reported)
    for step in steps:
        repository = step.repository
        if repository is None:
            _once(
                commits.notes,
                f"Pull requests for {step.artifact} are not shown, because its repository has not "
                "been added to the project.",
            )
        elif comparison := comparisons.get((repository.pk, step.base, step.head)):
            _take(commits, step.artifact, repository, comparison)
        elif repository.trouble:
            _once(commits.notes, repository.trouble)
    new_ids = {commit.id for commit in commits.new}
    commits.taken_back = [commit for commit in commits.taken_back if commit.id not in new_ids]
    return commits


def _compared(steps: Iterable[CommitStep]) -> Mapping[tuple[int, str, str], Comparison]:
    condition = Q(pk=None)
    for step in steps:
        if step.repository:
            condition |= Q(repository=step.repository, base=step.base, head=step.head)
    comparisons = Comparison.objects.filter(condition)
    return {
        (comparison.repository_id, comparison.base, comparison.head): comparison
        for comparison in comparisons
    }


def _take(commits: Commits, artifact: str, repository: Repository, comparison: Comparison) -> None:
    if comparison.missing:
        _once(commits.notes, comparison.missing)
    if comparison.commits or comparison.taken_back:
        address = repository.address
        commits.new = _instead(commits.new, comparison.commits, artifact, address)
        commits.taken_back = _instead(commits.taken_back, comparison.taken_back, artifact, address)
        commits.unlisted = [entry for entry in commits.unlisted if entry != artifact]
    pull_request_term = known_forges()[repository.forge].merges
    for entry in comparison.merged:
        _once(commits.merged, Reference(**entry, kind=pull_request_term))
    for entry in comparison.tickets:
        _once(commits.tickets, Reference(**entry, kind="ticket"))


def _instead(
    existing: Iterable[Commit],
    replacements: Iterable[dict[str, str]],
    artifact: str,
    repository: str,
) -> list[Commit]:
    """Return the commit list with the artifact's commits replaced by the provider's."""
    by_id = {
        commit["id"]: Commit(commit["id"], commit["title"], repository, [artifact])
        for commit in replacements
    }
    for commit in existing:
        others = [name for name in commit.artifacts if name != artifact]
        if commit.id in by_id:
            by_id[commit.id].artifacts += others
        elif others:
            by_id[commit.id] = replace(commit, artifacts=others)
    return list(by_id.values())


def _once(existing: list[Any], item: str | Reference) -> None:
    if item not in existing:
        existing.append(item)
