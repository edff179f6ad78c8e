"""Provide the stored merges of a change's ranges, for its authors. Never calls a Git provider."""

from collections.abc import Iterator, Mapping, Sequence

from catalog.models import ArtifactVersion, Project
from integrations.git_providers.commit_ranges import COMMIT_ID, find_repository
from integrations.git_providers.models import MergeRecord, Repository, ReviewLookup
from releases.contents.code_reviews import ReviewProblem
from releases.contents.source_ranges import MergedRange, SourceRange


def load_merged_ranges(project: Project, ranges: Sequence[SourceRange]) -> Iterator[MergedRange]:
    """Yield an answer for each range; three queries."""
    repositories = list(project.repositories.active().with_confirmation())
    repositories.sort(key=lambda repository: not repository.is_confirmed)
    heads = [source.head for source in ranges]
    lookups = list(ReviewLookup.objects.filter(repository__in=repositories, head__in=heads))
    commits = {pk for row in lookups for pk in (*row.commits, *(row.side_commits or ()))}
    rows = MergeRecord.objects.filter(repository__in=repositories, commit__in=commits)
    records = {(row.repository_id, row.commit): row for row in rows}
    for source in ranges:
        repository = _find_repository(source, repositories)
        if repository is None:
            yield MergedRange(ReviewProblem.NOT_CONNECTED)
        elif not (COMMIT_ID.fullmatch(source.base) and COMMIT_ID.fullmatch(source.head)):
            yield MergedRange(ReviewProblem.TRUNCATED)
        else:
            own = [row for row in lookups if row.repository_id == repository.pk]
            yield _build_range(source, repository, own, records)._replace(
                is_confirmed=repository.is_confirmed, connected_at=repository.created_at
            )


def _find_repository(source: SourceRange, repositories: Sequence[Repository]) -> Repository | None:
    """Reporting another URL than the deployed version's does not avoid its repository."""
    for url in source.repositories:
        if repository := find_repository(ArtifactVersion(repository=url), repositories):
            return repository
    return None


def _build_range(
    source: SourceRange,
    repository: Repository,
    lookups: Sequence[ReviewLookup],
    records: Mapping[tuple[int, str], MergeRecord],
) -> MergedRange:
    """A longer range serves too, so that deploying an earlier version does not make a request wait."""
    wanted = {
        "repository": repository.pk,
        "version": source.version.pk,
        "base": source.base,
        "head": source.head,
    }
    candidates = [
        row for row in lookups if row.head == source.head and row.side_commits is not None
    ]
    for lookup in sorted(candidates, key=lambda row: row.base != source.base):
        if lookup.base == source.base:
            commits = lookup.commits
        elif source.base in lookup.commits[1:]:
            commits = lookup.commits[: lookup.commits.index(source.base)]
        else:
            continue
        merges = [
            records[repository.pk, pk].merge for pk in (*commits, *(lookup.side_commits or ()))
        ]
        is_final = lookup.is_final and lookup.base == source.base
        return MergedRange(_get_problem(lookup), merges, None if is_final else wanted)
    return MergedRange(ReviewProblem.PENDING, lookup=wanted)


def _get_problem(lookup: ReviewLookup) -> ReviewProblem | None:
    """The other problems concern only reviews: all added commits were read."""
    is_incomplete = lookup.problem in {ReviewProblem.TRUNCATED, ReviewProblem.PROVIDER_ERROR}
    return ReviewProblem(lookup.problem) if is_incomplete else None
