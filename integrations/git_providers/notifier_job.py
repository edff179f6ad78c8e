"""The notifier job that fetches commit comparisons from Git providers."""

from collections.abc import Sequence
from datetime import timedelta
from typing import Final

from django.db.models import Exists, OuterRef, Q
from django.utils import timezone

from integrations.git_providers.models import Repository
from integrations.git_providers.sync import sync_repository
from releases.models import ChangeRequest, CommitLookup

POLL_INTERVAL: Final = timedelta(seconds=15)
"""Applies while a change request is open, because the deployed version may change."""
LOOKUP_INTERVAL: Final = timedelta(minutes=1)
"""Applies while the commits of change records wait, for example for the repository's confirmation."""


class RepositorySyncJob:
    """Processes each repository separately, so that an unresponsive provider delays no other."""

    name = "forges"

    def discover_work(self) -> None:
        """Do nothing: due work is derived from the change requests."""

    def get_due_ids(self) -> Sequence[int]:
        """Return newly added repositories and those of projects with open requests or unread commits."""
        now = timezone.now()
        open_requests = ChangeRequest.objects.open().filter(project=OuterRef("project"))
        new_requests = open_requests.filter(requested_at__gt=OuterRef("looked_at"))
        lookups = CommitLookup.objects.filter(record__change_request__project=OuterRef("project"))
        rows = Repository.objects.active().filter(
            Repository.unleased_condition(), Repository.backoff_elapsed_condition()
        )
        due = rows.filter(
            Q(looked_at=None)
            | Exists(new_requests)
            | (Q(looked_at__lte=now - POLL_INTERVAL) & Exists(open_requests))
            | Exists(lookups.filter(created_at__gt=OuterRef("looked_at")))
            | (Q(looked_at__lte=now - LOOKUP_INTERVAL) & Exists(lookups))
        )
        return list(due.values_list("pk", flat=True))

    def run(self, pk: int, *, worker: str) -> None:
        """Fetch the repository's missing comparisons."""
        sync_repository(pk)


JOB: Final = RepositorySyncJob()
