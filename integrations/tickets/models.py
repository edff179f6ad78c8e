"""Polling state and ticket statuses of ticket systems that gate changes."""

from typing import Final

from django.db import models

from integrations.notifications.models import Subscription
from integrations.outbound.connection_lease import LeasedConnection
from releases.models import ChangeRequest
from releases.states import APPROVED_STATES, ChangeRequestState

_MAX_LISTED: Final = 50


class DecidingSystem(LeasedConnection):
    """Polling state for a subscription whose ticket system controls when changes start.

    Attributes:
        looked_at: when the system last responded.
    """

    subscription = models.OneToOneField(Subscription, models.CASCADE, related_name="decides")
    looked_at = models.DateTimeField(null=True, blank=True)

    def __str__(self) -> str:
        return f"ticket gate of {self.subscription}"

    def undecided(self) -> models.QuerySet[Ticket]:
        """Return the tickets of change requests that have not started."""
        pending = self.tickets.filter(
            change_request__state__in=[ChangeRequestState.AWAITING_APPROVAL, *APPROVED_STATES]
        )
        return pending.select_related("change_request").order_by("-change_request")[:_MAX_LISTED]


class Ticket(models.Model):
    """The last known status of a change request's external ticket.

    Attributes:
        number: the ticket number, such as ``CHG0030001``.
        state: the external system's name for the state.
        lets_begin: whether that state allows the change to start.
    """

    system = models.ForeignKey(DecidingSystem, models.CASCADE, related_name="tickets")
    change_request = models.ForeignKey(ChangeRequest, models.PROTECT, related_name="+")
    number = models.CharField(max_length=100)
    state = models.CharField(max_length=100)
    lets_begin = models.BooleanField(default=False)

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["change_request", "system"], name="one_ticket_of_a_system_per_change"
            ),
        ]

    def __str__(self) -> str:
        return self.number
