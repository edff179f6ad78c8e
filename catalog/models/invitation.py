"""Invitations to create an account."""

from typing import Any

from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.utils import timezone

from catalog.models.membership import Role
from catalog.models.project import Project
from catalog.models.user import User


class InvitationQuerySet(models.QuerySet["Invitation"]):
    """Queries for invitations."""

    def unexpired(self) -> InvitationQuerySet:
        return self.filter(expires_at__gt=timezone.now())

    def visible_to(self, user: User) -> InvitationQuerySet:
        """Leave out invitations to hidden projects. The caller checks the global permission."""
        visible = models.Q(project=None) | models.Q(project__in=Project.objects.visible_to(user))
        return self.filter(visible).select_related("project", "role", "invited_by")


class Invitation(models.Model):
    """An open invitation. Accepting or revoking it deletes the row."""

    email = models.EmailField()
    """In lower case. Never in the audit log, because there is no account to erase it with."""
    project = models.ForeignKey(Project, models.PROTECT, null=True, related_name="invitations")
    role = models.ForeignKey(Role, models.PROTECT, null=True, related_name="+")
    copied_digest = models.CharField(max_length=64, unique=True)
    """Hash of the token that was shown to the inviter."""
    emailed_digest = models.CharField(max_length=64, blank=True)
    """Hash of the token that only the mailbox received. Only this one verifies the address."""
    emailed_at = models.DateTimeField(null=True)
    invited_by = models.ForeignKey(User, models.PROTECT, related_name="+")
    author_ids = ArrayField(models.BigIntegerField(), default=list)
    """The users who counted as the inviter. They cannot review the role."""
    assignments = models.JSONField(default=list, db_default=[], blank=True)
    """``[kind, name]`` pairs: what the inviter assigns to the account once it exists."""
    created_at = models.DateTimeField(auto_now_add=True)
    expires_at = models.DateTimeField()

    objects = InvitationQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]

    def __str__(self) -> str:
        return f"invitation {self.pk}"

    @property
    def is_expired(self) -> bool:
        return self.expires_at <= timezone.now()

    @property
    def audit_stream(self) -> str:
        return f"invitation/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The identity of this invitation in an audit event."""
        return {"type": "invitation", "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> str | None:
        return self.project.slug if self.project else None
