"""Ask the Git provider who is behind commits with a bot's address, before and after their deployment."""

import time
from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from django.core.cache import cache
from django.utils import timezone

from catalog.actions.add_authors import add_pull_request_authors
from catalog.artifacts.unmatched_authors import ProviderAuthors
from catalog.models import ArtifactVersion, Project
from integrations.git_providers.actions.request_confirmation import request_missing_confirmation
from integrations.git_providers.client import RepositoryClient
from integrations.git_providers.commit_ranges import find_repository
from integrations.git_providers.models import Repository
from integrations.git_providers.reviews.origins import fetch_commit_origin
from integrations.outbound.connection_lease import LEASE_DURATION
from releases.contents.code_reviews import CommitOrigin
from releases.models import ChangeRequest, CommitLookup, CorrectionCause, RecordCorrection
from releases.records.authors import get_commits, load_accounts, load_versions
from releases.records.authorship import identify
from releases.records.corrections import add_origins
from releases.records.independence import get_bot_commits
from releases.records.writing import preview_records

_RETRY_SECONDS: Final = 15 * 60
_PUSH_LOG_DELAY: Final = timedelta(minutes=1)
_MAX_LOOKUPS: Final = 200
"""In one run. The next one continues."""


def read_bot_commits(repository: Repository, client: RepositoryClient) -> None:
    deadline = time.monotonic() + LEASE_DURATION.total_seconds() / 4
    repositories = list(repository.project.repositories.active())
    for version, commit in _find_unapproved_commits(repository):
        key = f"bot-commit:{repository.pk}:{version.pk}:{commit}"
        is_due = time.monotonic() < deadline and not cache.get(key)
        if is_due and find_repository(version, repositories) == repository:
            _add_writers(version, commit, fetch_commit_origin(repository, client, commit))
            cache.set(key, 1, _RETRY_SECONDS)
    lookups = CommitLookup.objects.filter(record__change_request__project=repository.project_id)
    urls = [
        url
        for url in lookups.values_list("repository", flat=True).distinct()
        if find_repository(ArtifactVersion(repository=url), repositories) == repository
    ]
    # One person could connect a server that clears their own commits.
    if urls and not repository.is_confirmed:
        request_missing_confirmation(repository)
        return
    origins: dict[int, dict[str, CommitOrigin | None]] = {}
    try:
        for row in lookups.filter(repository__in=urls).order_by("-record_id")[:_MAX_LOOKUPS]:
            if time.monotonic() < deadline:
                origin = fetch_commit_origin(repository, client, row.commit)
                if origin or row.created_at < timezone.now() - _PUSH_LOG_DELAY:
                    origins.setdefault(row.record_id, {})[row.commit] = origin
    finally:  # keep what was read before a rate limit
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
                (version, row["id"]) for row in get_commits(version) if row["id"] in commits
            )


def _add_writers(version: ArtifactVersion, commit: str, origin: CommitOrigin | None) -> None:
    """Keep these people from approving alone. An unmatched username may be the bot's, and delays nothing."""
    writers = origin.writers if origin else ()
    accounts = load_accounts(writers)
    if people := [row for row in writers if identify(row, accounts).get("is_bot") is False]:
        add_pull_request_authors(version, commit, people)
