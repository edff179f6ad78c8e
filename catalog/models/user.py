"""User accounts and their linked identities in other systems."""

import secrets
from collections.abc import Sequence
from typing import Any

from django.contrib.auth.models import AbstractUser
from django.db import models
from django.db.models.functions import Lower, Upper

from audit.recording.log_subject import SYSTEM_USERNAME
from catalog.zones import MAX_ZONE_NAME_LENGTH, check_zone
from common.db.compiled_query import compiled_query


def new_pseudonym() -> str:
    """Return a random pseudonym that identifies a user in the audit log."""
    return f"usr_{secrets.token_hex(10)}"


def get_display_name(username: str, full_name: str, first_name: str, last_name: str) -> str:
    """Return ``User.display_name`` from an account's columns."""
    return full_name or f"{first_name} {last_name}".strip() or username


class UserKind(models.TextChoices):
    """The type of an account."""

    PERSON = "person", "Person"
    SERVICE = "service", "Service account"
    SYSTEM = "system", "Gatehouse"


class User(AbstractUser):
    """A person, service account or the system user. Never deleted, because past decisions reference it."""

    kind = models.CharField(max_length=10, choices=UserKind, default=UserKind.PERSON)
    pseudonym = models.CharField(max_length=40, unique=True, default=new_pseudonym, editable=False)
    full_name = models.CharField(max_length=150, blank=True)
    job_title = models.CharField(max_length=100, blank=True)
    time_zone = models.CharField(
        max_length=MAX_ZONE_NAME_LENGTH,
        blank=True,
        db_default="",
        default="",
        validators=[check_zone],
    )
    """The time zone for displaying and entering times, such as ``Europe/Berlin``.

    If empty, the browser's is used.
    """
    password_is_given = models.BooleanField(default=False, db_default=False, editable=False)
    """Whether the password is temporary: an administrator set it, and the user must change it first."""
    joined_by_copied_link = models.BooleanField(default=False, db_default=False, editable=False)
    """Whether the user accepted an invitation without proving that its address is theirs."""
    erased_at = models.DateTimeField(null=True, blank=True, editable=False)
    """When the personal data was erased, leaving only the pseudonym."""

    confirmation_ids: Sequence[int] = ()
    """Set by token authentication: the confirmations that the token and the account's roles lack."""
    job_source: tuple[str, str] = ("", "")
    """Set by token authentication: the repository and commit that a CI job runs for."""
    job_starter: dict[str, str] | None = None
    """Set by token authentication: who started that job, in the format of an author."""
    global_codenames: set[str] | None = None
    """Cached by ``has_global_permission``."""

    class Meta(AbstractUser.Meta):
        constraints = [
            models.UniqueConstraint(
                Lower("email"),
                condition=~models.Q(email=""),
                name="one_account_per_email",
                violation_error_message="Another user already has this email address.",
            ),
            models.CheckConstraint(
                condition=models.Q(kind__in=UserKind.values), name="user_kind_is_known"
            ),
        ]
        # ``iexact`` compares in upper case. django-allauth also looks up the exact address.
        indexes = [
            models.Index(Upper("username"), name="user_by_upper_username"),
            models.Index(Upper("email"), name="user_by_upper_email"),
            models.Index(Upper("full_name"), name="user_by_upper_full_name"),
            models.Index(fields=["email"], name="user_by_email"),
        ]
        permissions = [
            ("manage_people", "Manage users, teams and roles"),
            ("edit_policies", "Edit and publish policies"),
            ("view_whole_audit", "View the audit log of all projects"),
            ("manage_privacy", "Manage erasures, legal holds and retention"),
            ("bar_everywhere", "Quarantine releases and versions in all projects"),
            ("manage_whole_calendar", "Manage freezes and change windows for all projects"),
        ]

    @property
    def display_name(self) -> str:
        """The full name, or the username if there is none."""
        return get_display_name(self.username, self.full_name, self.first_name, self.last_name)

    @property
    def is_person(self) -> bool:
        """Whether the account belongs to a human. Only humans can approve changes."""
        return self.kind == UserKind.PERSON

    @property
    def verified_email(self) -> str:
        """The address, unless it comes from a copied invitation and is not yet a linked identity."""
        if not self.joined_by_copied_link:
            return self.email
        linked = self.identities.filter(kind=IdentityKind.EMAIL, value__iexact=self.email)
        return self.email if linked.exists() else ""

    @property
    def audit_stream(self) -> str:
        return f"account/{self.pseudonym}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The identity of this account in an audit event: only the pseudonym."""
        return {"type": "account", "id": self.pseudonym, "label": self.pseudonym}

    @property
    def audit_project(self) -> None:
        """An account belongs to no project."""
        return


def get_system_user() -> User:
    """Return the account that Gatehouse itself acts as in periodic tasks, deployments and commands."""
    [user] = _load_system_user()
    return user


@compiled_query()
def _load_system_user() -> models.QuerySet[User]:
    return User.objects.filter(username=SYSTEM_USERNAME)


class IdentityKind(models.TextChoices):
    """The source of a linked identity."""

    EMAIL = "email", "Email address"
    SCM_LOGIN = "scm_login", "Git provider username"
    MLFLOW = "mlflow", "Model registry username"


class Identity(models.Model):
    """An email address or username that identifies a user as the author of commits, runs or models."""

    user = models.ForeignKey(User, models.PROTECT, related_name="identities")
    kind = models.CharField(max_length=10, choices=IdentityKind)
    value = models.CharField(max_length=254)

    class Meta:
        verbose_name_plural = "identities"
        indexes = [models.Index(Upper("value"), name="identity_by_upper_value")]
        constraints = [
            models.UniqueConstraint(
                "kind",
                Lower("value"),
                name="an_identity_is_one_person",
                violation_error_message="This identity is already linked to another account.",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.get_kind_display()} {self.value}"


class IdentityClaim(models.Model):
    """A user's statement that an identity is theirs, until someone else confirms or rejects it.

    The user counts as the author at once, but the author also remains unknown.
    """

    user = models.ForeignKey(User, models.PROTECT, related_name="identity_claims")
    kind = models.CharField(max_length=10, choices=IdentityKind)
    value = models.CharField(max_length=254)
    """In lower case."""

    class Meta:
        ordering = ["id"]
        constraints = [
            models.UniqueConstraint(
                fields=["value", "kind", "user"], name="identity_claimed_once_per_user"
            ),
        ]

    def __str__(self) -> str:
        return f"match request for {self.value}"
