"""The findings that led to retrained model versions."""

from collections.abc import Iterable

from django.db.models import F

from deployments.findings.display import FindingRow
from integrations.alerts.models import Signal
from models_registry.models import Finding


def find_triggering_findings(artifact_version_ids: Iterable[int]) -> dict[int, Finding]:
    """Return artifact version ID → the first finding whose alert requested its training; one query."""
    alerts = (
        Signal.objects.filter(retraining__version__artifact_version__in=artifact_version_ids)
        .annotate(version_id=F("retraining__version__artifact_version"))
        .select_related("finding__environment", "finding__project")
        .order_by("-pk")
    )
    return {
        vars(alert)["version_id"]: alert.finding for alert in alerts if alert.finding is not None
    }


def describe_triggering_findings(artifact_version_ids: Iterable[int]) -> dict[int, tuple[str, str]]:
    """Return the message and URL of each of those findings."""
    findings = find_triggering_findings(artifact_version_ids)
    return {pk: (row.sentence, FindingRow(row).url) for pk, row in findings.items()}
