"""Read the reviews and authors that open change requests wait for. The caller holds a lease, but no lock."""

import time
from collections.abc import Mapping
from typing import Any

import structlog
from django.db import transaction
from django.db.models import Q, QuerySet
from django.utils import timezone

from integrations.git_providers.actions.request_confirmation import request_missing_confirmation
from integrations.git_providers.base import get_text_field
from integrations.git_providers.client import AccessDenied, RepositoryClient
from integrations.git_providers.models import RETRY_INTERVAL, Repository, ReviewLookup
from integrations.git_providers.reviews.ranges import RangeReader
from integrations.git_providers.reviews.reader import READ_ERRORS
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
    for row, is_recent in _list_lookups(repository):
        key = {"repository": repository, "base": row["base"], "head": row["head"]}
        lookup = ReviewLookup.objects.filter(**key).first() or ReviewLookup(**key)
        reader = RangeReader(lookup, client, row["version"], deadline, is_recent=is_recent)
        if not reader.is_due:
            continue
        try:
            reader.read()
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


def _list_lookups(repository: Repository) -> list[tuple[Mapping[str, Any], bool]]:
    """Return each range once, newest request first, and whether its request has just been submitted."""
    rows = _get_waiting(repository).order_by("-pk")
    lookups: dict[tuple[str, str], tuple[Mapping[str, Any], bool]] = {}
    for requested_at, reviews, authors in rows.values_list(
        "requested_at", "code_review__lookups", "summary__lookups"
    ):
        is_recent = requested_at > timezone.now() - RETRY_INTERVAL
        for row in (*(reviews or ()), *(authors or ())):
            if row["repository"] == repository.pk and row["base"]:
                lookups.setdefault((row["base"], row["head"]), (row, is_recent))
    return list(lookups.values())


@transaction.atomic(durable=True)
def reevaluate_waiting_requests(repository: Repository) -> None:
    """Call this after every sync, so that a failed connection does not delay the confirmation."""
    if numbers := list(_get_waiting(repository).values_list("pk", flat=True)):
        mark_for_evaluation(Q(pk__in=numbers))
        request_missing_confirmation(repository)


def _get_waiting(repository: Repository) -> QuerySet[ChangeRequest]:
    requests = ChangeRequest.objects.open().filter(project=repository.project_id)
    own = [{"repository": repository.pk}]
    return requests.filter(
        Q(code_review__lookups__contains=own) | Q(summary__lookups__contains=own)
    )
