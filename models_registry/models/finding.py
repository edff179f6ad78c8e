"""Findings about models in MLflow and about the live state of environments.

Both kinds share one table. This app opens model findings, and ``deployments.findings`` opens the
others.
"""

from typing import TYPE_CHECKING, Any, Final

from django.conf import settings
from django.db import models
from django.db.models.fields.json import KT
from django.db.models.functions import Cast

from catalog.models import Environment, Project
from models_registry.inventory.models import InventoryModel
from models_registry.models.registered_model import RegisteredModel
from models_registry.models.version import ModelVersion

if TYPE_CHECKING:
    from catalog.models import User

LIVE_STATE_KINDS: Final = ("changed_by_hand", "not_approved", "not_running")
"""A target reports these if an alias or workload differs from what was approved. They name an artifact."""
VULNERABILITY_KIND: Final = "vulnerability"
"""Opened by advisory feeds, so nothing that decides about a deployment may count it."""
PRODUCTION_STAGE: Final = "Production"
"""MLflow's legacy stage, by which clients can load a version."""


class FindingKind(models.TextChoices):
    """The kinds of model findings."""

    ALIAS_SET = "alias_set", "Alias set outside Gatehouse"
    ALIAS_MOVED = "alias_moved", "Alias moved outside Gatehouse"
    ALIAS_REMOVED = "alias_removed", "Alias removed outside Gatehouse"
    STAGE_CHANGED = "stage_changed", "Stage changed outside Gatehouse"
    STILL_APPROVED = "still_approved", "Quarantined version is approved in the registry"
    VERSION_CHANGED = "version_changed", "Version changed after import"
    FILES_CHANGED = "files_changed", "Model files changed or missing"
    FAILS_GATES = "fails_gates", "Deployed model would not have passed"
    RUN_DELETED = "run_deleted", "Source run deleted"
    VERSION_DELETED = "version_deleted", "Version deleted in the registry"
    MODEL_DELETED = "model_deleted", "Model deleted in the registry"
    MODEL_RENAMED = "model_renamed", "Model renamed in the registry"
    NUMBER_REUSED = "number_reused", "Model name reused"
    FALSE_CLAIM = "false_claim", "Invalid retraining request tag"


class FindingState(models.TextChoices):
    OPEN = "open", "Open"
    ACCEPTED = "accepted", "Accepted"
    """The risk was accepted, optionally until a date. Only for live state findings."""
    SETTLED = "settled", "Resolved"


class Severity(models.TextChoices):
    CRITICAL = "critical", "Critical"
    HIGH = "high", "High"
    MEDIUM = "medium", "Medium"
    LOW = "low", "Low"


class FindingQuerySet(models.QuerySet["Finding"]):
    def visible_to(self, user: "User") -> FindingQuerySet:
        """Return the findings in projects that the user can view."""
        return self.filter(project__in=Project.objects.visible_to(user))

    def open(self) -> FindingQuerySet:
        """Return the findings that are neither accepted nor resolved."""
        return self.filter(state=FindingState.OPEN)

    def unsettled(self) -> FindingQuerySet:
        """Return the open and accepted findings."""
        return self.exclude(state=FindingState.SETTLED)

    def for_models(self) -> FindingQuerySet:
        """Return the findings about models in MLflow."""
        return self.filter(model__isnull=False)

    def about_live_state(self, artifact_name: Any) -> FindingQuerySet:
        """Return the unresolved findings that a target does not run the artifact as approved."""
        rows = self.unsettled().alias(artifact_name=Cast(KT("facts__artifact"), models.TextField()))
        return rows.filter(kind__in=LIVE_STATE_KINDS, artifact_name=artifact_name)

    def about_model(self, model: Any, project: Any, artifact_name: Any) -> FindingQuerySet:
        """Return a model's findings from its registry and its targets. Accepts values or expressions."""
        from_target = models.Q(kind__in=LIVE_STATE_KINDS, artifact_name=artifact_name)
        rows = self.alias(artifact_name=Cast(KT("facts__artifact"), models.TextField()))
        return rows.filter(models.Q(model=model) | from_target, project=project)


def count_open_findings() -> models.Subquery:
    """Return an annotation for registered models."""
    outer = map(models.OuterRef, ("pk", "artifact__project", "artifact__name"))
    count = models.Func("pk", function="count", output_field=models.IntegerField())
    return models.Subquery(
        Finding.objects.open().about_model(*outer).order_by().values(count=count)
    )


class Finding(models.Model):
    """An unexpected change to a model, or a problem with an environment's live state."""

    project = models.ForeignKey(Project, models.PROTECT, null=True, related_name="findings")
    model = models.ForeignKey(
        RegisteredModel, models.PROTECT, null=True, blank=True, related_name="findings"
    )
    """Null for live state findings."""
    version = models.ForeignKey(
        ModelVersion, models.PROTECT, null=True, blank=True, related_name="findings"
    )
    environment = models.ForeignKey(
        Environment, models.PROTECT, null=True, blank=True, related_name="model_findings"
    )
    """The environment that uses the alias, or the environment of a live state finding."""
    inventory_model = models.ForeignKey(
        InventoryModel, models.PROTECT, null=True, blank=True, related_name="findings"
    )
    """The inventory record that the finding is about. It needs no version or environment."""
    kind = models.CharField(max_length=40, choices=FindingKind)
    """A ``FindingKind`` for models, or a kind defined in ``deployments.findings``."""
    place = models.CharField(max_length=200, blank=True, db_default="")
    """The workload and container, for display. Empty for model findings."""
    severity = models.CharField(
        max_length=10, choices=Severity, default=Severity.MEDIUM, db_default=Severity.MEDIUM
    )
    owner = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    """The user who requested the expected state, accepted the risk or assigned it to themselves."""
    sentence = models.TextField()
    facts = models.JSONField(default=dict)
    """The old and new values: ``{"alias"?, "before", "after"}``."""
    state = models.CharField(max_length=10, choices=FindingState, default=FindingState.OPEN)
    found_at = models.DateTimeField(auto_now_add=True)
    settled_at = models.DateTimeField(null=True, blank=True)
    settled_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    comment = models.TextField(blank=True)
    accepted_until = models.DateTimeField(null=True, blank=True)
    accepted_as_exploited = models.BooleanField(null=True, blank=True)
    """Whether the vulnerability was known exploited when it was accepted. Null if 0.6.0 accepted it."""

    objects = FindingQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.CheckConstraint(
                condition=models.Q(state="open", settled_at=None, settled_by=None)
                | models.Q(state__in=["accepted", "settled"], settled_at__isnull=False),
                name="a_finding_says_when_it_was_settled",
            ),
            models.CheckConstraint(
                condition=models.Q(model__isnull=False)
                | models.Q(environment__isnull=False)
                | models.Q(inventory_model__isnull=False),
                name="a_finding_is_about_something",
            ),
            models.UniqueConstraint(
                fields=["environment", "kind", "place"],
                condition=models.Q(model=None, state__in=["open", "accepted"]),
                name="one_unsettled_finding_per_place",
            ),
        ]
        indexes = [
            models.Index(
                fields=["model"], condition=models.Q(state="open"), name="open_model_findings"
            ),
            models.Index(
                fields=["project"],
                condition=models.Q(state="open"),
                name="open_findings_in_project",
            ),
        ]

    def __str__(self) -> str:
        return self.sentence

    @property
    def dialog(self) -> str:
        """The HTML ID of the finding's resolve dialog."""
        return f"settle-{self.pk}"

    @property
    def subject(self) -> RegisteredModel | Environment | InventoryModel:
        """The object in whose audit stream the finding's events must be recorded."""
        return self.model or self.environment or self.inventory_model  # type: ignore[return-value]  # one of them is there

    @property
    def audit_stream(self) -> str:
        """The audit stream of the affected model or environment."""
        return self.subject.audit_stream

    @property
    def audit_object(self) -> dict[str, Any]:
        if self.model is None:
            return {"type": "finding", "id": self.pk, "label": f"{self.kind}: {self.place}"}
        label = f"{self.get_kind_display()}: {self.model.name}"
        return {"type": "model-finding", "id": self.pk, "label": label}

    @property
    def audit_project(self) -> str | None:
        return self.subject.audit_project
