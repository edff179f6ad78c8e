"""Subscriptions, their deliveries, and the notifier's position in the audit log."""

from datetime import datetime
from typing import Any, Final

from django.conf import settings
from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.db.models import Exists, OuterRef, Q

from catalog.models import Environment, Project, ProjectUserObjectPermission, User
from catalog.models.project import get_visible_project_ids
from catalog.permissions import is_administrator
from common.leases import build_unleased_filter

MAX_ADDRESS_LENGTH: Final = 1000
"""Power Automate URLs are long."""
PERSONAL_EMAIL_FILTER: Final = Q(channel="email", address="")
"""Matches subscriptions that go to the email address of their owner's account."""


class Frequency(models.TextChoices):
    """How often non-urgent messages are sent."""

    IMMEDIATE = "at_once", "Immediately"
    HOURLY = "hourly", "Hourly digest"
    DAILY = "daily", "Daily digest"


class SubscriptionQuerySet(models.QuerySet["Subscription"]):
    """Queries for subscriptions."""

    def active(self) -> SubscriptionQuerySet:
        """Return the subscriptions that have not ended."""
        return self.filter(ended_at=None)

    def visible_to(self, user: User) -> SubscriptionQuerySet:
        """Return the user's own in projects they can see, and all of the projects they manage."""
        if is_administrator(user):
            return self.filter(Q(only_mine=False) | Q(owner=user))
        managed = ProjectUserObjectPermission.objects.granted_to(user, "manage_project")
        accessible = Q(project__in=get_visible_project_ids(user)) | (
            Q(project=None) & PERSONAL_EMAIL_FILTER
        )
        return self.filter(
            (Q(owner=user) & accessible)
            | Q(only_mine=False, project__in=managed.values("content_object_id"))
        )

    def due(self, now: datetime) -> SubscriptionQuerySet:
        """Return unleased subscriptions that have messages due and are not backing off."""
        waiting = Delivery.objects.filter(
            subscription=OuterRef("pk"), state=DeliveryState.WAITING, due_at__lte=now
        )
        return self.active().filter(
            Exists(waiting),
            Q(paused_at=None),
            build_unleased_filter(now),
            Q(not_before=None) | Q(not_before__lte=now),
        )


class Subscription(models.Model):
    """A destination and the notifications that it receives.

    Each user has a personal email subscription, which is saved with their first message or
    preference change.

    Attributes:
        owner: the creator; for a personal subscription, the recipient.
        only_mine: whether it covers only events that involve the owner.
        channel: the name of a notification channel.
        address: the destination; empty for the owner's email address.
        secret: the file in NOTIFICATION_SECRETS_DIR with a signing key, token or secret URL.
        events: the names of the subscribed notification types.
        options: channel-specific settings.
        project: empty for all projects.
        environment: empty for all environments.
        ended_at: when it ended; ``ended_because`` gives the reason.
        failures: consecutive failed calls; ``trouble`` is the last error, ``not_before`` the next
            retry.
        confirmed_at: when a message was last delivered.
        destination_set_by: who last changed or confirmed the address or secret; null means the
            owner.
        paused_at: when that user lost access; nothing is sent until a project admin confirms it.
    """

    owner = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    only_mine = models.BooleanField(default=False)
    channel = models.CharField(max_length=20)
    address = models.CharField(max_length=MAX_ADDRESS_LENGTH, blank=True)
    secret = models.CharField(max_length=100, blank=True)
    events = ArrayField(models.CharField(max_length=40), default=list)
    options = models.JSONField(default=dict, blank=True)
    pace = models.CharField(max_length=10, choices=Frequency, default=Frequency.IMMEDIATE)
    project = models.ForeignKey(Project, models.PROTECT, null=True, blank=True, related_name="+")
    environment = models.ForeignKey(
        Environment, models.PROTECT, null=True, blank=True, related_name="+"
    )
    created_at = models.DateTimeField(auto_now_add=True)
    ended_at = models.DateTimeField(null=True, blank=True)
    ended_because = models.TextField(blank=True)
    destination_set_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    paused_at = models.DateTimeField(null=True, blank=True)

    failures = models.IntegerField(default=0)
    trouble = models.TextField(blank=True)
    not_before = models.DateTimeField(null=True, blank=True)
    confirmed_at = models.DateTimeField(null=True, blank=True)
    lease_holder = models.CharField(max_length=120, blank=True)
    lease_until = models.DateTimeField(null=True, blank=True)

    objects = SubscriptionQuerySet.as_manager()

    class Meta:
        ordering = ["pk"]
        constraints = [
            models.UniqueConstraint(
                fields=["owner"],
                condition=Q(only_mine=True, channel="email", ended_at=None),
                name="one_personal_mail_subscription",
            ),
            models.CheckConstraint(
                condition=Q(pace__in=Frequency.values), name="notifications_pace_is_known"
            ),
        ]
        indexes = [
            models.Index(
                fields=["project"],
                condition=Q(only_mine=False, ended_at=None),
                name="subscriptions_of_a_project",  # used by the log reader
            ),
        ]

    def __str__(self) -> str:
        return f"subscription {self.pk}"

    @property
    def is_own_mail(self) -> bool:
        """Whether it goes to the email address of its owner's account."""
        return self.channel == "email" and not self.address

    @property
    def audit_stream(self) -> str:
        return f"subscription/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The reference in audit events. Omits the address, which may be personal or secret."""
        return {"type": "subscription", "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> str | None:
        """The project's slug, if there is a project."""
        return self.project.slug if self.project else None


class DeliveryState(models.TextChoices):
    """The outcome of a delivery."""

    WAITING = "waiting", "Waiting"
    SENT = "sent", "Sent"
    SKIPPED = "not_needed", "Skipped"
    FAILED = "given_up", "Failed"


class Delivery(models.Model):
    """One message to one destination. The content is built at send time from current data.

    Attributes:
        message_id: the ID that the recipient sees; unchanged across retries.
        kind: the notification type, or ``test``.
        event_id: the audit event that triggered it.
        once: the deduplication key, such as ``CR-12``; empty to notify for every event.
        subject: the label of the event's subject.
        due_at: the earliest send time.
        together: the ID of the message or digest that it is sent in. Once it is set, the delivery
            is neither regrouped nor rate limited. Urgent deliveries have it from the start.
        answer: the last response, or why it was not sent.
    """

    subscription = models.ForeignKey(Subscription, models.CASCADE, related_name="deliveries")
    message_id = models.CharField(max_length=80)
    kind = models.CharField(max_length=40)
    event_id = models.BigIntegerField(null=True)
    once = models.CharField(max_length=100, blank=True)
    subject = models.CharField(max_length=100, blank=True)
    state = models.CharField(max_length=10, choices=DeliveryState, default=DeliveryState.WAITING)
    created_at = models.DateTimeField(auto_now_add=True)
    due_at = models.DateTimeField()
    done_at = models.DateTimeField(null=True)
    tries = models.IntegerField(default=0)
    together = models.CharField(max_length=80, blank=True)
    answer = models.TextField(blank=True)

    class Meta:
        ordering = ["-pk"]
        constraints = [
            models.UniqueConstraint(
                fields=["subscription", "message_id"], name="one_delivery_per_message"
            ),
            models.UniqueConstraint(
                fields=["subscription", "kind", "once"],
                condition=~Q(once=""),
                name="told_once_only",
            ),
            models.CheckConstraint(
                condition=Q(state__in=DeliveryState.values), name="delivery_state_is_known"
            ),
        ]
        indexes = [
            models.Index(
                fields=["subscription", "due_at"],
                condition=Q(state="waiting"),
                name="deliveries_that_wait",
            ),
            models.Index(fields=["subscription", "done_at"], name="deliveries_by_their_end"),
        ]

    def __str__(self) -> str:
        return self.message_id


class LogCursor(models.Model):
    """The notifier's position: it has processed the first ``size`` leaves of log ``origin``."""

    id = models.SmallIntegerField(primary_key=True, default=1)
    origin = models.TextField(blank=True)
    size = models.BigIntegerField(default=0)
    told_until = models.DateTimeField()

    class Meta:
        constraints = [
            models.CheckConstraint(condition=Q(id=1), name="notifications_one_cursor"),
        ]

    def __str__(self) -> str:
        return f"{self.size} of {self.origin}"
