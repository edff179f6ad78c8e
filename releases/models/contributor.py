"""Whose change a change request is."""

from django.conf import settings
from django.db import models

from releases.models.change_request import ChangeRequest


class Contributor(models.Model):
    """Somebody who asked for it, sealed the release, wrote or trained something in it, or uploaded evidence.

    These may not approve it (``releases.duties.involvement``), and want to know what becomes of it.
    """

    change_request = models.ForeignKey(ChangeRequest, models.CASCADE, related_name="contributors")
    person = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, related_name="+", db_index=False
    )

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["person", "change_request"], name="contributor_once_per_request"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.person} in {self.change_request}"
