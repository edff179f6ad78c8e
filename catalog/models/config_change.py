"""Proposed configuration changes that wait for a second person."""

from typing import TYPE_CHECKING, Any

from django.conf import settings
from django.contrib.postgres.expressions import ArraySubquery
from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.urls import reverse

from catalog.models.project import (
    Environment,
    EnvironmentUserObjectPermission,
    Project,
    ProjectUserObjectPermission,
)

if TYPE_CHECKING:
    from catalog.models.user import User


class ConfigChangeState(models.TextChoices):
    """Only a pending change can move to another state."""

    PENDING = "pending", "Pending"
    APPLIED = "applied", "Applied"
    REJECTED = "rejected", "Rejected"
    OUTDATED = "outdated", "Outdated"


class ConfigChangeQuerySet(models.QuerySet["ConfigChange"]):
    """Queries for configuration changes."""

    def pending(self) -> ConfigChangeQuerySet:
        """Return the changes that still need a decision."""
        return self.filter(state=ConfigChangeState.PENDING)

    def with_related(self) -> ConfigChangeQuerySet:
        """Annotate ``has_related``: whether other changes are part of the same review."""
        related = ConfigChange.objects.filter(review=models.OuterRef("review"))
        return self.annotate(has_related=models.Exists(related.exclude(pk=models.OuterRef("pk"))))

    def visible_to(self, user: "User") -> ConfigChangeQuerySet:
        """Return changes in the user's projects, and organization-wide ones that concern the user."""
        if user.is_superuser and user.is_active:
            return self
        grants = EnvironmentUserObjectPermission.objects.granted_to(user, "activate_policy")
        governed = ConfigChange.objects.filter(environments__in=grants.values("content_object_id"))
        projects = ProjectUserObjectPermission.objects.granted_to(user, "manage_project")
        managed = ConfigChange.objects.filter(
            environments__project__in=projects.values("content_object_id")
        )
        concerned = (
            models.Q(proposed_by=user)
            | models.Q(permission__in=user.get_all_permissions())
            | models.Q(pk__in=governed.values("pk"))
            | models.Q(pk__in=managed.values("pk"), permission="catalog.manage_project")
        )
        return self.filter(
            models.Q(project__in=Project.objects.visible_to(user))
            | (models.Q(project=None) & concerned)
        )

    def for_display(self, user: "User") -> ConfigChangeQuerySet:
        """Return the visible changes, with ``visible_environments`` prefetched for the user."""
        environments = Environment.objects.visible_to(user).select_related("project")
        return (
            self.visible_to(user)
            .select_related("project", "proposed_by", "decided_by")
            .annotate(
                visible_project_ids=ArraySubquery(Project.objects.visible_to(user).values("pk"))
            )
            .prefetch_related(
                models.Prefetch("environments", environments, to_attr="visible_environments")
            )
        )


class ConfigChange(models.Model):
    """A stored call to an action that could weaken a protected environment or a baseline policy."""

    project = models.ForeignKey(Project, models.PROTECT, null=True, related_name="config_changes")
    """Null for organization-wide objects: teams, roles, users, evidence kinds and baselines.

    Also null for a change that affects another project.
    """
    environments = models.ManyToManyField(Environment, related_name="config_changes")
    """The protected environments that the change affects."""
    summary = models.TextField()
    """Contains no personal data, because it is written to the audit log."""
    diff = models.JSONField()
    """A list of ``{field, before, after}``, including unchanged fields.

    A row with a ``project`` is shown only to those who can view that project.
    """
    fingerprint = models.CharField(max_length=64)
    """Hash of the state before and after. The change applies only while it is the same."""
    action = models.CharField(max_length=200)
    arguments = models.JSONField()
    permission = models.CharField(max_length=100)
    """The permission that qualifies a reviewer."""
    subject_ids = ArrayField(models.BigIntegerField(), default=list)
    """Users whom the change is about. They cannot approve it."""
    consenting_ids = ArrayField(models.BigIntegerField(), default=list, db_default=[])
    """Users whose consent makes them the second person, even as a subject or without the permission."""
    author_ids = ArrayField(models.BigIntegerField(), default=list)
    """The proposer and the users who counted as the same person when it was proposed."""
    notified_ids = ArrayField(models.BigIntegerField(), default=list)
    """Users whose approval was last awaited. Used for notifications, never for authorization."""
    approver_ids = ArrayField(models.BigIntegerField(), default=list, db_default=[])
    """Users who approved for their own projects while another project's approval was missing."""
    review = models.UUIDField(null=True, db_index=True)
    """Shared by the changes that were proposed together, which can be decided together."""
    state = models.CharField(
        max_length=10, choices=ConfigChangeState, default=ConfigChangeState.PENDING
    )
    proposed_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    proposed_at = models.DateTimeField(auto_now_add=True)
    decided_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, related_name="+"
    )
    decided_at = models.DateTimeField(null=True)
    result_id = models.BigIntegerField(null=True, db_default=None)
    """The ID of the row that the action returned, if any. Null if 0.5.0 or earlier applied it."""
    comment = models.TextField(blank=True, max_length=2000)
    """The reviewer's comment, or the reason why the change is outdated."""

    objects = ConfigChangeQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.CheckConstraint(
                condition=models.Q(state__in=ConfigChangeState.values),
                name="config_change_state_is_known",
            ),
            models.CheckConstraint(
                condition=~models.Q(state="applied")
                | (
                    models.Q(decided_by__isnull=False)
                    & ~models.Q(decided_by=models.F("proposed_by"))
                ),
                name="config_change_applied_by_second_person",
            ),
        ]
        indexes = [
            models.Index(
                fields=["id"], condition=models.Q(state="pending"), name="pending_config_changes"
            ),
        ]

    def __str__(self) -> str:
        return f"configuration change {self.pk}"

    def get_absolute_url(self) -> str:
        """Return the URL of the page with the diff."""
        return reverse("catalog:config-change", args=[self.pk])

    @property
    def title(self) -> str:
        """The summary, with the user whom the diff names."""
        after = {row["field"]: row["after"] for row in self.visible_diff}
        name = after.get("superuser") or after.get("user")
        if self.action == "give_membership":
            name = after.get("team") or after.get("users")
        return f"{name}: {self.summary}" if name else self.summary

    @property
    def review_url(self) -> str:
        """The page on which to decide. Needs ``with_related``."""
        if vars(self)["has_related"]:
            return reverse("catalog:config-review", args=[self.review])
        return self.get_absolute_url()

    @property
    def review_title(self) -> str:
        """Has no count, because readers may not see every change. Needs ``with_related``."""
        return f"{self.summary}, and related changes" if vars(self)["has_related"] else self.summary

    @property
    def visible_diff(self) -> list[dict[str, str | None]]:
        """The rows of the diff for the user of ``for_display``."""
        projects = {None, *vars(self).get("visible_project_ids", ())}
        return [row for row in self.diff if row.get("project") in projects]

    @property
    def changed_fields(self) -> list[dict[str, str | None]]:
        """The rows of the diff whose value changes."""
        return [row for row in self.visible_diff if row["before"] != row["after"]]

    @property
    def audit_stream(self) -> str:
        return f"config-change/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The identity of this change in an audit event."""
        return {"type": "config-change", "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> str | None:
        """The project's slug, unless the change is organization-wide."""
        return self.project.slug if self.project else None
