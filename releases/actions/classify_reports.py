"""Find the monitoring reports that an earlier Gatehouse version stored, and restore what they replaced."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.models import ArtifactVersion, User
from common.governance import Safeguard, governed
from releases.audit_events import ReleaseEvent
from releases.changes.reevaluation import mark_artifact_for_evaluation
from releases.evidence.monitoring import find_monitoring_reports
from releases.evidence.recording import lock_first_label
from releases.models import Evidence
from releases.models.evidence import MONITORING_KINDS, UNCLASSIFIED


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def classify_reports(version: ArtifactVersion, *, by: User) -> None:
    """Classify the reports about the version's digest, and evaluate the artifact's requests again."""
    lock_first_label(version)  # as an upload does
    reports = Evidence.objects.about_content([version.pk]).filter(kind__in=MONITORING_KINDS)
    pending = list(reports.filter(UNCLASSIFIED))
    found = [report.pk for report in find_monitoring_reports(version, pending)]
    reports.filter(pk__in=[report.pk for report in pending]).update(is_monitoring=False)
    if not found:
        return
    reports.filter(pk__in=found).update(is_monitoring=True, reclassified_at=timezone.now())
    successors = dict(reports.filter(is_monitoring=True).values_list("pk", "replaced_by"))
    restored = []
    for report in reports.without_monitoring().filter(replaced_by__in=successors):
        while report.replaced_by_id in successors:
            report.replaced_by_id = successors[report.replaced_by_id]
        report.save(update_fields=["replaced_by"])
        restored += [report.pk] if report.replaced_by_id is None else []
    record(
        ReleaseEvent.REPORTS_RECLASSIFIED,
        subject=version,
        by=by,
        count=len(found),
        restored=restored,
    )
    mark_artifact_for_evaluation(version.artifact_id)
