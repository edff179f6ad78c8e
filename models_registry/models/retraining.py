"""Retraining triggers and requests."""

import uuid
from typing import TYPE_CHECKING, Any

from django.conf import settings
from django.core.validators import MaxValueValidator, MinValueValidator
from django.db import models
from django.utils import timezone

from catalog.models import Confirmable, Project
from common.http.url_fields import URLField
from common.triggers.kinds import TOOL_NAMES, TriggerKind
from models_registry.models.registered_model import RegisteredModel
from models_registry.models.registry import FILE_NAME_VALIDATOR
from models_registry.models.version import ModelVersion
from models_registry.states import OPEN_STATES, RetrainingState

if TYPE_CHECKING:
    from catalog.models import User

HOUR = 3600
DAY = 24 * HOUR
MAX_COOLDOWN_SECONDS = 90 * DAY
MIN_TIMEOUT_SECONDS, MAX_TIMEOUT_SECONDS = 60, 30 * DAY


class TriggerQuerySet(models.QuerySet["RetrainingTrigger"]):
    def visible_to(self, user: "User") -> TriggerQuerySet:
        """Return the triggers in projects that the user can view."""
        return self.filter(project__in=Project.objects.visible_to(user))

    def get_for_model(self, model: RegisteredModel) -> RetrainingTrigger | None:
        """Return the model's own trigger, or else the project's default trigger."""
        rows = self.filter(
            models.Q(model=model) | models.Q(model=None), project_id=model.registry.project_id
        )
        return rows.order_by(models.F("model").asc(nulls_last=True)).first()


class RetrainingTrigger(models.Model):
    """The pipeline, job or webhook that retrains one model or, by default, a project's models."""

    project = models.ForeignKey(Project, models.PROTECT, related_name="retraining_triggers")
    model = models.ForeignKey(
        RegisteredModel,
        models.PROTECT,
        null=True,
        blank=True,
        related_name="retraining_triggers",
    )
    """Null for the project's default trigger."""
    kind = models.CharField(max_length=20, choices=TriggerKind)
    address = URLField(max_length=500)
    """The API URL of the workflow, project, job or DAG."""
    ref = models.CharField(max_length=200, blank=True)
    """The branch or tag, for GitLab, GitHub and Azure."""
    secret = models.CharField(max_length=100, blank=True, validators=[FILE_NAME_VALIDATOR])
    """File in RETRAINING_SECRETS_DIR: a token, ``user:password``, or the secret that signs webhooks."""
    parameters = models.JSONField(default=dict, blank=True)
    """``{name: value}``, sent with the request ID and the model name."""
    cooldown_seconds = models.PositiveIntegerField(
        default=6 * HOUR, validators=[MaxValueValidator(MAX_COOLDOWN_SECONDS)]
    )
    """Minimum time between training runs of the same model."""
    timeout_seconds = models.PositiveIntegerField(
        default=DAY,
        validators=[MinValueValidator(MIN_TIMEOUT_SECONDS), MaxValueValidator(MAX_TIMEOUT_SECONDS)],
    )
    """How long a request waits for the new version."""
    is_active = models.BooleanField(default=True)
    created_at = models.DateTimeField(auto_now_add=True)
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")

    objects = TriggerQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.CheckConstraint(
                condition=models.Q(kind__in=TriggerKind.values), name="trigger_kind_is_known"
            ),
            models.UniqueConstraint(
                fields=["model"],
                condition=models.Q(model__isnull=False),
                name="one_retraining_trigger_per_model",
            ),
            models.UniqueConstraint(
                fields=["project"],
                condition=models.Q(model=None),
                name="one_retraining_trigger_for_the_rest",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.get_kind_display()} for {self.whose}"

    @property
    def tool(self) -> str:
        return TOOL_NAMES[TriggerKind(self.kind)]

    @property
    def whose(self) -> str:
        """The models that the trigger applies to, for display."""
        return self.model.name if self.model else f"the models of {self.project}"

    @property
    def audit_stream(self) -> str:
        """The stream of events about the trigger itself."""
        return f"retraining-trigger/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        label = self.model.name if self.model else self.project.slug
        return {"type": "retraining-trigger", "id": self.pk, "label": label}

    @property
    def audit_project(self) -> str:
        return self.project.slug


class Origin(models.TextChoices):
    """The kind of actor that requested retraining."""

    PERSON = "person", "User"
    MACHINE = "machine", "Service account"
    MONITOR = "monitor", "Monitor"


class RetrainingQuerySet(models.QuerySet["RetrainingRequest"]):
    def visible_to(self, user: "User") -> RetrainingQuerySet:
        """Return the requests in projects that the user can view."""
        return self.filter(model__registry__project__in=Project.objects.visible_to(user))

    def open(self) -> RetrainingQuerySet:
        """Return the requests that have not ended."""
        return self.filter(state__in=OPEN_STATES)

    def waiting(self) -> RetrainingQuerySet:
        """Return the open requests that are due and not leased."""
        return self.open().filter(try_at__lte=timezone.now()).order_by("try_at", "pk")

    def overdue(self) -> RetrainingQuerySet:
        """Return the open requests that have timed out."""
        return self.open().filter(expires_at__lte=timezone.now())


class RetrainingRequest(Confirmable):
    """A request to retrain a model. The row also serves as the background job."""

    key = models.UUIDField(default=uuid.uuid4, unique=True, editable=False)
    model = models.ForeignKey(RegisteredModel, models.PROTECT, related_name="retraining_requests")
    trigger = models.ForeignKey(RetrainingTrigger, models.PROTECT, related_name="requests")
    state = models.CharField(
        max_length=10, choices=RetrainingState, default=RetrainingState.REQUESTED
    )
    reason = models.TextField(max_length=2000)
    origin = models.CharField(max_length=10, choices=Origin)
    override = models.TextField(blank=True, max_length=2000)
    """The reason for overriding the cooldown. Empty if it was not overridden."""
    requested_at = models.DateTimeField(default=timezone.now)
    requested_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    expires_at = models.DateTimeField()

    called_at = models.DateTimeField(null=True, blank=True)
    """When a call that may have started a run was made. Cleared if no run started."""
    triggered_at = models.DateTimeField(null=True, blank=True)
    run_id = models.CharField(max_length=250, blank=True)
    """The tool's ID for the run, pipeline, build or queue item."""
    run_url = URLField(max_length=500, blank=True)
    sentence = models.TextField(blank=True)
    """The run's status, or the reason the request ended."""
    version = models.OneToOneField(
        ModelVersion,
        models.PROTECT,
        null=True,
        blank=True,
        related_name="retraining_request",
    )
    ended_at = models.DateTimeField(null=True, blank=True)

    lease_holder = models.CharField(max_length=120, blank=True)
    try_at = models.DateTimeField(default=timezone.now)
    """When the request is next due or, while leased, when the lease expires."""
    tries = models.PositiveSmallIntegerField(default=0)
    """Consecutive failed attempts."""

    objects = RetrainingQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.CheckConstraint(
                condition=models.Q(state__in=RetrainingState.values),
                name="retraining_state_is_known",
            ),
            models.CheckConstraint(
                condition=models.Q(origin__in=Origin.values), name="retraining_origin_is_known"
            ),
            models.UniqueConstraint(
                fields=["model"],
                condition=models.Q(state__in=OPEN_STATES),
                name="one_open_retraining_request_per_model",
            ),
            models.CheckConstraint(
                condition=models.Q(state="returned", version__isnull=False)
                | (~models.Q(state="returned") & models.Q(version=None)),
                name="a_returned_request_has_a_version",
            ),
        ]
        indexes = [
            models.Index(
                fields=["try_at"],
                condition=models.Q(state__in=OPEN_STATES),
                name="open_retraining_requests",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.label} of {self.model.name}"

    @property
    def label(self) -> str:
        """The display ID, such as RETRAIN-12."""
        return f"RETRAIN-{self.pk}"

    @property
    def own_id(self) -> str:
        """The ID used in training tools and in the new version's MLflow tag."""
        return f"gatehouse-{self.key}"

    @property
    def is_open(self) -> bool:
        """Whether the request has not ended."""
        return self.state in OPEN_STATES

    @property
    def audit_stream(self) -> str:
        """The stream of events about the request."""
        return f"retraining-request/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "retraining-request", "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> str:
        return self.model.registry.project.slug
