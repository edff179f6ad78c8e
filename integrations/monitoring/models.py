"""Monitoring rules, with the result of their last check."""

from typing import Final

from django.db import models
from django.utils import timezone

from catalog.models import Artifact, Confirmable, Environment
from catalog.models.project import SLUG_VALIDATOR
from integrations.alerts.models import AlertState, Reaction, Signal
from models_registry.models import Severity
from releases.models.evidence import MAX_REPORT_NAME_LENGTH

MAX_NAME_LENGTH: Final = 63
MAX_METRIC_LENGTH: Final = 300
MAX_SILENCE_HOURS: Final = 366 * 24
REACTIONS: Final = [choice for choice in Reaction.choices if choice[0] != Reaction.NOTE]


class ReportKind(models.TextChoices):
    """The evidence kinds that a rule can read."""

    METRICS = "metrics", "Metrics"
    EVIDENTLY = "evidently", "Evidently"


class RuleStatus(models.TextChoices):
    PENDING = "pending", "Not checked yet"
    NOT_DEPLOYED = "not_deployed", "Not deployed"
    WAITING = "waiting", "No report yet"
    PASSING = "passing", "Passing"
    BREACHED = "breached", "Breached"
    NO_VALUE = "no_value", "No value"
    SILENT = "silent", "Report overdue"


PROBLEMS: Final = frozenset({RuleStatus.BREACHED, RuleStatus.NO_VALUE, RuleStatus.SILENT})


class RuleQuerySet(models.QuerySet["MonitoringRule"]):
    def active(self) -> RuleQuerySet:
        """Return the rules that have not been removed."""
        return self.filter(removed_at=None)


class MonitoringRule(Confirmable):
    """Limits on one metric of an artifact's deployed version, and on the time between its reports."""

    environment = models.ForeignKey(Environment, models.PROTECT, related_name="monitoring_rules")
    name = models.CharField(max_length=MAX_NAME_LENGTH, validators=[SLUG_VALIDATOR])
    artifact = models.ForeignKey(Artifact, models.PROTECT, related_name="+")
    evidence = models.CharField(max_length=40, choices=ReportKind)
    report = models.CharField(max_length=MAX_REPORT_NAME_LENGTH, blank=True)
    """Only reports with this name are read. Empty for any name."""
    metric = models.CharField(max_length=MAX_METRIC_LENGTH, blank=True)
    minimum = models.FloatField(null=True, blank=True)
    maximum = models.FloatField(null=True, blank=True)
    max_silence_hours = models.PositiveIntegerField(null=True, blank=True)
    severity = models.CharField(max_length=10, choices=Severity)
    reaction = models.CharField(max_length=12, choices=REACTIONS)
    open_change_request = models.BooleanField(default=False)
    created_at = models.DateTimeField(auto_now_add=True)
    removed_at = models.DateTimeField(null=True, blank=True)
    was_confirmed = models.BooleanField(default=False, db_default=False, editable=False)
    """Whether it was confirmed before an edit. An edit that needs no review reads the same reports."""

    status = models.CharField(max_length=20, choices=RuleStatus, default=RuleStatus.PENDING)
    message = models.TextField(blank=True)
    checked_at = models.DateTimeField(null=True, blank=True)
    next_check_at = models.DateTimeField(default=timezone.now)
    alert = models.ForeignKey(Signal, models.PROTECT, null=True, blank=True, related_name="+")
    """The latest alert that the rule raised."""
    is_version_handled = models.BooleanField(default=False)
    """Whether the change request for the version that this alert had retrained was opened or skipped."""

    objects = RuleQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.UniqueConstraint(
                fields=["environment", "name"],
                condition=models.Q(removed_at=None),
                name="monitoring_rule_name_is_unique",
            ),
        ]

    def __str__(self) -> str:
        return self.name

    @property
    def open_alert(self) -> Signal | None:
        return self.alert if self.alert and self.alert.state == AlertState.OPEN else None

    @property
    def condition(self) -> str:
        """What the rule requires, for display."""
        limits = " and ".join(
            f"{label} {limit}"
            for label, limit in (("at least", self.minimum), ("at most", self.maximum))
            if limit is not None
        )
        parts = [f"{self.metric} {limits}"] if self.metric else []
        if hours := self.max_silence_hours:
            parts.append("a report every " + ("hour" if hours == 1 else f"{hours} hours"))
        return ", ".join(parts)

    @property
    def report_label(self) -> str:
        """The reports that the rule reads, in the singular."""
        kind = "Evidently" if self.evidence == ReportKind.EVIDENTLY else self.evidence
        return f"{kind} report" + (f" named {self.report}" if self.report else "")

    @property
    def response(self) -> str:
        """What a breach leads to, for display."""
        suffix = ", then submit the new version" if self.open_change_request else ""
        return f"{self.get_reaction_display()}{suffix}"

    @property
    def description(self) -> str:
        """All settings, for the audit log."""
        return (
            f"{self.artifact.name}, {self.report_label}: {self.condition}; "
            f"{self.severity} severity; {self.response.lower()}"
        )
