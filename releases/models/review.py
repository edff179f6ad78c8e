"""Post-implementation reviews of emergency changes and immediate rollbacks."""

from typing import TYPE_CHECKING

from django.conf import settings
from django.db import models
from django.utils import timezone

from releases.models.change_request import ChangeRequest

if TYPE_CHECKING:
    from datetime import datetime


class ReviewOutcome(models.TextChoices):
    """The result of a review."""

    ACCEPTED = "accepted", "Accepted"
    FOLLOW_UP = "follow_up", "Follow-up needed"


class ReviewQuerySet(models.QuerySet["Review"]):
    def open(self) -> ReviewQuerySet:
        """Return the reviews that are not completed."""
        return self.filter(reviewed_at=None)

    def overdue(self, at: "datetime | None" = None) -> ReviewQuerySet:
        """Return the reviews that are overdue at that time (default: now)."""
        return self.open().filter(due_at__lte=at or timezone.now())


class Review(models.Model):
    """The review of an emergency change by a user who was not involved in it."""

    change_request = models.OneToOneField(ChangeRequest, models.PROTECT, related_name="review")
    owner = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="reviews_owed"
    )
    """The assigned reviewer; null if no eligible user was found."""
    opened_at = models.DateTimeField(auto_now_add=True)
    due_at = models.DateTimeField()
    outcome = models.CharField(max_length=10, choices=ReviewOutcome, blank=True)
    notes = models.TextField(max_length=4000, blank=True)
    reviewed_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    reviewed_at = models.DateTimeField(null=True, blank=True)

    objects = ReviewQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.CheckConstraint(
                condition=models.Q(reviewed_at=None, reviewed_by=None, outcome="")
                | models.Q(
                    reviewed_at__isnull=False,
                    reviewed_by__isnull=False,
                    outcome__in=ReviewOutcome.values,
                ),
                name="a_review_that_was_done_says_by_whom",
            ),
        ]
        indexes = [
            models.Index(
                fields=["due_at"], condition=models.Q(reviewed_at=None), name="reviews_still_owed"
            ),
        ]

    def __str__(self) -> str:
        return f"review of {self.change_request}"

    @property
    def is_overdue(self) -> bool:
        """Whether the review is past its due date and not completed."""
        return self.reviewed_at is None and self.due_at <= timezone.now()
