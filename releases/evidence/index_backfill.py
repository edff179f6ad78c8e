"""Index the reports that an earlier Gatehouse version stored.

Each report is indexed in its own transaction, so a run can stop at any point and the next one continues.
"""

import time
from typing import Final

import structlog
from django.db import transaction
from django.db.models import Exists, OuterRef

from releases.errors import EvidenceLost
from releases.evidence.indexing import index_report, remove_from_index
from releases.evidence.stored_reports import parse_stored_report
from releases.models import Evidence, IndexedReport
from releases.models.inventory import INDEXED_KINDS
from report_formats.discovery import get_evidence_kind
from report_formats.errors import EvidenceRefused, EvidenceRejected
from report_formats.inventory import Inventory

log = structlog.get_logger(__name__)

_BATCH_SIZE: Final = 5000


def backfill_index(*, seconds: float = 10) -> int:
    """Index current reports, newest first, for about this long. Return how many were indexed."""
    deadline = time.monotonic() + seconds
    replaced = IndexedReport.objects.exclude(evidence__replaced_by=None).values_list(
        "pk", flat=True
    )
    with transaction.atomic():
        remove_from_index(list(replaced[:100]))
    is_indexed = Exists(IndexedReport.objects.filter(evidence=OuterRef("pk")))
    pending = Evidence.objects.current().filter(~is_indexed, kind__in=INDEXED_KINDS)
    count = 0
    # Sorted here: with ORDER BY and LIMIT, PostgreSQL walks the whole table when nothing is pending.
    for pk in sorted(pending.order_by().values_list("pk", flat=True), reverse=True)[:_BATCH_SIZE]:
        try:
            count += _index_stored_report(Evidence.objects.get(pk=pk))
        except OSError:
            log.exception("evidence_not_indexed", evidence=pk)
        if time.monotonic() >= deadline:
            break
    return count


def _index_stored_report(evidence: Evidence) -> bool:
    inventory, is_complete = _read_inventory(evidence)
    with transaction.atomic():
        # The lock orders this with other sweeps and with an upload that replaces the report.
        locked = Evidence.objects.current().select_for_update(no_key=True).filter(pk=evidence.pk)
        if not locked.values_list("pk") or IndexedReport.objects.filter(pk=evidence.pk).exists():
            return False
        index_report(evidence, inventory, is_complete=is_complete)
    return True


def _read_inventory(evidence: Evidence) -> tuple[Inventory, bool]:
    """Return the report's entries and whether they are complete. Without the file, use the stored facts."""
    if evidence.is_kept and evidence.pruned_at is None:
        try:
            return parse_stored_report(evidence).inventory, True
        except (EvidenceLost, EvidenceRefused, EvidenceRejected):
            log.warning("evidence_indexed_from_facts", evidence=evidence.pk)
    return get_evidence_kind(evidence.kind).recover_inventory(evidence.facts)
