"""User absences and the delegates who cover them."""

from typing import TYPE_CHECKING, Final

from django.conf import settings
from django.db import models
from django.db.models.functions import Least
from django.utils import timezone

from catalog.models.membership import Membership
from catalog.models.project import Project

if TYPE_CHECKING:
    from datetime import datetime

    from catalog.models.user import User

DELEGATION_DUE_AT: Final = Least(  # PostgreSQL's LEAST ignores NULL
    "absence__ends_at", "absence__ended_at", "stands_for__expires_at", "stands_for__ended_at"
)
"""When a delegation ends, unless the delegate is removed earlier."""


class AbsenceQuerySet(models.QuerySet["Absence"]):
    """Queries for absences."""

    def visible_to(self, user: "User") -> AbsenceQuerySet:
        """Return the user's own absences and those of the members of visible projects."""
        memberships = Membership.objects.filter(
            project__in=Project.objects.visible_to(user), ended_at=None
        )
        return self.filter(
            models.Q(person=user)
            | models.Q(person__in=memberships.values("user"))
            | models.Q(person__teams__in=memberships.values("team"))
        ).distinct()

    def current_or_upcoming(self, at: "datetime | None" = None) -> AbsenceQuerySet:
        """Return the absences that are current or upcoming at ``at`` (default: now)."""
        return self.filter(ended_at=None, ends_at__gt=timezone.now() if at is None else at)


class Absence(models.Model):
    """A period in which a user is away. The reason is deliberately not stored."""

    person = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="absences")
    starts_at = models.DateTimeField()
    ends_at = models.DateTimeField()
    created_at = models.DateTimeField(auto_now_add=True)
    ended_at = models.DateTimeField(null=True, blank=True)
    """Set if the absence was ended early."""

    objects = AbsenceQuerySet.as_manager()

    class Meta:
        ordering = ["starts_at", "id"]
        constraints = [
            models.CheckConstraint(
                condition=models.Q(ends_at__gt=models.F("starts_at")),
                name="an_absence_ends_after_it_begins",
            ),
        ]
        indexes = [
            models.Index(
                fields=["ends_at"], condition=models.Q(ended_at=None), name="absences_ahead"
            ),
        ]

    def __str__(self) -> str:
        return f"absence of {self.person}"


class DelegateQuerySet(models.QuerySet["Deputy"]):
    """Queries for delegates."""

    def without_removed(self) -> DelegateQuerySet:
        """Leave out the delegates whose delegated role was removed early."""
        return self.filter(
            models.Q(membership__ended_at=None)
            | models.Q(membership__ended_at__gte=DELEGATION_DUE_AT)
        )


class Deputy(models.Model):
    """A delegate who has one of an absent user's roles during the absence."""

    absence = models.ForeignKey(Absence, models.CASCADE, related_name="deputies")
    stands_for = models.ForeignKey(Membership, models.PROTECT, related_name="deputies")
    """The absent user's membership, or their team's. The delegate's has the same scope and ends with it."""
    person = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    named_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    named_at = models.DateTimeField(null=True, blank=True)
    """Empty for delegates named before this was recorded."""
    membership = models.OneToOneField(
        Membership, models.PROTECT, null=True, blank=True, related_name="as_deputy"
    )
    """The delegate's own membership, created when the absence starts."""

    objects = DelegateQuerySet.as_manager()

    class Meta:
        ordering = ["id"]

    def __str__(self) -> str:
        return f"{self.person} for {self.stands_for}"
