"""Alert sources and the alerts that they send."""

from typing import Any, Final

from django.conf import settings
from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.db.models import Q

from catalog.models import Confirmable, Environment, Project, User
from catalog.models.project import SLUG_VALIDATOR
from catalog.permissions import is_administrator
from common.http.url_fields import URLField
from models_registry.models import Finding, RetrainingRequest, Severity
from releases.models import ChangeRequest

MAX_KEY_LENGTH: Final = 200
RULE_SOURCE_KIND: Final = "monitoring_rule"
"""The kind of the built-in sources that raise the alerts of monitoring rules."""


class Reaction(models.TextChoices):
    """The automatic response to an alert. A reaction never approves anything."""

    NOTE = "note", "Record only"
    FINDING = "finding", "Open a finding"
    ROLLBACK = "rollback", "Open a finding and request a rollback"
    RETRAINING = "retraining", "Open a finding and request retraining"


REQUESTING_REACTIONS: Final = {Reaction.ROLLBACK, Reaction.RETRAINING}
"""Reactions that submit a request of their own. A worker runs them."""


class AlertSourceQuerySet(models.QuerySet["SignalSource"]):
    """Queries for alert sources."""

    def active(self) -> AlertSourceQuerySet:
        """Return the sources that are not disabled."""
        return self.filter(ended_at=None)

    def visible_to(self, user: User) -> AlertSourceQuerySet:
        """Return the sources of projects that the user can view. Administrators see all.

        Built-in sources cannot be managed, so they are left out.
        """
        sources = self.exclude(kind=RULE_SOURCE_KIND)
        if is_administrator(user):
            return sources
        return sources.filter(project__in=Project.objects.visible_to(user))


class SignalSource(Confirmable):
    """A monitoring system that can send alerts.

    Attributes:
        kind: the name of a source type in ``sources``.
        project: limits its alerts to one project; empty for all projects.
        digest: SHA-256 of its token.
        mapping: payload paths, for source types that need them.
        reaction: the automatic response to its alerts.
        trouble: why the last payload was rejected.
    """

    name = models.CharField(max_length=63, unique=True, validators=[SLUG_VALIDATOR])
    kind = models.CharField(max_length=40)
    project = models.ForeignKey(
        Project, models.PROTECT, null=True, blank=True, related_name="signal_sources"
    )
    digest = models.CharField(max_length=64)
    mapping = models.JSONField(default=dict, blank=True)
    reaction = models.CharField(max_length=12, choices=Reaction, default=Reaction.FINDING)
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    created_at = models.DateTimeField(auto_now_add=True)
    ended_at = models.DateTimeField(null=True, blank=True)
    heard_at = models.DateTimeField(null=True, blank=True)
    trouble = models.TextField(blank=True)

    objects = AlertSourceQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]

    def __str__(self) -> str:
        return self.name

    @property
    def audit_stream(self) -> str:
        return f"signal-source/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The reference to this source in audit events."""
        return {"type": "signal-source", "id": self.pk, "label": f"monitor {self.name}"}

    @property
    def audit_project(self) -> str | None:
        return self.project.slug if self.project else None


class AlertState(models.TextChoices):
    """Whether an alert is still firing."""

    OPEN = "open", "Open"
    CLOSED = "closed", "Closed"


class AlertQuerySet(models.QuerySet["Signal"]):
    """Queries for alerts."""

    def open(self) -> AlertQuerySet:
        """Return the alerts that are still firing."""
        return self.filter(state=AlertState.OPEN)

    def visible_to(self, user: User) -> AlertQuerySet:
        """Return the alerts of the projects and sources that the user can view."""
        sources = SignalSource.objects.visible_to(user)
        return self.filter(
            Q(environment__project__in=Project.objects.visible_to(user)) | Q(source__in=sources)
        )


class Signal(Confirmable):
    """An alert, from when it starts firing until it is resolved.

    Attributes:
        key: unique among the source's open alerts.
        environment: empty if the labels match no environment.
        times: roughly how often it was received; repeats are counted once a minute.
        is_due: whether a worker still has to run the reaction.
    """

    source = models.ForeignKey(SignalSource, models.PROTECT, related_name="signals")
    key = models.CharField(max_length=MAX_KEY_LENGTH)
    state = models.CharField(max_length=10, choices=AlertState, default=AlertState.OPEN)
    severity = models.CharField(max_length=10, choices=Severity, default=Severity.MEDIUM)
    title = models.CharField(max_length=500)
    link = URLField(max_length=1000, blank=True)
    labels = models.JSONField(default=dict)
    environment = models.ForeignKey(
        Environment, models.PROTECT, null=True, blank=True, related_name="signals"
    )
    finding = models.ForeignKey(Finding, models.PROTECT, null=True, blank=True, related_name="+")
    started_at = models.DateTimeField()
    ended_at = models.DateTimeField(null=True, blank=True)
    heard_at = models.DateTimeField()
    times = models.PositiveIntegerField(default=1)
    caused_by = ArrayField(
        models.BigIntegerField(),
        default=list,
        db_default=models.Value([], ArrayField(models.BigIntegerField())),
        blank=True,
    )
    """The IDs of the users who manually uploaded the report that raised it."""
    is_due = models.BooleanField(default=False)
    consequence = models.TextField(blank=True)
    """The automatic reaction, or why there was none."""
    change_request = models.ForeignKey(
        ChangeRequest, models.PROTECT, null=True, blank=True, related_name="+"
    )
    """The automatic rollback, or the request for the retrained version; withdrawn if the alert ends first."""
    retraining = models.ForeignKey(
        RetrainingRequest, models.PROTECT, null=True, blank=True, related_name="+"
    )
    """The automatic retraining that it causes; withdrawn if the alert ends first."""

    objects = AlertQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.UniqueConstraint(
                fields=["source", "key"],
                condition=models.Q(state="open"),
                name="open_signal_once_per_source_and_key",
            ),
            models.CheckConstraint(
                condition=models.Q(state__in=AlertState.values), name="signal_state_is_known"
            ),
        ]
        indexes = [
            models.Index(fields=["source", "key"], name="signals_by_key"),
            models.Index(fields=["id"], condition=models.Q(is_due=True), name="signals_due"),
            models.Index(
                fields=["heard_at"], condition=models.Q(state="open"), name="open_signals_by_age"
            ),
        ]

    def __str__(self) -> str:
        return self.title
