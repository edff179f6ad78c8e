"""Open, escalate, resolve and reopen a finding, with its audit event. Called inside an action."""

from collections.abc import Mapping
from typing import Any, Final

from django.utils import timezone

from audit.recording.record import record
from catalog.models import Environment, User, get_system_user
from deployments.audit_events import DeploymentEvent
from deployments.executors.work import sanitize_message
from models_registry.inventory.models import InventoryModel
from models_registry.models import Finding, FindingState, Severity

SUPERSEDED_KEY: Final = "is_superseded"


def open_finding(
    environment: Environment,
    kind: str,
    *,
    place: str,
    sentence: str,
    severity: Severity,
    facts: Mapping[str, Any],
    owner: User | None = None,
    inventory_model: InventoryModel | None = None,
    **event_data: Any,
) -> Finding:
    finding = Finding.objects.create(
        project=environment.project,
        environment=environment,
        inventory_model=inventory_model,
        kind=kind,
        place=place,
        severity=severity,
        owner=owner,
        sentence=sanitize_message(sentence),
        facts=dict(facts),
    )
    record(
        DeploymentEvent.FINDING_OPENED,
        subject=environment,
        by=get_system_user(),
        outcome="failure",
        what=finding.sentence,
        kind=kind,
        severity=str(severity),
        finding=finding.pk,
        **event_data,
    )
    return finding


def escalate_finding(finding: Finding, severity: Severity, sentence: str) -> None:
    """Raise the finding's severity. This ends a risk acceptance, which covered the lower severity."""
    finding.severity, finding.sentence = severity, sanitize_message(sentence)
    finding.state = FindingState.OPEN
    finding.settled_at = finding.settled_by = finding.accepted_until = None
    finding.save()
    record(
        DeploymentEvent.FINDING_ESCALATED,
        subject=finding.subject,
        by=get_system_user(),
        outcome="failure",
        what=finding.sentence,
        kind=finding.kind,
        severity=str(severity),
        finding=finding.pk,
    )


def close_finding(finding: Finding, reason: str) -> None:
    """Resolve the finding. An existing comment is kept."""
    finding.state, finding.settled_at = FindingState.SETTLED, timezone.now()
    finding.comment = finding.comment or reason
    finding.save()
    record(
        DeploymentEvent.FINDING_CLOSED,
        subject=finding.subject,
        by=get_system_user(),
        what=finding.sentence,
        why=reason,
        finding=finding.pk,
    )


def supersede_finding(finding: Finding) -> None:
    """Close a finding whose problem continues in another form."""
    finding.facts |= {SUPERSEDED_KEY: True}
    close_finding(finding, "The problem has changed and is tracked as a new finding.")


def reopen_finding(finding: Finding) -> None:
    """Reopen a finding whose risk acceptance has expired."""
    finding.state = FindingState.OPEN
    finding.settled_at = finding.settled_by = finding.accepted_until = None
    finding.save()
    record(
        DeploymentEvent.ACCEPTANCE_EXPIRED,
        subject=finding.subject,
        by=get_system_user(),
        what=finding.sentence,
        finding=finding.pk,
    )
