"""Queries and display helpers for findings."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from django.db.models import Case, IntegerField, Value, When
from django.urls import reverse

from audit.models import Event
from audit.sentences import with_sentences
from catalog.models import Environment
from catalog.timeline import Entry, entry_of
from deployments.findings.registry import known_kinds
from models_registry.models import Finding, FindingState, Severity

ORDER: Final = Case(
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


def findings_in(environment: Environment) -> Sequence[Finding]:
    """Return an environment's unresolved findings, most severe first. Runs one query."""
    rows = Finding.objects.unsettled().filter(environment=environment)
    return list(
        rows.select_related("project", "environment", "model", "owner").order_by(ORDER, "-pk")
    )


def history_of(finding: Finding, *, may_read_log: bool) -> list[Entry]:
    """Return the finding's timeline from its subject's audit stream. Runs two queries."""
    events = Event.objects.of_stream(finding.subject.audit_stream).filter(
        facts__data__finding=finding.pk
    )
    return [
        entry_of(event, number=number, may_read_log=may_read_log)
        for number, event in enumerate(with_sentences(events), start=1)
    ]


def title_of(finding: Finding) -> str:
    """Return the title of the finding's kind."""
    kind = known_kinds().get(finding.kind)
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
        return title_of(self.finding)

    @property
    def tone(self) -> str:
        """The badge color."""
        is_accepted = self.finding.state == FindingState.ACCEPTED
        return "neutral" if is_accepted else _TONES[Severity(self.finding.severity)]

    @property
    def is_accepted(self) -> bool:
        return self.finding.state == FindingState.ACCEPTED
