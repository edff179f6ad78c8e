"""Enrich a change request's commit list with data from Git providers."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from django.db.models import Q, QuerySet

from catalog.models import ArtifactVersion
from common.db.compiled_query import compiled_query
from integrations.git_providers.commit_ranges import ArtifactCommitRange, get_commit_ranges
from integrations.git_providers.models import Comparison, Repository
from integrations.git_providers.registry import get_git_providers
from releases.contents.commits import Commit, CommitProvider, Reference, ReleaseCommits


def get_commit_provider(project_id: int) -> CommitProvider:
    return partial(add_provider_details, repositories=_load_repositories(project_id))


@compiled_query()
def _load_repositories(project_id: int) -> QuerySet[Repository]:
    return Repository.objects.active().filter(project=project_id).order_by("pk")


def add_provider_details(
    reported: ReleaseCommits,
    versions: Iterable[tuple[ArtifactVersion, int | None]],
    repositories: Sequence[Repository],
) -> ReleaseCommits:
    """Merge provider comparisons into the commits that the pipeline reported. Runs two queries.

    A comparison lists exactly the new commits, so it takes precedence over the pipeline's
    version-by-version history.
    """
    if not repositories:
        return reported
    steps = list(get_commit_ranges(versions, repositories))
    comparisons = _load_comparisons(steps)
    commits = replace(reported)
    for step in steps:
        repository = step.repository
        if repository is None:
            _append_unique(
                commits.notes,
                f"Pull requests for {step.artifact} are not shown, because its repository has not "
                "been added to the project.",
            )
        elif comparison := comparisons.get((repository.pk, step.base, step.head)):
            if not step.version.repository:
                commits.add_compare_link(repository.address, step.base, step.head)
            # Until the paths have been compared, the comparison of the whole repository is shown.
            limited = comparison.by_paths.get(step.paths_key)
            _apply_comparison(
                commits, step.artifact, repository, Comparison(**limited) if limited else comparison
            )
        elif repository.trouble:
            _append_unique(commits.notes, repository.trouble)
    new_ids = {commit.id for commit in commits.new}
    commits.taken_back = [commit for commit in commits.taken_back if commit.id not in new_ids]
    return commits


def _load_comparisons(
    steps: Iterable[ArtifactCommitRange],
) -> Mapping[tuple[int, str, str], Comparison]:
    condition = Q(pk=None)
    for step in steps:
        if step.repository:
            condition |= Q(repository=step.repository, base=step.base, head=step.head)
    comparisons = Comparison.objects.filter(condition)
    return {
        (comparison.repository_id, comparison.base, comparison.head): comparison
        for comparison in comparisons
    }


def _apply_comparison(
    commits: ReleaseCommits, artifact: str, repository: Repository, comparison: Comparison
) -> None:
    if comparison.missing:
        _append_unique(commits.notes, comparison.missing)
    if (comparison.commits or comparison.taken_back) and artifact not in commits.claimed_ranges:
        address = repository.address
        commits.new = _replace_artifact_commits(commits.new, comparison.commits, artifact, address)
        commits.taken_back = _replace_artifact_commits(
            commits.taken_back, comparison.taken_back, artifact, address
        )
        commits.unlisted = [entry for entry in commits.unlisted if entry != artifact]
    pull_request_term = get_git_providers()[repository.forge].pull_request_term
    for entry in comparison.merged:
        _append_unique(commits.merged, Reference(**entry, kind=pull_request_term))
    for entry in comparison.tickets:
        _append_unique(commits.tickets, Reference(**entry, kind="ticket"))


def _replace_artifact_commits(
    existing: Iterable[Commit],
    replacements: Iterable[dict[str, str]],
    artifact: str,
    repository: str,
) -> list[Commit]:
    by_id = {
        commit["id"]: Commit(commit["id"], commit["title"], repository, artifacts=[artifact])
        for commit in replacements
    }
    for commit in existing:
        others = [name for name in commit.artifacts if name != artifact]
        if commit.id in by_id:
            by_id[commit.id].artifacts += others
            by_id[commit.id].authors = commit.authors
        elif others:
            by_id[commit.id] = replace(commit, artifacts=others)
    return list(by_id.values())


def _append_unique(existing: list[Any], item: str | Reference) -> None:
    if item not in existing:
        existing.append(item)
