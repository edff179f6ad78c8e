"""The notifier job that fetches commit comparisons from Git providers."""

from collections.abc import Sequence
from datetime import timedelta
from typing import Final

from django.db.models import Exists, OuterRef, Q
from django.utils import timezone

from integrations.forges.looking import look
from integrations.forges.models import Repository
from releases.models import ChangeRequest

LOOKS_EVERY: Final = timedelta(seconds=15)
"""Applies while a change request is open, because the deployed version may change."""


class Asking:
    """Processes each repository separately, so that an unresponsive provider delays no other."""

    name = "forges"

    def look(self) -> None:
        """Do nothing: due work is derived from the change requests."""

    def due(self) -> Sequence[int]:
        """Return newly added repositories and those of projects with open change requests."""
        now = timezone.now()
        open_requests = ChangeRequest.objects.open().filter(project=OuterRef("project"))
        new_requests = open_requests.filter(requested_at__gt=OuterRef("looked_at"))
        rows = Repository.objects.standing().filter(Repository.free(), Repository.rested())
        due = rows.filter(
            Q(looked_at=None)
            | Exists(new_requests)
            | (Q(looked_at__lte=now - LOOKS_EVERY) & Exists(open_requests))
        )
        return list(due.values_list("pk", flat=True))

    def run(self, pk: int, *, worker: str) -> None:
        """Fetch the repository's missing comparisons."""
        look(pk)


ERRAND: Final = Asking()
