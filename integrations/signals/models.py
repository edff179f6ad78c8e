"""Who may send signals, and what they said."""

from typing import Any, Final

from django.conf import settings
from django.db import models
from django.db.models import Q

from catalog.models import Environment, Project, User
from catalog.models.project import SLUG
from catalog.permissions import administers
from models_registry.models import Finding, RetrainingRequest, Severity
from releases.models import ChangeRequest

LONGEST_KEY: Final = 200


class Reaction(models.TextChoices):
    """What follows from a signal about an environment. Nothing is ever approved by one."""

    NOTE = "note", "It is listed"
    FINDING = "finding", "It opens a finding"
    ROLLBACK = "rollback", "It opens a finding and asks for the way back"
    RETRAINING = "retraining", "It opens a finding and asks for the model to be trained again"


class SignalSourceQuerySet(models.QuerySet["SignalSource"]):
    """Reads of sources."""

    def standing(self) -> "SignalSourceQuerySet":
        """Return those that may send."""
        return self.filter(ended_at=None)

    def visible_to(self, user: User) -> "SignalSourceQuerySet":
        """Return those of the projects that one sees; administrators see all."""
        if administers(user):
            return self
        return self.filter(project__in=Project.objects.visible_to(user))


class SignalSource(models.Model):
    """One monitor that may post signals.

    Attributes:
        kind: one of the files in ``sources``.
        project: what it may speak of; empty is every project.
        digest: SHA-256 of its token, which was shown once.
        mapping: where in its bodies things stand, for a kind that asks.
        reaction: what follows from what it says.
        trouble: why its last body was not understood.
    """

    name = models.CharField(max_length=63, unique=True, validators=[SLUG])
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

    objects = SignalSourceQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]

    def __str__(self) -> str:
        return self.name

    @property
    def audit_stream(self) -> str:
        """The stream of events about it."""
        return f"signal-source/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """Its identity in an entry."""
        return {"type": "signal-source", "id": self.pk, "label": f"monitor {self.name}"}

    @property
    def audit_project(self) -> str | None:
        """The project's slug."""
        return self.project.slug if self.project else None


class SignalState(models.TextChoices):
    """Whether it still holds."""

    OPEN = "open", "Open"
    CLOSED = "closed", "Closed"


class SignalQuerySet(models.QuerySet["Signal"]):
    """Reads of signals."""

    def open(self) -> "SignalQuerySet":
        """Return those that still hold."""
        return self.filter(state=SignalState.OPEN)

    def visible_to(self, user: User) -> "SignalQuerySet":
        """Return those about projects that one sees, and of sources that one manages."""
        sources = SignalSource.objects.visible_to(user)
        return self.filter(
            Q(environment__project__in=Project.objects.visible_to(user)) | Q(source__in=sources)
        )


class Signal(models.Model):
    """One thing that a monitor said, from its beginning to its end.

    Attributes:
        key: tells it from all others of the source that hold.
        environment: what it is about; empty where its labels name nothing that is known here.
        times: how often it was heard, roughly: one that is repeated is written down once a minute.
        is_due: whether a worker still has to draw the consequences.
    """

    source = models.ForeignKey(SignalSource, models.PROTECT, related_name="signals")
    key = models.CharField(max_length=LONGEST_KEY)
    state = models.CharField(max_length=10, choices=SignalState, default=SignalState.OPEN)
    severity = models.CharField(max_length=10, choices=Severity, default=Severity.MEDIUM)
    title = models.CharField(max_length=500)
    link = models.URLField(max_length=1000, blank=True)
    labels = models.JSONField(default=dict)
    environment = models.ForeignKey(
        Environment, models.PROTECT, null=True, blank=True, related_name="signals"
    )
    finding = models.ForeignKey(Finding, models.PROTECT, null=True, blank=True, related_name="+")
    started_at = models.DateTimeField()
    ended_at = models.DateTimeField(null=True, blank=True)
    heard_at = models.DateTimeField()
    times = models.PositiveIntegerField(default=1)
    is_due = models.BooleanField(default=False)
    consequence = models.TextField(blank=True)
    """What was done about it, or why nothing was."""
    change_request = models.ForeignKey(
        ChangeRequest, models.PROTECT, null=True, blank=True, related_name="+"
    )
    """The automatic rollback that it causes; withdrawn if the alert ends first."""
    retraining = models.ForeignKey(
        RetrainingRequest, models.PROTECT, null=True, blank=True, related_name="+"
    )
    """The automatic retraining that it causes; withdrawn if the alert ends first."""

    objects = SignalQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.UniqueConstraint(
                fields=["source", "key"],
                condition=models.Q(state="open"),
                name="open_signal_once_per_source_and_key",
            ),
            models.CheckConstraint(
                condition=models.Q(state__in=SignalState.values), name="signal_state_is_known"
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
