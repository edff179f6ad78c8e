"""Queries and display helpers for findings."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from django.db.models import (
    BigIntegerField,
    Case,
    IntegerField,
    OuterRef,
    QuerySet,
    Subquery,
    Value,
    When,
)
from django.db.models.functions import Cast
from django.urls import reverse

from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from catalog.display.timeline import TimelineEntry, build_timeline_entry
from catalog.models import Environment
from deployments.findings.registry import get_finding_kinds
from models_registry.models import Finding, FindingState, Severity
from releases.models.validation import Condition, shorten_condition
from releases.validation.findings import CONDITION_OVERDUE

SEVERITY_ORDER: Final = Case(
    *(When(severity=severity, then=Value(rank)) for rank, severity in enumerate(Severity.values)),
    output_field=IntegerField(),
)
"""Orders findings with the most severe first."""
_TONES: Final = {
    Severity.CRITICAL: "bad",
    Severity.HIGH: "bad",
    Severity.MEDIUM: "warn",
    Severity.LOW: "neutral",
}


def with_condition_text(findings: QuerySet[Finding]) -> QuerySet[Finding]:
    """Add the text of overdue conditions, which findings do not store because it is personal data."""
    condition = Condition.objects.filter(pk=Cast(OuterRef("facts__condition"), BigIntegerField()))
    text = Case(When(kind=CONDITION_OVERDUE, then=Subquery(condition.values("text"))))
    return findings.annotate(condition_text=text)


def get_unresolved_findings(environment: Environment) -> Sequence[Finding]:
    """Return an environment's unresolved findings, most severe first. Runs one query."""
    rows = with_condition_text(Finding.objects.unsettled().filter(environment=environment))
    return list(
        rows.select_related("project", "environment", "model", "owner").order_by(
            SEVERITY_ORDER, "-pk"
        )
    )


def get_finding_history(finding: Finding, *, may_read_log: bool) -> list[TimelineEntry]:
    """Return the finding's timeline from its subject's audit stream. Runs two queries."""
    events = Event.objects.for_stream(finding.subject.audit_stream).filter(
        facts__data__finding=finding.pk
    )
    return [
        build_timeline_entry(event, number=number, can_read_log=may_read_log)
        for number, event in enumerate(attach_descriptions(events), start=1)
    ]


def get_finding_title(finding: Finding) -> str:
    kind = get_finding_kinds().get(finding.kind)
    return kind.title if kind else str(finding.get_kind_display())


@dataclass(frozen=True)
class FindingRow:
    """A finding prepared for display."""

    finding: Finding

    @property
    def url(self) -> str:
        """The URL of the page where the finding can be handled."""
        if self.finding.model_id is not None:
            return reverse("models_registry:model", args=[self.finding.model_id])
        return reverse("deployments:finding", args=[self.finding.pk])

    @property
    def title(self) -> str:
        return get_finding_title(self.finding)

    @property
    def heading(self) -> str:
        """The title and its subject. Conditions are quoted if loaded by ``with_condition_text``."""
        text = vars(self.finding).get("condition_text")
        subject = shorten_condition(text) if text else self.finding.place
        return f"{self.title}: {subject}" if subject else self.title

    @property
    def tone(self) -> str:
        """The badge color."""
        is_open = self.finding.state == FindingState.OPEN
        return _TONES[Severity(self.finding.severity)] if is_open else "neutral"

    @property
    def is_accepted(self) -> bool:
        return self.finding.state == FindingState.ACCEPTED
