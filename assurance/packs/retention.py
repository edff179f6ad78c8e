"""Remove the files of packs whose time is over."""

from datetime import datetime

from django.db import transaction
from django.utils import timezone

from assurance.packs.erasure import remove_files_of_removed_packs
from assurance.packs.models import Pack, PackState
from audit.privacy.holds import under_hold
from audit.privacy.models import HoldKind
from audit.privacy.pruning import Pruned
from audit.privacy.retention import RetentionClass


def prune_packs(_kept: RetentionClass, before: datetime, most: int) -> Pruned:
    """Remove the files of packs. A pack of a project that is held stays, and one of all while anything is."""
    packs = Pack.objects.filter(state=PackState.READY, finished_at__lt=before, removed_at=None)
    if any(under_hold(kind) for kind in HoldKind):
        projects = set(under_hold(HoldKind.PROJECT))
        others = any(under_hold(kind) for kind in (HoldKind.SUBJECT, HoldKind.CHANGE_REQUEST))
        packs = (
            packs.none() if others else packs.exclude(project__in=projects).exclude(project=None)
        )
    chosen = list(packs.order_by("pk")[:most])
    now = timezone.now()
    for pack in chosen:
        pack.removed_at = now
    Pack.objects.bulk_update(chosen, ["removed_at"])
    transaction.on_commit(remove_files_of_removed_packs, robust=True)
    return Pruned(len(chosen), {"packs": [pack.pk for pack in chosen]} if chosen else {})
