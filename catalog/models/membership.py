"""Teams, roles and project memberships."""

from typing import TYPE_CHECKING, Any

from django.conf import settings
from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.utils import timezone

from catalog.errors import InvalidState
from catalog.models.confirmable import Confirmable
from catalog.models.project import SLUG_VALIDATOR, Environment, Project

if TYPE_CHECKING:
    from datetime import datetime

    from catalog.models.user import User


class TeamQuerySet(models.QuerySet["Team"]):
    def in_use(self) -> TeamQuerySet:
        """Return the teams that are not retired."""
        return self.filter(retired_at=None)


class Team(models.Model):
    """A group of users who are assigned roles together."""

    slug = models.CharField(max_length=63, unique=True, validators=[SLUG_VALIDATOR])
    name = models.CharField(max_length=100)
    members = models.ManyToManyField(settings.AUTH_USER_MODEL, related_name="teams", blank=True)
    directory_groups = ArrayField(models.TextField(), default=list, db_default=[], editable=False)
    """Labels of the identity provider groups that are mapped to this team, for pages and reviews."""
    retired_at = models.DateTimeField(null=True, blank=True, editable=False)

    objects = TeamQuerySet.as_manager()

    class Meta:
        ordering = ["slug"]

    def __str__(self) -> str:
        return self.name

    def require_not_retired(self) -> None:
        """Raise ``InvalidState`` if the team is retired."""
        if self.retired_at:
            raise InvalidState(f"The team {self.slug} is retired. Use another team.")

    @property
    def audit_stream(self) -> str:
        return f"team/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The identity of this team in an audit event."""
        return {"type": "team", "id": self.pk, "label": self.slug}

    @property
    def audit_project(self) -> None:
        return


class SyncedTeamMember(models.Model):
    """Marks a team member whom a group mapping grants. Members without this row were added manually."""

    team = models.ForeignKey(Team, models.PROTECT, related_name="synced_members")
    user = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    is_also_manual = models.BooleanField(default=False)
    """Whether the user was also added manually, and so stays a member after leaving the group."""

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["team", "user"], name="one_synced_member_per_team"),
        ]

    def __str__(self) -> str:
        return f"synced member of {self.team}"


class Role(models.Model):
    """A named set of permissions."""

    slug = models.CharField(max_length=63, unique=True, validators=[SLUG_VALIDATOR])
    title = models.CharField(max_length=100)
    description = models.CharField(max_length=300, blank=True)
    permissions = ArrayField(models.CharField(max_length=60), default=list)
    built_in = models.BooleanField(default=False)

    class Meta:
        ordering = ["title"]

    def __str__(self) -> str:
        return self.title

    @property
    def audit_stream(self) -> str:
        return f"role/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The identity of this role in an audit event."""
        return {"type": "role", "id": self.pk, "label": self.slug}

    @property
    def audit_project(self) -> None:
        return


class MembershipQuerySet(models.QuerySet["Membership"]):
    """Queries for memberships."""

    def of_user_in(self, user: "User", environment: Environment) -> MembershipQuerySet:
        """Return those of the user and their teams that cover the environment."""
        return self.filter(
            models.Q(user=user) | models.Q(team__members=user),
            models.Q(environments=None) | models.Q(environments=environment),
            project=environment.project_id,
        )

    def active(self, at: "datetime | None" = None) -> MembershipQuerySet:
        """Return the memberships that are active at ``at`` (default: now)."""
        timestamp = timezone.now() if at is None else at
        return self.filter(ended_at=None).filter(
            models.Q(expires_at=None) | models.Q(expires_at__gt=timestamp)
        )


class Membership(Confirmable):
    """Assigns a project role to a user or team, optionally limited to some environments or until a date."""

    project = models.ForeignKey(Project, models.PROTECT, related_name="memberships")
    user = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="memberships"
    )
    team = models.ForeignKey(
        Team, models.PROTECT, null=True, blank=True, related_name="memberships"
    )
    role = models.ForeignKey(Role, models.PROTECT, related_name="memberships")
    environments = models.ManyToManyField(Environment, blank=True, related_name="+")
    expires_at = models.DateTimeField(null=True, blank=True)
    created_at = models.DateTimeField(auto_now_add=True)
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    ended_at = models.DateTimeField(null=True, blank=True)

    objects = MembershipQuerySet.as_manager()

    class Meta:
        constraints = [
            models.CheckConstraint(
                condition=models.Q(user=None) ^ models.Q(team=None),
                name="membership_of_a_person_or_a_team",
            ),
            models.UniqueConstraint(
                fields=["project", "user", "role"],
                condition=models.Q(ended_at=None, user__isnull=False),
                name="one_live_membership_per_person_and_role",
            ),
            models.UniqueConstraint(
                fields=["project", "team", "role"],
                condition=models.Q(ended_at=None, team__isnull=False),
                name="one_live_membership_per_team_and_role",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.user or self.team} as {self.role} in {self.project}"

    def includes(self, user: "User") -> bool:
        """Return whether this assigns the role to the user, directly or through the team."""
        if self.team:
            return self.team.members.filter(pk=user.pk).exists()
        return self.user_id == user.pk

    @property
    def member_name(self) -> str:
        """The name of the user or team, for use in a message."""
        return self.user.display_name if self.user else f"the team {self.team}"
