"""A user's request to stop a deployment."""

from django.db import models

from catalog.models import Confirmable, User
from deployments.models.deployment import Deployment
from releases.models import ChangeRequest


class Stop(Confirmable):
    """Who stopped a deployment or declared it lost, and the rollback requested in their name."""

    deployment = models.OneToOneField(
        Deployment, models.PROTECT, primary_key=True, related_name="stop"
    )
    stopped_by = models.ForeignKey(User, models.PROTECT, related_name="+")
    reason = models.TextField()
    may_need_rollback = models.BooleanField()
    """Whether a rollback is still to be submitted, unless the executor restores the target."""
    rollback = models.ForeignKey(
        ChangeRequest, models.PROTECT, null=True, blank=True, related_name="+"
    )
    rollback_error = models.TextField(blank=True)
    """Why the rollback could not be submitted."""

    def __str__(self) -> str:
        return f"stop of deployment {self.pk}"
