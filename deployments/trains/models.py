"""Release trains with their stages and members, and templates for new trains."""

from typing import TYPE_CHECKING, Any, Final

from django.conf import settings
from django.contrib.postgres.expressions import ArraySubquery
from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.urls import reverse

from catalog.models import Confirmable, Project
from deployments.trains.states import FINISHED_STATES, TrainState
from releases.models import ChangeRequest

if TYPE_CHECKING:
    from catalog.models import User

MAX_NAME_LENGTH: Final = 100
MAX_REASON_LENGTH: Final = 2000
MAX_STAGES: Final = 50
MAX_MEMBERS: Final = 100
MAX_BAKE_SECONDS: Final = 7 * 24 * 3600


class ReleaseTrainQuerySet(models.QuerySet["ReleaseTrain"]):
    def visible_to(self, user: "User") -> ReleaseTrainQuerySet:
        """Return the trains in which the user can view at least one member."""
        members = TrainMember.objects.visible_to(user).filter(train=models.OuterRef("pk"))
        return self.filter(models.Exists(members))


class ReleaseTrain(Confirmable):
    """Change requests that deploy in ordered stages. A train can only delay its members."""

    name = models.CharField(max_length=MAX_NAME_LENGTH)
    """Visible in every project that has a member."""
    state = models.CharField(max_length=20, choices=TrainState, default=TrainState.RUNNING)
    state_since = models.DateTimeField()
    starts_at = models.DateTimeField(null=True, blank=True)
    """No member starts before this time."""
    checks_since = models.DateTimeField()
    """When the train was created or last resumed after a stop. Earlier findings do not stop it."""
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    created_at = models.DateTimeField(auto_now_add=True)
    rollback_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    """The requester of the members' rollbacks. ``confirmation_ids`` are those of their credential."""
    rollback_reason = models.TextField(blank=True)
    blocked_since = models.DateTimeField(null=True, blank=True)
    """When the sweep found the current stage blocked and notified the creator."""

    objects = ReleaseTrainQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.CheckConstraint(
                condition=models.Q(state__in=TrainState.values), name="train_state_is_known"
            ),
        ]
        indexes = [models.Index(fields=["state"], name="trains_by_state")]

    def __str__(self) -> str:
        return self.label

    def get_absolute_url(self) -> str:
        return reverse("deployments:train", args=[self.pk])

    @property
    def label(self) -> str:
        """The short name, such as ``RT-3``."""
        return f"RT-{self.pk}"

    @property
    def is_finished(self) -> bool:
        return self.state in FINISHED_STATES

    @property
    def audit_stream(self) -> str:
        return f"release-train/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "release-train", "id": self.pk, "label": f"release train {self.label}"}

    @property
    def audit_project(self) -> None:
        return None


class TrainStage(models.Model):
    """Members that deploy in parallel, once all earlier stages have passed."""

    train = models.ForeignKey(ReleaseTrain, models.PROTECT, related_name="stages")
    position = models.PositiveSmallIntegerField()
    """Starts at 1."""
    bake_seconds = models.PositiveIntegerField(default=0)
    bake_started_at = models.DateTimeField(null=True, blank=True)
    """Since when all members have been deployed and known to be healthy."""
    passed_at = models.DateTimeField(null=True, blank=True)

    class Meta:
        ordering = ["position"]
        constraints = [
            models.UniqueConstraint(fields=["train", "position"], name="train_stage_position_once"),
        ]

    def __str__(self) -> str:
        return f"stage {self.position}"


class TrainMemberQuerySet(models.QuerySet["TrainMember"]):
    def visible_to(self, user: "User") -> TrainMemberQuerySet:
        """Return the members in projects that the user can view."""
        return self.filter(change_request__project__in=Project.objects.visible_to(user))

    def with_requests(self) -> TrainMemberQuerySet:
        """Load the stage and the change request with its project, environment and release."""
        return self.select_related(
            "stage",
            "rollback",
            "change_request__project",
            "change_request__environment__project",
            "change_request__release",
            "change_request__statement",
        )


class TrainMember(models.Model):
    """A change request in a stage. A request belongs to at most one train, permanently."""

    train = models.ForeignKey(ReleaseTrain, models.PROTECT, related_name="members")
    stage = models.ForeignKey(TrainStage, models.PROTECT, related_name="members")
    change_request = models.OneToOneField(
        ChangeRequest, models.PROTECT, related_name="train_member"
    )
    problem = models.TextField(blank=True)
    """Why this member stopped the train or keeps its stage from passing. Contains no personal data."""
    is_skipped = models.BooleanField(default=False)
    """Whether the train continues without this member."""
    rollback = models.ForeignKey(
        ChangeRequest, models.PROTECT, null=True, blank=True, related_name="+"
    )
    is_rollback_skipped = models.BooleanField(default=False)
    """Whether the train's rollback leaves this member as it is."""
    is_adopted = models.BooleanField(null=True, blank=True)
    """Whether the request was open before the train. Null if an earlier release added the member."""
    is_started = models.BooleanField(default=False, db_default=False)
    """Whether a user started the request after its canceled train kept it. The train no longer holds it."""

    objects = TrainMemberQuerySet.as_manager()

    class Meta:
        ordering = ["id"]

    def __str__(self) -> str:
        return f"CR-{self.change_request_id}"


class TrainTemplateQuerySet(models.QuerySet["TrainTemplate"]):
    def visible_to(self, user: "User") -> TrainTemplateQuerySet:
        """Return the templates of which the user can view every project."""
        visible = Project.objects.visible_to(user).order_by().values("pk")
        return self.filter(project_ids__contained_by=ArraySubquery(visible))


class TrainTemplate(models.Model):
    """The environments, stages and bake times of a train, without its releases."""

    name = models.CharField(max_length=MAX_NAME_LENGTH)
    stages = models.JSONField()
    """``[{"environments": [ID], "bake_seconds": int}]``, in order."""
    project_ids = ArrayField(models.BigIntegerField())
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    created_at = models.DateTimeField(auto_now_add=True)

    objects = TrainTemplateQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]

    def __str__(self) -> str:
        return self.name

    @property
    def environment_ids(self) -> list[int]:
        return [pk for stage in self.stages for pk in stage["environments"]]

    @property
    def audit_stream(self) -> str:
        return f"release-train-template/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        label = f"release train template {self.pk}"
        return {"type": "release-train-template", "id": self.pk, "label": label}

    @property
    def audit_project(self) -> None:
        return None
