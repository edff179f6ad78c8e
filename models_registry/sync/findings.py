"""Open and resolve findings about changes made in a registry. Call from inside an action."""

from typing import Any

from django.db.models import QuerySet
from django.utils import timezone

from audit.recording.record import record
from catalog.models import Environment, Tier, User, get_system_user
from models_registry.audit_events import ModelEvent
from models_registry.models import (
    Finding,
    FindingKind,
    FindingState,
    ModelVersion,
    RegisteredModel,
    Severity,
)
from models_registry.models.finding import PRODUCTION_STAGE
from models_registry.sync.serving import get_serving_environments


def open_model_finding(
    model: RegisteredModel,
    kind: FindingKind,
    sentence: str,
    *,
    by: User,
    version: ModelVersion | None = None,
    environment: Environment | None = None,
    severity: Severity = Severity.MEDIUM,
    **facts: Any,
) -> Finding:
    """Open and audit a finding. The environment defaults to one that serves the version."""
    if environment is None and version is not None:
        environment = next(iter(get_serving_environments(version)), None)
    finding = Finding(
        project=model.registry.project,
        model=model,
        version=version,
        environment=environment,
        kind=kind,
        severity=severity,
        sentence=sentence,
        facts=facts,
    )
    finding.save(force_insert=True)
    record(
        ModelEvent.FOUND,
        subject=model,
        by=by,
        outcome="failure",
        what=sentence,
        kind=str(kind),
        finding=finding.pk,
        version=version.number if version else None,
        environment=environment.name if environment else None,
        **facts,
    )
    return finding


def open_stage_finding(version: ModelVersion, before: str, after: str, *, by: User) -> None:
    """Report a stage change. It is critical if clients can now load an unapproved version as Production."""
    serving = get_serving_environments(version)
    production = next((row for row in serving if row.tier == Tier.PRODUCTION), None)
    is_unapproved = after == PRODUCTION_STAGE and production is None
    open_model_finding(
        version.model,
        FindingKind.STAGE_CHANGED,
        f"The stage of {version} was changed from {before or 'none'} to {after or 'none'} "
        f"in {version.model.registry.product.label}, outside Gatehouse.",
        by=by,
        version=version,
        environment=production,
        severity=Severity.CRITICAL if is_unapproved else Severity.MEDIUM,
        before=before,
        after=after,
    )


def resolve_model_findings(
    model: RegisteredModel, findings: QuerySet[Finding], reason: str
) -> None:
    """Resolve those of the model's findings that are still open, as the system user."""
    system_user = get_system_user()
    for finding in findings.filter(state=FindingState.OPEN).select_for_update(no_key=True):
        finding.state, finding.comment = FindingState.SETTLED, reason
        finding.settled_at, finding.settled_by = timezone.now(), system_user
        finding.save(update_fields=["state", "comment", "settled_at", "settled_by"])
        record(
            ModelEvent.FINDING_SETTLED,
            subject=model,
            by=system_user,
            private={"comment": reason},
            what=finding.sentence,
            finding=finding.pk,
        )
