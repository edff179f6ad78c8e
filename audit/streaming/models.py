"""Streaming destinations and their undelivered events."""

from typing import TYPE_CHECKING, Any, Final

from django.conf import settings
from django.core.validators import RegexValidator
from django.db import models
from django.db.models import F, Q
from django.utils import timezone

from common.leases import build_unleased_filter

if TYPE_CHECKING:
    from datetime import datetime

CONFIGURABLE_FIELDS: Final = (
    "name",
    "kind",
    "format",
    "layout",
    "url",
    "host",
    "port",
    "file_name",
    "signing_secret",
    "authorization_secret",
    "ca_file",
    "certificate_file",
    "key_file",
)
"""The fields that administrators configure. PostgreSQL rejects changes to them without an audit event."""


class DestinationKind(models.TextChoices):
    """The transport used for a destination."""

    WEBHOOK = "webhook", "Signed webhook"
    SYSLOG = "syslog", "Syslog over TLS"
    FILE = "file", "JSON Lines file"


class RecordFormat(models.TextChoices):
    """The format of streamed records."""

    GATEHOUSE = "gatehouse", "Gatehouse (exact log entry)"
    OCSF = "ocsf", "OCSF 1.8"


class BodyLayout(models.TextChoices):
    """How records are arranged in a webhook body."""

    MESSAGE = "message", "One JSON message with a list of records"
    LINES = "lines", "One record per line (NDJSON)"


class DestinationQuerySet(models.QuerySet["Destination"]):
    def due(self, now: "datetime") -> DestinationQuerySet:
        """Return the unleased destinations that are due for delivery."""
        return self.filter(
            build_unleased_filter(now),
            Q(not_before=None) | Q(not_before__lte=now) | Q(test_asked_at__isnull=False),
        ).order_by("pk")


class Destination(models.Model):
    """A destination that receives every sealed entry in order, at least once.

    Attributes:
        origin: The log being streamed. A new log is streamed from its first entry.
        next_index: The cursor. Earlier entries are acknowledged or stored as undelivered.
        sending_until: The end of the current batch, so that a retry sends the same batch.
        tries: How often the record at the cursor was rejected.
        refused_in_row: Consecutive records that were permanently rejected.
        failures: Consecutive failed requests.
        not_before: The earliest time of the next attempt.
        trouble: The last error message, or empty after a success.
        paused_because: The reason for pausing.
        test_asked_at: When a pending test record was requested. See ``test_result``.
    """

    name = models.CharField(
        max_length=63, unique=True, validators=[RegexValidator(r"^[a-z0-9][a-z0-9-]*$")]
    )
    kind = models.CharField(max_length=10, choices=DestinationKind)
    format = models.CharField(max_length=10, choices=RecordFormat, default=RecordFormat.GATEHOUSE)
    layout = models.CharField(max_length=10, choices=BodyLayout, default=BodyLayout.MESSAGE)
    url = models.CharField(max_length=500, blank=True)
    host = models.CharField(max_length=253, blank=True)
    port = models.PositiveIntegerField(null=True)
    file_name = models.CharField(max_length=100, blank=True)
    signing_secret = models.CharField(max_length=100, blank=True)
    authorization_secret = models.CharField(max_length=100, blank=True)
    ca_file = models.CharField(max_length=100, blank=True)
    certificate_file = models.CharField(max_length=100, blank=True)
    key_file = models.CharField(max_length=100, blank=True)
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    created_at = models.DateTimeField(auto_now_add=True)

    is_paused = models.BooleanField(default=False)
    paused_because = models.TextField(blank=True)
    origin = models.TextField(blank=True)
    next_index = models.BigIntegerField(default=0)
    sending_until = models.BigIntegerField(null=True)
    tries = models.IntegerField(default=0)
    refused_in_row = models.IntegerField(default=0)
    failures = models.IntegerField(default=0)
    not_before = models.DateTimeField(null=True)
    trouble = models.TextField(blank=True)
    delivered = models.BigIntegerField(default=0)
    delivered_at = models.DateTimeField(null=True)
    lease_holder = models.CharField(max_length=120, blank=True)
    lease_until = models.DateTimeField(null=True)
    test_asked_at = models.DateTimeField(null=True)
    test_done_at = models.DateTimeField(null=True)
    test_succeeded = models.BooleanField(null=True)
    test_result = models.TextField(blank=True)

    objects = DestinationQuerySet.as_manager()

    class Meta:
        app_label = "audit"
        ordering = ["name"]
        constraints = [
            models.CheckConstraint(
                condition=Q(kind__in=DestinationKind.values), name="audit_destination_kind_is_known"
            ),
            models.CheckConstraint(
                condition=Q(format__in=RecordFormat.values),
                name="audit_destination_format_is_known",
            ),
            models.CheckConstraint(
                condition=Q(layout__in=BodyLayout.values),
                name="audit_destination_layout_is_known",
            ),
            models.CheckConstraint(
                condition=Q(next_index__gte=0), name="audit_destination_cursor_is_no_debt"
            ),
            models.CheckConstraint(
                condition=Q(sending_until=None) | Q(sending_until__gt=F("next_index")),
                name="audit_destination_batch_is_not_empty",
            ),
        ]

    def __str__(self) -> str:
        return f"destination {self.name}"

    @property
    def place(self) -> str:
        """The destination's location, without the URL path, which may contain a secret."""
        if self.kind == DestinationKind.WEBHOOK:
            scheme, _, rest = self.url.partition("://")
            return f"{scheme}://{rest.partition('/')[0]}"
        if self.kind == DestinationKind.SYSLOG:
            host = f"[{self.host}]" if ":" in self.host else self.host
            return f"syslog+tls://{host}:{self.port}"
        return self.file_name

    @property
    def is_busy(self) -> bool:
        """Whether a streamer is currently sending to this destination."""
        return self.lease_until is not None and self.lease_until > timezone.now()

    @property
    def audit_stream(self) -> str:
        return f"log-destination/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "log-destination", "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> str | None:
        return None


class DeadLetterQuerySet(models.QuerySet["DeadLetter"]):
    def open(self) -> DeadLetterQuerySet:
        """Return the events that are neither delivered nor dismissed."""
        return self.filter(delivered_at=None, dismissed_at=None)


class DeadLetter(models.Model):
    """A reference to an entry that a destination permanently rejected.

    Attributes:
        origin: The log's name.
        index: The leaf index.
        reason: The destination's latest error message.
        tries: The number of delivery attempts.
        again_at: When a resend was requested.
        delivered_at: When a resend succeeded.
        dismissed_at: When a user dismissed the entry. The audit event records who and why.
    """

    destination = models.ForeignKey(Destination, models.CASCADE, related_name="dead_letters")
    origin = models.TextField()
    index = models.BigIntegerField()
    event_type = models.TextField()
    reason = models.TextField()
    tries = models.IntegerField()
    refused_at = models.DateTimeField(default=timezone.now)
    again_at = models.DateTimeField(null=True)
    delivered_at = models.DateTimeField(null=True)
    dismissed_at = models.DateTimeField(null=True)

    objects = DeadLetterQuerySet.as_manager()

    class Meta:
        app_label = "audit"
        ordering = ["-index"]
        constraints = [
            models.UniqueConstraint(
                fields=["destination", "origin", "index"], name="audit_one_dead_letter_per_entry"
            ),
        ]
        indexes = [
            models.Index(
                fields=["destination"],
                condition=Q(delivered_at=None, dismissed_at=None),
                name="audit_dead_letters_open",
            ),
        ]

    def __str__(self) -> str:
        return f"entry {self.index} for {self.destination_id}"
