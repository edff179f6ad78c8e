"""What identity providers report about users and groups, and how groups map to teams."""

import uuid
from typing import Final

from django.conf import settings
from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.db.models.functions import Lower
from django.utils import timezone

from catalog.models import Team
from integrations.sso.models import IdentityProvider
from integrations.sso.password_policy import get_break_glass_users

MAX_NAME_LENGTH: Final = 255


class DirectoryUserQuerySet(models.QuerySet["DirectoryUser"]):
    """Queries for provisioned users."""

    def managed(self) -> DirectoryUserQuerySet:
        """Leave out accounts that became break-glass accounts, which no provider may change."""
        return self.exclude(user__in=get_break_glass_users())

    def held(self) -> DirectoryUserQuerySet:
        """Return the users whose reactivation waits for an administrator."""
        return self.filter(held_at__isnull=False, is_active=True, user__is_active=False)

    def visible_to_provider(self, provider: IdentityProvider) -> DirectoryUserQuerySet:
        """Return the users that the provider can read and change through SCIM."""
        return self.managed().filter(provider=provider, deleted_at=None)


class DirectoryUser(models.Model):
    """Puts an account under one provider's SCIM client."""

    scim_id = models.UUIDField(default=uuid.uuid4, unique=True)
    provider = models.ForeignKey(IdentityProvider, models.PROTECT, related_name="directory_users")
    user = models.OneToOneField(
        settings.AUTH_USER_MODEL, models.PROTECT, related_name="directory_user"
    )
    user_name = models.CharField(max_length=MAX_NAME_LENGTH)
    """The provider's name for the user. Unlike the account's username, it can change."""
    external_id = models.CharField(max_length=MAX_NAME_LENGTH, blank=True)
    attributes = models.JSONField(default=dict)
    """The other SCIM attributes, as the provider sent them."""
    is_active = models.BooleanField(default=True)
    """The provider's view. An administrator can deactivate the account regardless."""
    created_at = models.DateTimeField(auto_now_add=True)
    updated_at = models.DateTimeField(auto_now=True)
    deleted_at = models.DateTimeField(null=True)
    """The row outlives a SCIM deletion, so that a returning user gets the same account."""
    held_at = models.DateTimeField(null=True)
    """When the provider gave the deactivated account to another ``externalId``."""

    objects = DirectoryUserQuerySet.as_manager()

    class Meta:
        constraints = [
            models.UniqueConstraint(
                Lower("user_name"),
                "provider",
                condition=models.Q(deleted_at=None),
                name="one_directory_user_per_name",
            ),
            models.UniqueConstraint(
                fields=["external_id", "provider"],
                condition=~models.Q(external_id=""),
                name="one_directory_user_per_external_id",
            ),
        ]

    def __str__(self) -> str:
        return f"directory user {self.scim_id}"


class DirectoryGroup(models.Model):
    """A group that a provider pushed through SCIM. It grants nothing until it is mapped."""

    scim_id = models.UUIDField(default=uuid.uuid4, unique=True)
    provider = models.ForeignKey(IdentityProvider, models.PROTECT, related_name="directory_groups")
    name = models.CharField(max_length=MAX_NAME_LENGTH)
    external_id = models.CharField(max_length=MAX_NAME_LENGTH, blank=True)
    members = models.ManyToManyField(DirectoryUser, related_name="groups")
    created_at = models.DateTimeField(auto_now_add=True)
    updated_at = models.DateTimeField(auto_now=True)

    class Meta:
        constraints = [
            models.UniqueConstraint(Lower("name"), "provider", name="one_directory_group_per_name"),
        ]

    def __str__(self) -> str:
        return self.name

    @property
    def identifiers(self) -> set[str]:
        """The values by which a mapping can refer to this group."""
        return {self.name, self.external_id} - {""}


class SignInGroups(models.Model):
    """The last complete list of groups that a provider sent when the user signed in."""

    provider = models.ForeignKey(IdentityProvider, models.PROTECT, related_name="+")
    user = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    names = ArrayField(models.TextField(), default=list)
    is_stale = models.BooleanField(default=False)
    """Whether the list was truncated or unreadable at the latest sign-in."""

    class Meta:
        verbose_name_plural = "sign-in groups"
        constraints = [
            models.UniqueConstraint(fields=["user", "provider"], name="one_group_list_per_user"),
        ]

    def __str__(self) -> str:
        return f"sign-in groups {self.pk}"


class GroupMapping(models.Model):
    """Keeps the members of a provider's group in a team."""

    provider = models.ForeignKey(IdentityProvider, models.PROTECT, related_name="group_mappings")
    group = models.CharField(max_length=MAX_NAME_LENGTH)
    """A value of the groups claim, or the name or external ID of a SCIM group."""
    team = models.ForeignKey(Team, models.PROTECT, related_name="group_mappings")
    created_team = models.BooleanField(default=False)
    """Whether the team was created to hold the group's project roles."""
    created_at = models.DateTimeField(auto_now_add=True)
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["provider", "group", "team"], name="one_mapping_per_group_and_team"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.group} ({self.provider.slug})"


class ScimTokenQuerySet(models.QuerySet["ScimToken"]):
    """Queries for SCIM tokens."""

    def usable(self) -> ScimTokenQuerySet:
        """Return the tokens that are neither revoked nor expired."""
        return self.filter(revoked_at=None, expires_at__gt=timezone.now())


class ScimToken(models.Model):
    """A credential for one provider's SCIM client. Only its digest is stored."""

    provider = models.ForeignKey(IdentityProvider, models.PROTECT, related_name="scim_tokens")
    prefix = models.CharField(max_length=20)
    digest = models.CharField(max_length=64, unique=True)
    created_at = models.DateTimeField(auto_now_add=True)
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    expires_at = models.DateTimeField()
    last_used_at = models.DateTimeField(null=True)
    revoked_at = models.DateTimeField(null=True)

    objects = ScimTokenQuerySet.as_manager()

    def __str__(self) -> str:
        return f"{self.prefix}…"
