"""Read the reviews that open change requests wait for. The caller holds a lease, but no lock."""

import time
from contextlib import suppress
from dataclasses import replace

import structlog
from django.db import transaction
from django.db.models import Q, QuerySet
from django.utils import timezone

from integrations.git_providers.actions.request_confirmation import request_missing_confirmation
from integrations.git_providers.base import get_text_field
from integrations.git_providers.client import AccessDenied, RepositoryClient, ResourceNotFound
from integrations.git_providers.models import RETRY_INTERVAL, MergeRecord, Repository, ReviewLookup
from integrations.git_providers.reviews.merges import MergeFinder, add_pushers
from integrations.git_providers.reviews.reader import READ_ERRORS, ReviewReader
from integrations.git_providers.reviews.registry import READERS
from integrations.outbound.connection_lease import LEASE_DURATION
from releases.changes.reevaluation import mark_for_evaluation
from releases.contents.code_reviews import ReviewProblem
from releases.models import ChangeRequest

log = structlog.get_logger(__name__)


def check_connection(repository: Repository, client: RepositoryClient) -> None:
    """Store the default branch, and whether the token can read reviews. Comparisons work without that."""
    if repository.looked_at is None or not repository.default_branch:
        default = get_text_field(client.get(), "default_branch")
        repository.default_branch = repository.default_branch or default
    elif not repository.review_error:
        return
    reader = READERS[repository.forge](client)
    repository.review_error = "" if reader.can_read_reviews() else reader.access_hint
    repository.save(update_fields=["default_branch", "review_error"])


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
            except AccessDenied as error:
                hint = READERS[repository.forge].access_hint
                raise AccessDenied(
                    f"{client.provider_title} denied access to the reviews. {hint}"
                ) from error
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
    return row.read_at <= timezone.now() - RETRY_INTERVAL


def _needs_reading(record: MergeRecord) -> bool:
    """Version 0.5.0 stored no details, and rejected some approvals that now count."""
    if not record.details and all(review["problem"] for review in record.data["reviews"]):
        return True
    return not record.is_final and _is_due(record)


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
    commit, is_reached = lookup.head, False
    while commit in commits and commit not in lookup.commits:
        record = records.get(commit)
        if record is None or _needs_reading(record) or _may_be_cut_off(record, lookup):
            if time.monotonic() > deadline:
                raise TimeoutError
            merge = finder.find(commit)
            if merge.problem == ReviewProblem.DIRECT_PUSH:
                add_pushers(merge, reader, commits[commit], repository.branches)
            # A provider can take a moment to link a commit to its pull request, so ask twice.
            is_final = not merge.problem or record is not None
            record = record or MergeRecord(repository=repository, commit=commit)
            record.merge, record.is_final, record.version_id = merge, is_final, version_id
            record.save()
        if not is_reached or record.merge.branches is None:
            _add_branches(record, reader, search=not is_reached)
            is_reached |= repository.is_on_release_branch(record.merge)
        lookup.commits.append(commit)
        lookup.is_final &= record.is_final
        commit = record.data["previous"]
    if commit != lookup.base:
        lookup.problem = ReviewProblem.DIVERGED


def _add_branches(record: MergeRecord, reader: ReviewReader, *, search: bool) -> None:
    """A commit can reach a release branch after it was merged into another one."""
    merge, repository = record.merge, record.repository
    branches = list(merge.branches or ())
    if search and not repository.is_on_release_branch(merge):
        for name in repository.branches:
            with suppress(ResourceNotFound):
                head = reader.fetch_branch_head(name)
                if head == merge.commit or (
                    head and not reader.fetch_range(head, merge.commit).count
                ):
                    branches.append(name)
    if branches != merge.branches:
        record.merge = replace(merge, branches=branches)
        record.save(update_fields=["details"])
