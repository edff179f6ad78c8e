"""Index the reports that an earlier Gatehouse version stored, or indexed in an older format.

Each report is indexed in its own transaction, so a run can stop at any point and the next one continues.
"""

import time
from typing import Final

import structlog
from django.db import transaction
from django.db.models import Exists, OuterRef, Q

from releases.errors import EvidenceLost
from releases.evidence.indexing import find_obsolete_reports, index_report, remove_from_index
from releases.evidence.package_identity import DISTRIBUTION_TYPES, SOURCE_TYPES
from releases.evidence.stored_reports import parse_stored_report
from releases.models import Evidence, IndexedReport, ReportComponent
from releases.models.inventory import INDEX_FORMAT, INDEXED_KINDS
from report_formats.discovery import get_evidence_kind
from report_formats.errors import EvidenceRefused, EvidenceRejected
from report_formats.inventory import Inventory

log = structlog.get_logger(__name__)

_BATCH_SIZE: Final = 5000
_FORMAT_WITH_SOURCES: Final = 2


def backfill_index(*, seconds: float = 10) -> int:
    """Index current reports, newest first, for about this long. Return how many were indexed."""
    deadline = time.monotonic() + seconds
    with transaction.atomic():
        remove_from_index(list(find_obsolete_reports()[:100]))
    is_indexed = Exists(
        IndexedReport.objects.filter(evidence=OuterRef("pk"), format__gte=INDEX_FORMAT)
    )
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
    inventory = _read_inventory(evidence)
    with transaction.atomic():
        # The lock orders this with other sweeps and with an upload that replaces the report.
        locked = Evidence.objects.current().select_for_update(no_key=True).filter(pk=evidence.pk)
        if not locked.values_list("pk"):
            return False
        earlier = IndexedReport.objects.filter(pk=evidence.pk).first()
        if earlier and earlier.format >= INDEX_FORMAT:
            return False
        if inventory is not None:
            remove_from_index([evidence.pk])
            index_report(evidence, inventory)
        elif earlier and earlier.format >= _FORMAT_WITH_SOURCES:
            _mark_canonical(evidence)
            IndexedReport.objects.filter(pk=earlier.pk).update(format=INDEX_FORMAT)
        elif earlier:
            _mark_canonical(evidence)
            _keep_entries(evidence, earlier)
        else:
            inventory, is_complete = get_evidence_kind(evidence.kind).recover_inventory(
                evidence.facts
            )
            index_report(evidence, inventory, is_complete=is_complete)
            _keep_entries(evidence, IndexedReport.objects.get(pk=evidence.pk))
    return True


def _read_inventory(evidence: Evidence) -> Inventory | None:
    """Return the report's entries, or None if its file is no longer readable."""
    if evidence.is_kept and evidence.pruned_at is None:
        try:
            return parse_stored_report(evidence).inventory
        except EvidenceLost, EvidenceRefused, EvidenceRejected:
            log.warning("evidence_indexed_from_facts", evidence=evidence.pk)
    return None


def _mark_canonical(evidence: Evidence) -> None:
    """Without the file, take every other name of a Debian or Alpine package for its source."""
    rows = ReportComponent.objects.filter(evidence=evidence)
    is_source = Q(package__ecosystem__in=SOURCE_TYPES, installed_package__isnull=False)
    sources = rows.filter(
        is_source, installed_package=OuterRef("package"), installed_version=OuterRef("version")
    )
    rows.filter(is_source | Q(~Exists(sources), installed_package=None)).update(is_canonical=True)


def _keep_entries(evidence: Evidence, indexed: IndexedReport) -> None:
    """Finish a report without its file. An SBOM then lacks source packages and Go subpaths."""
    affected = ReportComponent.objects.filter(
        evidence=evidence, package__ecosystem__in={*DISTRIBUTION_TYPES, "alpine", "golang"}
    )
    indexed.is_complete &= evidence.kind != "sbom" or not affected.exists()
    indexed.format = INDEX_FORMAT
    indexed.save()
