"""Policies: gates, approval rules and separation of duties, in versions that are immutable once published."""

from typing import Any

from django.conf import settings
from django.db import models

from catalog.models import DIGEST, Environment, Project, User
from catalog.models.project import SLUG_VALIDATOR


class PolicyQuerySet(models.QuerySet["Policy"]):
    def visible_to(self, user: User) -> PolicyQuerySet:
        """Return the shared policies, and those of the projects that the user can view."""
        return self.filter(
            models.Q(project=None) | models.Q(project__in=Project.objects.visible_to(user))
        )


class Policy(models.Model):
    """A named series of policy versions."""

    name = models.CharField(max_length=63, unique=True, validators=[SLUG_VALIDATOR])
    title = models.CharField(max_length=100)
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    created_at = models.DateTimeField(auto_now_add=True)
    project = models.ForeignKey(
        Project, models.PROTECT, null=True, blank=True, related_name="policies"
    )
    """The only project that can see and use it. Null if all projects share it."""

    objects = PolicyQuerySet.as_manager()

    class Meta:
        ordering = ["name"]
        verbose_name_plural = "policies"

    def __str__(self) -> str:
        return self.title

    @property
    def audit_stream(self) -> str:
        """The stream of events about the policy and its versions."""
        return f"policy/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "policy", "id": self.pk, "label": self.name}

    @property
    def audit_project(self) -> str | None:
        return self.project.slug if self.project else None


class PolicyVersionQuerySet(models.QuerySet["PolicyVersion"]):
    def visible_to(self, user: User) -> PolicyVersionQuerySet:
        return self.filter(policy__in=Policy.objects.visible_to(user))

    def usable_in(self, project: Project) -> PolicyVersionQuerySet:
        return self.filter(models.Q(policy__project=None) | models.Q(policy__project=project))

    def latest_published(self) -> PolicyVersionQuerySet:
        """Return the versions that can be activated: the newest published one of each policy."""
        published = self.filter(state=PolicyVersion.State.PUBLISHED)
        newest = published.order_by("policy_id", "-number").distinct("policy_id")
        return self.filter(pk__in=newest.values("pk")).select_related("policy")


class PolicyVersion(models.Model):
    """One policy document. A draft can be replaced; a published version is immutable."""

    class State(models.TextChoices):
        """Publishing a version does not activate it."""

        DRAFT = "draft", "Draft"
        PUBLISHED = "published", "Published"

    policy = models.ForeignKey(Policy, models.PROTECT, related_name="versions")
    number = models.PositiveIntegerField()
    document = models.JSONField()
    digest = models.CharField(max_length=71, validators=[DIGEST])
    state = models.CharField(max_length=10, choices=State, default=State.DRAFT)
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    created_at = models.DateTimeField(auto_now_add=True)
    published_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    published_at = models.DateTimeField(null=True, blank=True)

    objects = PolicyVersionQuerySet.as_manager()

    class Meta:
        ordering = ["policy", "-number"]
        constraints = [
            models.UniqueConstraint(fields=["policy", "number"], name="policy_version_number_once"),
            models.CheckConstraint(
                condition=models.Q(state__in=["draft", "published"]),
                name="policy_version_state_is_known",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.policy.name} v{self.number}"

    @property
    def audit_stream(self) -> str:
        """Events about versions belong to the policy."""
        return self.policy.audit_stream

    @property
    def audit_object(self) -> dict[str, Any]:
        return {
            "type": "policy-version",
            "id": self.pk,
            "label": str(self),
            "digest": self.digest,
        }

    @property
    def audit_project(self) -> str | None:
        return self.policy.audit_project


class PolicyActivation(models.Model):
    """The time span during which a published version is active in an environment."""

    environment = models.ForeignKey(Environment, models.PROTECT, related_name="policy_activations")
    policy_version = models.ForeignKey(PolicyVersion, models.PROTECT, related_name="activations")
    activated_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    activated_at = models.DateTimeField(auto_now_add=True)
    ended_at = models.DateTimeField(null=True, blank=True)
    is_stricter = models.BooleanField(null=True, blank=True)
    """Whether it replaced a policy and weakened nothing. Null until an older activation is compared."""
    knows_conditions = models.BooleanField(default=True, db_default=False, editable=False)
    """Unused. The column stays because 0.6.0 writes it."""

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.UniqueConstraint(
                fields=["environment"],
                condition=models.Q(ended_at=None),
                name="one_policy_in_force_per_environment",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.policy_version} in {self.environment}"
