"""Pins, which keep an environment at its rolled-back release until a user unpins it."""

from django.conf import settings
from django.db import models

from catalog.models import Environment
from releases.models.change_request import ChangeRequest


class PinQuerySet(models.QuerySet["Pin"]):
    def active(self) -> PinQuerySet:
        """Return the pins that have not ended."""
        return self.filter(ended_at=None)


class Pin(models.Model):
    """Blocks promotions to an environment after a rollback. Rollbacks and emergency changes still start."""

    environment = models.ForeignKey(Environment, models.PROTECT, related_name="pins")
    change_request = models.OneToOneField(ChangeRequest, models.PROTECT, related_name="pin")
    """The rollback."""
    pinned_at = models.DateTimeField(auto_now_add=True)
    ended_at = models.DateTimeField(null=True, blank=True)
    ended_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    """Null if a newer rollback replaced the pin."""

    objects = PinQuerySet.as_manager()

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["environment"],
                condition=models.Q(ended_at=None),
                name="one_pin_per_environment",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.environment}, pinned by {self.change_request}"
