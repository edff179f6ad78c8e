"""Who is told of what, every message that was due to them, and how far the log has been read."""

from datetime import datetime
from typing import Any, Final

from django.conf import settings
from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.db.models import Exists, OuterRef, Q

from catalog.models import Environment, Project, ProjectUserObjectPermission, User
from catalog.models.project import visible_project_ids
from catalog.permissions import administers
from common.leases import unleased

LONGEST_ADDRESS: Final = 1000
"""Characters. Addresses of Power Automate are long."""
OWN_MAIL: Final = Q(channel="email", address="")
"""Matches subscriptions that go to the email address of their owner's account."""


class Pace(models.TextChoices):
    """How often somebody hears of things that can wait."""

    AT_ONCE = "at_once", "At once"
    HOURLY = "hourly", "Once an hour, together"
    DAILY = "daily", "Once a day, together"


class SubscriptionQuerySet(models.QuerySet["Subscription"]):
    """Reads of subscriptions."""

    def standing(self) -> "SubscriptionQuerySet":
        """Return those that did not end."""
        return self.filter(ended_at=None)

    def visible_to(self, user: User) -> "SubscriptionQuerySet":
        """Return the user's own in projects they can see, and all of the projects they manage."""
        if administers(user):
            return self.filter(Q(only_mine=False) | Q(owner=user))
        managed = ProjectUserObjectPermission.objects.held_by(user, "manage_project")
        accessible = Q(project__in=visible_project_ids(user)) | (Q(project=None) & OWN_MAIL)
        return self.filter(
            (Q(owner=user) & accessible)
            | Q(only_mine=False, project__in=managed.values("content_object_id"))
        )

    def due(self, now: datetime) -> "SubscriptionQuerySet":
        """Return those to whom something may be sent now, and whom nobody is busy with."""
        waiting = Delivery.objects.filter(
            subscription=OuterRef("pk"), state=DeliveryState.WAITING, due_at__lte=now
        )
        return self.standing().filter(
            Exists(waiting),
            Q(paused_at=None),
            unleased(now),
            Q(not_before=None) | Q(not_before__lte=now),
        )


class Subscription(models.Model):
    """One receiver, and what it is told of.

    Each person has one that was made for them: by e-mail, of what concerns them. It is written down with the
    first message or the first choice.

    Attributes:
        owner: who asked for it; of a personal one, whom it tells.
        only_mine: whether it tells of what concerns its owner; otherwise of everything in its project.
        channel: one of the files in ``channels``.
        address: where to; empty is the owner's own e-mail address.
        secret: file in NOTIFICATION_SECRETS_DIR: what signs, or an address that is itself a secret.
        events: kinds of messages, by the names of their files in ``kinds``.
        options: texts by name, for channels that take some.
        project: empty is every project.
        environment: empty is every environment.
        ended_at: since when nothing is sent, and ``ended_because`` says why.
        failures: calls in a row that came to nothing; ``trouble`` says why, ``not_before`` when the next is.
        confirmed_at: when a message was last taken.
        destination_set_by: who last changed or confirmed the address or secret; null means the owner.
        paused_at: when that user lost access; nothing is sent until a project admin confirms it.
    """

    owner = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    only_mine = models.BooleanField(default=False)
    channel = models.CharField(max_length=20)
    address = models.CharField(max_length=LONGEST_ADDRESS, blank=True)
    secret = models.CharField(max_length=100, blank=True)
    events = ArrayField(models.CharField(max_length=40), default=list)
    options = models.JSONField(default=dict, blank=True)
    pace = models.CharField(max_length=10, choices=Pace, default=Pace.AT_ONCE)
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
                condition=Q(pace__in=Pace.values), name="notifications_pace_is_known"
            ),
        ]
        indexes = [
            models.Index(
                fields=["project"],
                condition=Q(only_mine=False, ended_at=None),
                name="subscriptions_of_a_project",  # the reader of the log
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
        """The stream of its events."""
        return f"subscription/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """Its identity in an entry: no address, which may be a person's or a secret."""
        return {"type": "subscription", "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> str | None:
        """The project's slug, if it is of one."""
        return self.project.slug if self.project else None


class DeliveryState(models.TextChoices):
    """What became of a message."""

    WAITING = "waiting", "Waiting"
    SENT = "sent", "Sent"
    NOT_NEEDED = "not_needed", "Not needed any more"
    GIVEN_UP = "given_up", "Given up"


class Delivery(models.Model):
    """One message to one receiver. Its words are composed when it leaves, from what is true then.

    Attributes:
        message_id: under which the receiver knows it, however often it comes.
        kind: the file in ``kinds`` that composes it; ``test`` is of no event.
        event_id: the entry of the log that it tells of.
        once: what it may be told once only, such as ``CR-12``; empty if each event is news.
        subject: what it is about, as people quote it.
        due_at: when it may leave.
        together: the message that it left in, or will: one may tell of many.
        answer: what the receiver said last, or why it did not leave.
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
    """How far the log has been read for messages: the first ``size`` leaves of the log ``origin``."""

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
