"""Models for the log's health. They are operational data, not evidence."""

from django.db import models
from django.db.models.functions import Now


class VerificationRun(models.Model):
    """The result of a full log verification. Written once, when the run ends.

    Attributes:
        origin: The log's name.
        size: The number of entries in the recomputed tree.
        root: The recomputed root hash, in hexadecimal.
        checkpoints: The number of signed checkpoints compared.
        findings: Error messages. Empty if ``ok``.
    """

    id = models.BigAutoField(primary_key=True)
    origin = models.TextField()
    started_at = models.DateTimeField()
    finished_at = models.DateTimeField(db_default=Now())
    ok = models.BooleanField()
    size = models.BigIntegerField()
    root = models.TextField()
    checkpoints = models.BigIntegerField()
    findings = models.JSONField(default=list)

    class Meta:
        app_label = "audit"

    def __str__(self) -> str:
        return f"{'good' if self.ok else 'BAD'} {self.origin} of {self.size}"


class IntegrityAlertKind(models.TextChoices):
    """Types of log integrity alert."""

    VERIFICATION = "verification", "Verification"
    WITNESS = "witness", "Witness conflict"
    UNWITNESSED = "unwitnessed", "Not witnessed"
    SEALING = "sealing", "Not sealed"
    REFUSED = "refused", "Rejected entries"
    SILENCE = "silence", "No heartbeat"
    RESTORED = "restored", "Restored from a backup"
    CLOCK = "clock", "Clock skew"
    UNVERIFIED = "unverified", "Not verified"
    UNKEPT = "unkept", "Checkpoint copy failed"
    STREAM = "stream", "Streaming delayed"


class Alarm(models.Model):
    """A log integrity alert, shown on every page until it is resolved."""

    id = models.BigAutoField(primary_key=True)
    kind = models.CharField(max_length=20, choices=IntegrityAlertKind)
    about = models.TextField(blank=True)
    """The affected object, such as a witness. Only one alert per kind and object can be open."""
    sentence = models.TextField()
    raised_at = models.DateTimeField(db_default=Now())
    lifted_at = models.DateTimeField(null=True)
    lifted_because = models.TextField(blank=True)

    class Meta:
        app_label = "audit"
        constraints = [
            models.UniqueConstraint(
                fields=["kind", "about"],
                condition=models.Q(lifted_at=None),
                name="audit_one_open_alarm_about_a_thing",
            ),
        ]

    def __str__(self) -> str:
        return self.sentence


class WitnessStanding(models.Model):
    """The latest response from a witness."""

    label = models.TextField(primary_key=True)
    url = models.TextField()
    size = models.BigIntegerField(default=0)
    """The size of the largest checkpoint that the witness cosigned."""
    cosigned_at = models.DateTimeField(null=True)
    asked_at = models.DateTimeField(null=True)
    trouble = models.TextField(blank=True)
    """The error from the last request, or empty if the witness cosigned."""

    class Meta:
        app_label = "audit"

    def __str__(self) -> str:
        return self.label
