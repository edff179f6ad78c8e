"""Waiver requests: a blocked user asks those who may waive a gate to do so."""

from typing import TYPE_CHECKING

from django.conf import settings
from django.contrib.postgres.fields import ArrayField
from django.db import models

from catalog.models.project import in_visible_project
from releases.models.change_request import ChangeRequest, GateResult
from releases.models.waiver import Waiver
from releases.states import ChangeRequestState, GateVerdict

if TYPE_CHECKING:
    from catalog.models import User


class WaiverRequestState(models.TextChoices):
    """The stored state of a waiver request."""

    PENDING = "pending", "Pending"
    GRANTED = "granted", "Granted"
    DECLINED = "declined", "Declined"


class WaiverRequestQuerySet(models.QuerySet["WaiverRequest"]):
    def visible_to(self, user: "User") -> WaiverRequestQuerySet:
        """Return the waiver requests in projects that the user can see."""
        if user.is_superuser and user.is_active:
            return self
        return self.filter(in_visible_project(user, "change_request__project"))

    def pending(self) -> WaiverRequestQuerySet:
        """Return the requests that were neither granted nor declined."""
        return self.filter(state=WaiverRequestState.PENDING)

    def with_gate_status(self) -> WaiverRequestQuerySet:
        """Annotate ``is_blocking``: whether the gate still blocks the change request."""
        results = GateResult.objects.filter(
            change_request=models.OuterRef("change_request"),
            change_request__state=ChangeRequestState.BLOCKED,
            name=models.OuterRef("gate"),
            outcome__in=[verdict for verdict in GateVerdict if not verdict.is_passing],
        )
        return self.annotate(is_blocking=models.Exists(results))


class WaiverRequest(models.Model):
    """A request to waive one gate of a change request. By itself it changes no gate result."""

    change_request = models.ForeignKey(
        ChangeRequest, models.PROTECT, related_name="waiver_requests"
    )
    gate = models.CharField(max_length=100)
    reason = models.TextField(max_length=2000)
    requested_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    requested_at = models.DateTimeField(auto_now_add=True)
    excluded_ids = ArrayField(models.BigIntegerField(), default=list)
    """Users with the permission to waive who could not grant this request when it was made."""
    state = models.CharField(
        max_length=10, choices=WaiverRequestState, default=WaiverRequestState.PENDING
    )
    decided_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    decided_at = models.DateTimeField(null=True, blank=True)
    comment = models.TextField(max_length=2000, blank=True)
    """Why it was declined."""
    waiver = models.ForeignKey(Waiver, models.PROTECT, null=True, blank=True, related_name="+")

    objects = WaiverRequestQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.UniqueConstraint(
                fields=["change_request", "gate"],
                condition=models.Q(state="pending"),
                name="one_pending_waiver_request_per_gate",
            ),
            models.CheckConstraint(
                condition=models.Q(state__in=WaiverRequestState.values),
                name="waiver_request_state_is_known",
            ),
        ]

    def __str__(self) -> str:
        return f"request to waive {self.gate}"

    @property
    def status(self) -> str:
        """The state, or ``obsolete`` for a pending request whose gate no longer blocks."""
        is_blocking = getattr(self, "is_blocking", True)  # annotated by ``with_gate_status``
        is_obsolete = self.state == WaiverRequestState.PENDING and not is_blocking
        return "obsolete" if is_obsolete else self.state
