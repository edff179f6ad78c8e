"""Baseline policies: published policy versions that apply across projects."""

from django.conf import settings
from django.contrib.postgres.fields import ArrayField
from django.db import models

from catalog.models import Environment
from catalog.models.project import RiskTier, Tier
from releases.models.baseline_selector import EnvironmentSelector
from releases.models.policy import Policy, PolicyVersion


class BaselinePolicyQuerySet(models.QuerySet["BaselinePolicy"]):
    """Queries for baselines."""

    def active(self) -> BaselinePolicyQuerySet:
        """Return the active baselines with their policy versions, ordered by policy name."""
        rows = self.filter(ended_at=None).select_related("policy_version__policy")
        return rows.order_by("policy_version__policy__name")


class BaselinePolicy(models.Model):
    """One activation of a policy as a baseline. A change ends the row and adds a new one."""

    policy = models.ForeignKey(Policy, models.PROTECT, related_name="baselines")
    policy_version = models.ForeignKey(PolicyVersion, models.PROTECT, related_name="baselines")
    tiers = ArrayField(models.CharField(max_length=12, choices=Tier), default=list)
    risk_tiers = ArrayField(models.CharField(max_length=10, choices=RiskTier), default=list)
    project_ids = ArrayField(models.BigIntegerField(), default=list)
    require_protection = models.BooleanField(default=False)
    only_matching_rules = models.BooleanField(default=False, db_default=False)
    """Whether conditional rules apply only if they match, and each project decides about cross review."""
    activated_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    activated_at = models.DateTimeField(auto_now_add=True)
    ended_at = models.DateTimeField(null=True, blank=True)
    removed_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    """Set if the baseline ended without a replacement."""
    knows_conditions = models.BooleanField(default=True, db_default=False, editable=False)
    """Unused. The column stays because 0.6.0 writes it."""

    objects = BaselinePolicyQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        verbose_name_plural = "baseline policies"
        constraints = [
            models.UniqueConstraint(
                fields=["policy"],
                condition=models.Q(ended_at=None),
                name="one_active_baseline_per_policy",
            ),
        ]

    def __str__(self) -> str:
        return str(self.policy_version)

    @property
    def selector(self) -> EnvironmentSelector:
        """The environments that the baseline applies to."""
        return EnvironmentSelector.of(self.tiers, self.risk_tiers, self.project_ids)

    def applies_to(self, environment: Environment) -> bool:
        """Return whether the environment is in scope, using the values on the instance."""
        return self.selector.matches(
            environment.tier, environment.project.risk_tier, environment.project_id
        )
