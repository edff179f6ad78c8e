"""Ask the Git provider about the recorded commits that it had not shown before their deployment."""

import time
from collections.abc import Iterable, Iterator, Sequence
from datetime import timedelta
from typing import Final

import structlog
from django.core.cache import cache
from django.utils import timezone

from catalog.artifacts.commits import MAX_COMMITS
from catalog.artifacts.unmatched_authors import ProviderAuthors
from catalog.models import ArtifactVersion, Project
from integrations.git_providers.actions.request_confirmation import request_missing_confirmation
from integrations.git_providers.client import RepositoryClient
from integrations.git_providers.commit_ranges import find_repository
from integrations.git_providers.models import Repository
from integrations.git_providers.reviews.origins import fetch_commit_origin
from integrations.outbound.client import TransientError
from releases.contents.code_reviews import CommitOrigin
from releases.models import CommitLookup, CorrectionCause, RecordCorrection
from releases.records.corrections import record_commit_origins

_RETRY_SECONDS: Final = 15 * 60
_PUSH_LOG_DELAY: Final = timedelta(minutes=1)
_MAX_SECONDS: Final = 5
"""How long one run may start lookups, because new code reviews wait meanwhile. The next one continues."""

log = structlog.get_logger(__name__)


def read_recorded_commits(repository: Repository, client: RepositoryClient) -> None:
    """Only a rate limit counts as a failure of the connection."""
    deadline = time.monotonic() + _MAX_SECONDS
    repositories = list(repository.project.repositories.active())
    try:
        _correct_records(repository, client, _find_lookups(repository, repositories), deadline)
    except TransientError as error:
        if error.retry_after:
            raise
        log.warning("origin_unavailable", repository=str(repository), why=error.message)


def _find_lookups(
    repository: Repository, repositories: Sequence[Repository]
) -> Iterable[CommitLookup]:
    lookups = CommitLookup.objects.filter(record__change_request__project=repository.project_id)
    urls = [
        url
        for url in lookups.values_list("repository", flat=True).distinct()
        if find_repository(ArtifactVersion(repository=url), repositories) == repository
    ]
    # One person could connect a server that clears their own commits.
    if urls and not repository.is_confirmed:
        request_missing_confirmation(repository)
        return ()
    return lookups.filter(repository__in=urls).order_by("-record_id")[:MAX_COMMITS]


def _correct_records(
    repository: Repository,
    client: RepositoryClient,
    lookups: Iterable[CommitLookup],
    deadline: float,
) -> None:
    origins: dict[int, dict[str, CommitOrigin | None]] = {}
    try:
        for row in lookups:
            # After a failure the key stays, so that this commit does not delay the others.
            key = f"commit-lookup:{repository.pk}:{row.pk}"
            if time.monotonic() < deadline and cache.add(key, 1, _RETRY_SECONDS):
                origin = fetch_commit_origin(repository, client, row.commit)
                cache.delete(key)
                if origin or row.created_at < timezone.now() - _PUSH_LOG_DELAY:
                    origins.setdefault(row.record_id, {})[row.commit] = origin
    finally:
        for number, found in origins.items():
            record_commit_origins(number, found)


def find_recorded_authors(
    project: Project | None, text: str, limit: int | None
) -> Iterator[ProviderAuthors]:
    """Yield the usernames that the provider showed for change records, so that they can be matched."""
    rows = RecordCorrection.objects.filter(cause=CorrectionCause.PROVIDER_READ).exclude(
        identities=[]
    )
    rows = rows.filter(record__change_request__project=project) if project else rows
    rows = rows.filter(identities__icontains=text).exclude(record__version_ids=[]).order_by("-pk")
    for project_id, versions, identities in rows.values_list(
        "record__change_request__project", "record__version_ids", "identities"
    )[:limit]:
        yield ProviderAuthors(
            project_id, versions[-1], [row for row in identities if "login" in row]
        )
