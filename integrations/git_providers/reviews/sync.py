"""Read the reviews that open change requests wait for. The caller holds a lease, but no lock."""

import time
from datetime import timedelta
from typing import Final

import structlog
from django.db import transaction
from django.db.models import Q, QuerySet
from django.utils import timezone

from integrations.git_providers.actions.request_confirmation import request_missing_confirmation
from integrations.git_providers.client import RepositoryClient
from integrations.git_providers.models import MergeRecord, Repository, ReviewLookup
from integrations.git_providers.reviews.merges import MergeFinder, add_pushers
from integrations.git_providers.reviews.reader import READ_ERRORS
from integrations.git_providers.reviews.registry import READERS
from integrations.outbound.connection_lease import LEASE_DURATION
from releases.changes.reevaluation import mark_for_evaluation
from releases.contents.code_reviews import ReviewProblem
from releases.models import ChangeRequest

RETRY_INTERVAL: Final = timedelta(minutes=1)

log = structlog.get_logger(__name__)


def sync_reviews(repository: Repository, client: RepositoryClient) -> None:
    """Store each merge as it is read, so that the next run continues after a rate limit or timeout."""
    deadline = time.monotonic() + LEASE_DURATION.total_seconds() / 2
    for lookups in _get_waiting(repository).values_list("code_review__lookups", flat=True):
        for row in lookups:
            if row["repository"] != repository.pk or not row["base"]:
                continue
            key = {"repository": repository, "base": row["base"], "head": row["head"]}
            lookup = ReviewLookup.objects.filter(**key).first() or ReviewLookup(**key)
            if lookup.pk and not _is_due(lookup):
                continue
            try:
                _read_range(lookup, client, row["version"], deadline)
            except TimeoutError:
                return
            except READ_ERRORS as error:
                log.warning("reviews_unreadable", repository=str(repository), why=repr(error))
                lookup.problem, lookup.is_final = ReviewProblem.PROVIDER_ERROR, False
            lookup.save()


@transaction.atomic(durable=True)
def reevaluate_waiting_requests(repository: Repository) -> None:
    """Call this after every sync, so that a failed connection does not delay the confirmation."""
    if numbers := list(_get_waiting(repository).values_list("pk", flat=True)):
        mark_for_evaluation(Q(pk__in=numbers))
        request_missing_confirmation(repository)


def _get_waiting(repository: Repository) -> QuerySet[ChangeRequest]:
    requests = ChangeRequest.objects.open().filter(project=repository.project_id)
    return requests.filter(code_review__lookups__contains=[{"repository": repository.pk}])


def _is_due(row: ReviewLookup | MergeRecord) -> bool:
    return not row.is_final and row.read_at <= timezone.now() - RETRY_INTERVAL


def _may_be_cut_off(record: MergeRecord, lookup: ReviewLookup) -> bool:
    """A shorter range may have started in the middle of the pull request."""
    problems = {ReviewProblem.CONTENT_DIFFERS, ReviewProblem.DIVERGED}
    return not lookup.pk and record.data["problem"] in problems


def _read_range(
    lookup: ReviewLookup, client: RepositoryClient, version_id: int, deadline: float
) -> None:
    """Follow the branch back from the head, one merge at a time. It must arrive at the base."""
    repository = lookup.repository
    lookup.commits, lookup.problem, lookup.is_final = [], "", True
    reader = READERS[repository.forge](client)
    added = reader.fetch_range(lookup.base, lookup.head)
    commits = {commit.id: commit for commit in added.commits}
    if added.count > len(commits) or not commits:
        lookup.problem = ReviewProblem.TRUNCATED if added.count else ReviewProblem.NO_COMMITS
        return
    finder = MergeFinder(reader, lookup.base, commits)
    records = {row.commit: row for row in repository.merges.filter(commit__in=commits)}
    commit = lookup.head
    while commit in commits and commit not in lookup.commits:
        record = records.get(commit)
        if record is None or _is_due(record) or _may_be_cut_off(record, lookup):
            if time.monotonic() > deadline:
                raise TimeoutError
            merge = finder.find(commit)
            if merge.problem == ReviewProblem.DIRECT_PUSH:
                add_pushers(merge, reader, commits[commit], repository.branches)
            # A provider can take a moment to link a commit to its pull request, so ask twice.
            is_final = not merge.problem or record is not None
            record, _ = repository.merges.update_or_create(
                commit=commit,
                defaults={"merge": merge, "is_final": is_final, "version_id": version_id},
            )
        lookup.commits.append(commit)
        lookup.is_final &= record.is_final
        commit = record.data["previous"]
    if commit != lookup.base:
        lookup.problem = ReviewProblem.DIVERGED
