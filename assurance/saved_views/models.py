"""The saved view model."""

from typing import TYPE_CHECKING, Any

from django.conf import settings
from django.db import models
from django.db.models import Q

if TYPE_CHECKING:
    from catalog.access.audit_log_readers import AuditScope

MAX_NAME_LENGTH = 60


class SavedViewQuerySet(models.QuerySet["SavedView"]):
    def for_reader(self, owner: Any, reach: "AuditScope") -> SavedViewQuerySet:
        """Return the user's own views and those shared with projects that the user can audit."""
        shared = Q(project__isnull=False)
        if not reach.is_global:
            shared = Q(project__in=reach.projects)
        return self.filter(Q(owner=owner) | shared)


class SavedView(models.Model):
    """A named audit log filter. It grants no access to events."""

    owner = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    name = models.CharField(max_length=MAX_NAME_LENGTH)
    query = models.TextField()
    """The filter as a URL query string."""
    project = models.TextField(null=True)  # noqa: DJ001 -- the project it is shared with; None if private
    created_at = models.DateTimeField(auto_now_add=True)

    objects = SavedViewQuerySet.as_manager()

    class Meta:
        db_table = "audit_savedview"
        ordering = ["name", "id"]
        constraints = [
            models.UniqueConstraint(
                fields=["owner", "name"], name="audit_view_name_once_per_owner"
            ),
        ]

    def __str__(self) -> str:
        return f"saved view {self.pk}"

    @property
    def audit_stream(self) -> str:
        return f"saved-view/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The view's identity in audit events. It omits the name, which is user input."""
        return {"type": "saved-view", "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> str | None:
        """The project that the view is shared with, if any."""
        return self.project
