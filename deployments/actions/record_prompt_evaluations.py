"""Store the evaluations of a prompt that a worker read from its registry."""

import hashlib
from datetime import datetime

from django.db import transaction
from django.db.models import Q

from catalog.models import ArtifactVersion, get_system_user
from common.governance import Safeguard, governed
from models_registry.clients.evaluations import PromptEvaluation
from models_registry.models import ModelVersion, RegisteredModel
from releases.changes.reevaluation import mark_for_evaluation
from releases.evidence.prompt_evaluations import EVALUATION_KIND, PARSER_VERSION, is_superseded
from releases.evidence.recording import lock_first_label, record_evidence
from releases.evidence.replacement import UploadMetadata
from releases.models import Evidence, ReleaseItem, ReportNameSource
from releases.states import ChangeRequestState
from report_formats.port import Parsed


def compute_report_digest(evaluation: PromptEvaluation, version: ArtifactVersion) -> str:
    return hashlib.sha256(f"{evaluation.fingerprint} {version.pk}".encode()).hexdigest()


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_prompt_evaluation(
    version: ArtifactVersion, evaluation: PromptEvaluation, parsed: Parsed
) -> None:
    """Add the report to the prompt version, unless it is there already."""
    lock_first_label(version)
    imported = Evidence.objects.about_content([version.pk]).filter(parser_version=PARSER_VERSION)
    digest = compute_report_digest(evaluation, version)
    if imported.filter(sha256=digest).exists():
        return
    report = Evidence(
        project=version.artifact.project,
        artifact_version=version,
        kind=EVALUATION_KIND,
        name=f"MLflow run {evaluation.run.run_id[:8]}",
        named_by=ReportNameSource.SENDER,
        sha256=digest,
        size=0,
        is_kept=False,
        outcome=parsed.outcome,
        facts=parsed.facts,
        parser_version=PARSER_VERSION,
        added_by=get_system_user(),
    )
    replaced = [row.pk for row in imported.current() if is_superseded(row, report)]
    record_evidence(report, parsed, by=get_system_user(), upload=UploadMetadata(replaces=replaced))


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def finish_evaluation_read(prompt: RegisteredModel, *, started_at: datetime, error: str) -> None:
    """Record the read on every version, and continue the requests that waited for it."""
    versions = ModelVersion.objects.filter(model=prompt)
    rows = list(versions.select_for_update(no_key=True).order_by("pk").only("metrics_error"))
    versions.update(metrics_checked_at=started_at, metrics_error=error)
    versions.filter(metrics_due_at__lte=started_at).update(metrics_due_at=None)
    items = ReleaseItem.objects.filter(artifact_version__artifact=prompt.artifact_id)
    affected = Q(release__in=items.values("release"))
    if all(bool(row.metrics_error) == bool(error) for row in rows):
        affected &= Q(state=ChangeRequestState.CHECKING)
    mark_for_evaluation(affected)
