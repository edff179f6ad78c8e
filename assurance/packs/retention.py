"""Delete pack files at the end of their retention period."""

from datetime import datetime

from django.db import transaction
from django.utils import timezone

from assurance.packs.erasure import remove_files_of_removed_packs
from assurance.packs.models import Pack, PackState
from audit.privacy.holds import get_held_identifiers
from audit.privacy.models import HoldKind
from audit.privacy.pruning import PruneResult
from audit.privacy.retention import RetentionClass


def prune_packs(_retention: RetentionClass, before: datetime, limit: int) -> PruneResult:
    """Remove expired pack files, except those under a legal hold.

    A project hold keeps that project's packs and all-project packs. Any other hold keeps all.
    """
    packs = Pack.objects.filter(state=PackState.READY, finished_at__lt=before, removed_at=None)
    if any(get_held_identifiers(kind) for kind in HoldKind):
        projects = set(get_held_identifiers(HoldKind.PROJECT))
        has_other_holds = any(
            get_held_identifiers(kind) for kind in (HoldKind.SUBJECT, HoldKind.CHANGE_REQUEST)
        )
        packs = (
            packs.none()
            if has_other_holds
            else packs.exclude(project__in=projects).exclude(project=None)
        )
    expired = list(packs.order_by("pk")[:limit])
    now = timezone.now()
    for pack in expired:
        pack.removed_at = now
    Pack.objects.bulk_update(expired, ["removed_at"])
    transaction.on_commit(remove_files_of_removed_packs, robust=True)
    return PruneResult(len(expired), {"packs": [pack.pk for pack in expired]} if expired else {})
