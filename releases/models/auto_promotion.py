"""Automatic promotions: the pending work, and what became of it."""

from django.conf import settings
from django.db import models

from catalog.models import Environment
from releases.models.change_request import ChangeRequest


class AutoPromotionQuerySet(models.QuerySet["AutoPromotion"]):
    def pending(self) -> AutoPromotionQuerySet:
        """Return the promotions that no worker has opened or skipped yet."""
        return self.filter(handled_at=None)


class AutoPromotion(models.Model):
    """Saved in the transaction that verifies a release, if the next environment has ``auto_promote``."""

    source = models.OneToOneField(ChangeRequest, models.PROTECT, related_name="+")
    """The request that deployed the release to the previous environment."""
    environment = models.ForeignKey(Environment, models.PROTECT, related_name="+")
    initiator = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    """Who submitted the request that started the chain of promotions. Counts as a requester."""
    handled_at = models.DateTimeField(null=True, blank=True)
    change_request = models.OneToOneField(
        ChangeRequest, models.PROTECT, null=True, blank=True, related_name="auto_promotion"
    )
    """The request that was opened, unless the promotion was skipped."""
    skip_reason = models.TextField(blank=True)

    objects = AutoPromotionQuerySet.as_manager()

    class Meta:
        indexes = [
            models.Index(
                fields=["id"], condition=models.Q(handled_at=None), name="pending_auto_promotions"
            )
        ]

    def __str__(self) -> str:
        return f"promotion of CR-{self.source_id} to {self.environment}"
