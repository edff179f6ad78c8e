"""Open, resolve and reopen a finding, with its audit event. Called inside an action."""

from collections.abc import Mapping
from typing import Any

from django.utils import timezone

from audit.record import record
from catalog.models import Environment, User, the_portal
from deployments.audit_events import DeploymentEvent
from deployments.executors.work import plain
from models_registry.models import Finding, FindingState, Severity


def open_finding(
    environment: Environment,
    kind: str,
    *,
    place: str,
    sentence: str,
    severity: Severity,
    facts: Mapping[str, Any],
    owner: User | None = None,
) -> Finding:
    """Create a finding for an environment."""
    finding = Finding.objects.create(
        project=environment.project,
        environment=environment,
        kind=kind,
        place=place,
        severity=severity,
        owner=owner,
        sentence=plain(sentence),
        facts=dict(facts),
    )
    record(
        DeploymentEvent.FOUND,
        subject=environment,
        by=the_portal(),
        outcome="failure",
        what=finding.sentence,
        kind=kind,
        severity=str(severity),
        finding=finding.pk,
    )
    return finding


def close_finding(finding: Finding, reason: str) -> None:
    """Resolve the finding. An existing comment is kept."""
    finding.state, finding.settled_at = FindingState.SETTLED, timezone.now()
    finding.comment = finding.comment or reason
    finding.save()
    record(
        DeploymentEvent.FINDING_CLOSED,
        subject=finding.subject,
        by=the_portal(),
        what=finding.sentence,
        why=reason,
        finding=finding.pk,
    )


def open_again(finding: Finding) -> None:
    """Reopen a finding whose risk acceptance has expired."""
    finding.state = FindingState.OPEN
    finding.settled_at = finding.settled_by = finding.accepted_until = None
    finding.save()
    record(
        DeploymentEvent.NO_LONGER_ACCEPTED,
        subject=finding.subject,
        by=the_portal(),
        what=finding.sentence,
        finding=finding.pk,
    )
