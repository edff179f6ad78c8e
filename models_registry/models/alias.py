"""Environment aliases and the queue of alias updates for MLflow."""

import re
from typing import Any

from django.core.validators import RegexValidator
from django.db import models
from django.utils import timezone

from catalog.models import Environment
from models_registry.models.registered_model import RegisteredModel
from models_registry.models.version import ModelVersion

ALIAS_EXECUTOR = "alias"
"""The kind of deployment target that deploys by moving the environment's alias."""
ALIAS_TARGET_REGISTRY_KIND = "mlflow"
ALIAS_PATTERN = re.compile(r"^(?!latest\Z)(?![vV]\d+\Z)[A-Za-z0-9_-]{1,100}\Z")
ALIAS_VALIDATOR = RegexValidator(
    ALIAS_PATTERN,
    "Use letters, digits, hyphens and underscores. MLflow reserves 'latest' and names such as 'v1'.",
)


class EnvironmentAlias(models.Model):
    """The environment's MLflow alias. An alias target moves it; other targets are followed by it."""

    environment = models.OneToOneField(
        Environment, models.PROTECT, primary_key=True, related_name="model_alias"
    )
    alias = models.CharField(max_length=100, blank=True, validators=[ALIAS_VALIDATOR])
    """Empty to set no alias for this environment."""
    is_unclaimed = models.BooleanField(default=False, db_default=False)
    """Whether Gatehouse, and not a user, left it empty. See ``deployments.protection.aliases``."""

    def __str__(self) -> str:
        return self.alias

    @property
    def audit_stream(self) -> str:
        return self.environment.audit_stream

    @property
    def audit_object(self) -> dict[str, Any]:
        return self.environment.audit_object

    @property
    def audit_project(self) -> str:
        return self.environment.audit_project


class AliasOrderState(models.TextChoices):
    WANTED = "wanted", "Pending"
    SETTING = "setting", "In progress"
    SET = "set", "Set"
    REFUSED = "refused", "Rejected by the registry"
    OVERTAKEN = "overtaken", "Superseded by a later deployment or another alias"


UNFINISHED_STATES = (AliasOrderState.WANTED, AliasOrderState.SETTING, AliasOrderState.REFUSED)
"""States in which MLflow does not yet have the desired alias."""


class AliasOrderQuerySet(models.QuerySet["AliasOrder"]):
    def waiting(self) -> AliasOrderQuerySet:
        """Return the due orders of enabled registries, oldest first.

        Rejected orders are retried while the version exists, because MLflow permissions can change
        without notice.
        """
        due = self.filter(try_at__lte=timezone.now(), model__registry__is_active=True)
        unfinished = models.Q(state__in=[AliasOrderState.WANTED, AliasOrderState.SETTING])
        refused = models.Q(state=AliasOrderState.REFUSED, version__gone_at=None)
        return due.filter(unfinished | refused).order_by("pk")

    def in_flight(self) -> AliasOrderQuerySet:
        """Return the orders that a worker is applying. Postponed orders have a message and are excluded."""
        leased = self.filter(state=AliasOrderState.SETTING, sentence="")
        return leased.filter(try_at__gt=timezone.now())

    def idle(self) -> AliasOrderQuerySet:
        """Return the unfinished orders that no worker is applying."""
        leased = models.Q(state=AliasOrderState.SETTING, sentence="", try_at__gt=timezone.now())
        return self.filter(state__in=UNFINISHED_STATES).exclude(leased)

    def possibly_applied(self) -> AliasOrderQuerySet:
        """Return the orders that reached MLflow or may have."""
        unanswered = models.Q(state=AliasOrderState.OVERTAKEN, tries__gt=0)
        started = models.Q(state__in=[AliasOrderState.SETTING, AliasOrderState.SET])
        return self.filter(started | unanswered)


class AliasOrder(models.Model):
    """A queued job that points an alias at a version after a verified deployment."""

    model = models.ForeignKey(RegisteredModel, models.PROTECT, related_name="alias_orders")
    version = models.ForeignKey(ModelVersion, models.PROTECT, related_name="alias_orders")
    environment = models.ForeignKey(Environment, models.PROTECT, related_name="+")
    alias = models.CharField(max_length=100)
    change_request = models.PositiveBigIntegerField()
    """Number of the change request whose deployment was verified."""
    state = models.CharField(max_length=10, choices=AliasOrderState, default=AliasOrderState.WANTED)
    tries = models.PositiveSmallIntegerField(default=0)
    """Consecutive attempts without a response from MLflow."""
    try_at = models.DateTimeField(default=timezone.now)
    sentence = models.TextField(blank=True)
    ordered_at = models.DateTimeField(auto_now_add=True)
    ended_at = models.DateTimeField(null=True, blank=True)

    objects = AliasOrderQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.CheckConstraint(
                condition=models.Q(state__in=AliasOrderState.values),
                name="alias_order_state_is_known",
            ),
            models.UniqueConstraint(
                fields=["change_request", "version", "alias"], name="alias_ordered_once_per_change"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.alias} to {self.version}"

    @property
    def status_message(self) -> str:
        """The status message of an unfinished order, or an empty string.

        Requires the version's model and registry, and the environment.
        """
        if self.state not in UNFINISHED_STATES:
            return ""
        prefix = (
            f"{self.version} was deployed to {self.environment.name} (CR-{self.change_request})"
        )
        if self.state == AliasOrderState.REFUSED:
            return f"{prefix}, but its alias {self.alias} was rejected: {self.sentence}"
        registry = self.version.model.registry
        if not registry.is_active:
            return (
                f"{prefix}. Its alias {self.alias} will be set when registry {registry.name} is "
                "enabled again."
            )
        if self.sentence:
            return (
                f"{prefix}. Setting its alias {self.alias} failed and will be retried "
                f"automatically: {self.sentence}"
            )
        return f"{prefix}. Its alias {self.alias} will be set in {registry.product.label} shortly."
