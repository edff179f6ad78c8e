"""Ask the Git provider who is behind commits with a bot's address, before and after their deployment."""

import time
from collections.abc import Iterable, Iterator, Sequence
from datetime import timedelta
from typing import Final

import structlog
from django.core.cache import cache
from django.utils import timezone

from catalog.actions.add_authors import add_pull_request_authors
from catalog.artifacts.authors import BEFORE_STARTING_COMMIT_KEY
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
from releases.models import ChangeRequest, CommitLookup, CorrectionCause, RecordCorrection
from releases.records.authors import get_commits, load_accounts, load_versions
from releases.records.authorship import identify
from releases.records.corrections import add_origins
from releases.records.independence import get_bot_commits
from releases.records.writing import preview_records

_RETRY_SECONDS: Final = 15 * 60
_PUSH_LOG_DELAY: Final = timedelta(minutes=1)
_MAX_SECONDS: Final = 5
"""How long one run may start lookups, because new code reviews wait meanwhile. The next one continues."""

log = structlog.get_logger(__name__)


def read_bot_commits(repository: Repository, client: RepositoryClient) -> None:
    """Start with the open requests. Only a rate limit counts as a failure of the connection."""
    deadline = time.monotonic() + _MAX_SECONDS
    repositories = list(repository.project.repositories.active())
    try:
        for version, commit in _find_unapproved_commits(repository):
            is_due = (
                time.monotonic() < deadline and find_repository(version, repositories) == repository
            )
            if is_due and cache.add(
                f"bot-commit:{repository.pk}:{version.pk}:{commit}", 1, _RETRY_SECONDS
            ):
                _add_writers(version, commit, fetch_commit_origin(repository, client, commit))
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
            add_origins(number, found)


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


def _find_unapproved_commits(repository: Repository) -> Iterator[tuple[ArtifactVersion, str]]:
    """A code review gate reads the authors of pull requests itself."""
    requests = ChangeRequest.objects.open().filter(
        project=repository.project_id, code_review__isnull=True
    )
    numbers = list(
        requests.filter(summary__is_rollback=False).exclude(rules=[]).values_list("pk", flat=True)
    )
    for record in preview_records(numbers) if numbers else ():
        commits = get_bot_commits(record.authorship)
        for version in load_versions(record.version_ids) if commits else ():
            yield from (
                (version, row["id"])
                for row in get_commits(version)
                if row["id"] in commits and BEFORE_STARTING_COMMIT_KEY not in row
            )


def _add_writers(version: ArtifactVersion, commit: str, origin: CommitOrigin | None) -> None:
    """Keep these people from approving alone. An unmatched username may be the bot's, and delays nothing."""
    writers = origin.writers if origin else ()
    accounts = load_accounts(writers)
    if people := [row for row in writers if identify(row, accounts).get("is_bot") is False]:
        add_pull_request_authors(version, commit, people)
