"""Provide the stored reviews to the evaluation. Never calls a Git provider."""

from collections.abc import Iterator, Mapping, Sequence
from itertools import takewhile

from django.db.models import TextField
from django.db.models.functions import Cast

from catalog.artifacts.unmatched_authors import ProviderAuthors
from catalog.models import ArtifactVersion, Project
from integrations.git_providers.commit_ranges import COMMIT_ID, find_repository
from integrations.git_providers.models import MergeRecord, Repository, ReviewLookup
from releases.contents.code_reviews import ReviewedRange, ReviewProblem


def load_reviewed_ranges(
    project: Project, pairs: Sequence[tuple[ArtifactVersion, ArtifactVersion | None]]
) -> Iterator[ReviewedRange]:
    """Yield a range for each pair of a requested and a deployed version; at most three queries."""
    repositories = list(project.repositories.active().with_confirmation())
    repositories.sort(key=lambda repository: not repository.is_confirmed)
    heads = [version.commit for version, _ in pairs]
    lookups = list(ReviewLookup.objects.filter(repository__in=repositories, head__in=heads))
    commits = {commit for lookup in lookups for commit in lookup.commits}
    rows = MergeRecord.objects.filter(repository__in=repositories, commit__in=commits)
    records = {(row.repository_id, row.commit): row for row in rows}
    for version, deployed in pairs:
        repository = find_repository(version, repositories) if version.repository else None
        if repository is None or not COMMIT_ID.fullmatch(version.commit):
            yield ReviewedRange(
                ReviewProblem.NO_COMMITS if repository else ReviewProblem.NOT_CONNECTED
            )
            continue
        base = deployed.commit if deployed and COMMIT_ID.fullmatch(deployed.commit) else ""
        lookup = {
            "repository": repository.pk,
            "version": version.pk,
            "base": base,
            "head": version.commit,
        }
        if not repository.is_confirmed:
            # The worker connects and requests a missing confirmation. Without a base, it reads nothing.
            needs_worker = repository.trouble or not (
                repository.confirmation_id and repository.looked_at
            )
            yield ReviewedRange(
                ReviewProblem.UNCONFIRMED,
                lookup=lookup | {"base": ""} if needs_worker else None,
                connection_error=repository.connection_error,
            )
        elif base in {"", version.commit}:
            yield ReviewedRange(ReviewProblem.NO_COMMITS if base else ReviewProblem.NO_BASE)
        else:
            own = [
                row
                for row in lookups
                if (row.repository_id, row.head) == (repository.pk, version.commit)
            ]
            result, is_final = _build_range(repository, base, own, records)
            yield result._replace(lookup=None if is_final else lookup)


def _build_range(
    repository: Repository,
    base: str,
    lookups: Sequence[ReviewLookup],
    records: Mapping[tuple[int, str], MergeRecord],
) -> tuple[ReviewedRange, bool]:
    """A longer range serves too, so that deploying an earlier version invalidates no approval."""
    for lookup in sorted(lookups, key=lambda lookup: lookup.base != base):
        if lookup.base == base:
            commits, problem = lookup.commits, lookup.problem
        elif base in lookup.commits:
            commits, problem = lookup.commits[: lookup.commits.index(base)], ""
        else:
            continue
        merges = [records[repository.pk, commit].merge for commit in commits]
        result = ReviewedRange(ReviewProblem(problem) if problem else None, merges)
        # A merge that reached a release branch took the older ones with it.
        outside = list(takewhile(lambda row: not repository.is_on_release_branch(row), merges))
        is_read = all(merge.branches is not None for merge in merges)
        if repository.release_branches is None:
            result = result._replace(
                accepts_other_branch=is_read and any(not row.problem for row in outside)
            )
        elif outside and not is_read:
            break
        else:
            for merge in outside:
                if merge.pushed_by or not merge.problem:
                    merge.problem = ReviewProblem.NOT_ON_RELEASE_BRANCH
        return result, lookup.is_final and is_read and not outside
    problem = ReviewProblem.PROVIDER_ERROR if repository.trouble else ReviewProblem.PENDING
    return ReviewedRange(problem, connection_error=repository.connection_error), False


def find_provider_authors(
    project: Project | None, text: str, limit: int | None
) -> Iterator[ProviderAuthors]:
    """Yield the authors and approving reviewers of the newest pull requests that mention the text."""
    rows = MergeRecord.objects.alias(text=Cast("data", TextField())).order_by("-pk")
    rows = rows.filter(repository__project=project) if project else rows
    rows = rows.filter(text__icontains=text) if text else rows
    for project_id, version_id, authors, reviews in rows.values_list(
        "repository__project", "version", "data__authors", "data__reviews"
    )[:limit]:
        reviewers = [{"login": review["login"]} for review in reviews if not review["problem"]]
        yield ProviderAuthors(project_id, version_id, [*authors, *reviewers])
