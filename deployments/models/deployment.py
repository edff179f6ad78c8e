"""Deployments and their steps."""

from datetime import timedelta
from typing import TYPE_CHECKING, Any, Final

from django.conf import settings
from django.db import models
from django.utils import timezone

from catalog.models import Environment, Project
from common.db.compiled_query import compiled_query, compiled_values
from releases.changes.locking import lock_change_request
from releases.models import ChangeRequest

if TYPE_CHECKING:
    from catalog.models import User

HOLDS_KEY: Final = "holds"
"""In a step's record: the codes of the reasons that denied clearance when success was reported."""


class DeploymentState(models.TextChoices):
    """A deployment's state. Failed is a definite failure, and errored means the outcome is unknown."""

    RUNNING = "running", "Running"
    WAITING = "waiting", "Waiting for result"
    SUCCEEDED = "succeeded", "Succeeded"
    FAILED = "failed", "Failed"
    ERRORED = "errored", "Errored"


UNFINISHED = (DeploymentState.RUNNING, DeploymentState.WAITING)


class DeploymentQuerySet(models.QuerySet["Deployment"]):
    def visible_to(self, user: "User") -> DeploymentQuerySet:
        """Return the deployments in projects that the user can view."""
        return self.filter(environment__project__in=Project.objects.visible_to(user))

    def unfinished(self) -> DeploymentQuerySet:
        """Return running and waiting deployments."""
        return self.filter(state__in=UNFINISHED)

    def abandoned(self) -> DeploymentQuerySet:
        """Return running deployments whose lease has expired and whose next attempt is due."""
        now = timezone.now()
        return self.filter(state=DeploymentState.RUNNING, lease_until__lte=now).filter(
            models.Q(try_again_at=None) | models.Q(try_again_at__lte=now)
        )

    def suspended(self) -> DeploymentQuerySet:
        """Return deployments that wait for their timer, except for a retry of an unavailable target."""
        return self.filter(
            state=DeploymentState.RUNNING, lease_holder="", tries=0, try_again_at__gt=timezone.now()
        )

    def with_skewed_lease(self) -> DeploymentQuerySet:
        """Return deployments whose lease is longer than the maximum, because the clock was set back."""
        longest = timezone.now() + timedelta(seconds=settings.CARRY_OUT_LEASE_SECONDS)
        return self.filter(state=DeploymentState.RUNNING, lease_until__gt=longest)

    def overdue(self) -> DeploymentQuerySet:
        """Return waiting deployments whose deadline has passed."""
        return self.filter(state=DeploymentState.WAITING, give_up_at__lte=timezone.now())

    def lock_with_request(self, pk: int) -> Deployment:
        """Lock the change request and then the deployment. All callers must use this order."""
        if not (numbers := _load_request_number(pk)):
            raise Deployment.DoesNotExist(f"Deployment {pk} does not exist.")
        change_request = lock_change_request(numbers[0][0])
        deployment = lock_deployment(pk)
        deployment.change_request = change_request
        deployment.environment = change_request.environment
        return deployment


class Deployment(models.Model):
    """One attempt to deploy a change request. The worker that holds the lease runs it."""

    change_request = models.ForeignKey(ChangeRequest, models.PROTECT, related_name="deployments")
    environment = models.ForeignKey(Environment, models.PROTECT, related_name="deployments")
    state = models.CharField(
        max_length=10, choices=DeploymentState, default=DeploymentState.RUNNING
    )
    reason = models.TextField(blank=True)
    """Why the deployment failed or errored. If set while it is running, a rollback is in progress."""
    by_freeze = models.BooleanField(default=False, db_default=False)
    """Whether the rollback was caused by a freeze."""
    stopped_at = models.DateTimeField(null=True, blank=True)
    """When a user stopped it. It then has a ``Stop``, and cannot succeed."""
    started_at = models.DateTimeField(auto_now_add=True)
    finished_at = models.DateTimeField(null=True, blank=True)
    give_up_at = models.DateTimeField()
    lease_holder = models.CharField(max_length=120, blank=True)
    """The worker that holds the lease. Empty after the lease is released."""
    lease_until = models.DateTimeField()
    tries = models.PositiveSmallIntegerField(default=0)
    """The number of consecutive attempts in which the target did not respond."""
    try_again_at = models.DateTimeField(null=True, blank=True)
    """When a suspended deployment is resumed, or an unavailable target is retried."""
    is_to_take_back = models.BooleanField(default=False, db_default=False)
    """Whether a rollback request still has to be submitted, after failed verification or a stop."""
    replaced_by = models.BigIntegerField(null=True, blank=True)
    """The later deployment after which this one had no effect. Only 0.6.0 and earlier set it."""
    callback_digest = models.CharField(max_length=64, blank=True)
    """The SHA-256 hash of the webhook callback token. Cleared when the deployment ends."""

    objects = DeploymentQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.UniqueConstraint(
                fields=["environment"],
                condition=models.Q(state__in=["running", "waiting"]),
                name="one_unfinished_deployment_per_environment",
            ),
            models.CheckConstraint(
                condition=models.Q(state__in=DeploymentState.values),
                name="deployment_state_is_known",
            ),
            models.CheckConstraint(
                condition=models.Q(
                    models.Q(state__in=["running", "waiting"], finished_at=None)
                    | models.Q(
                        state__in=["succeeded", "failed", "errored"], finished_at__isnull=False
                    )
                ),
                name="a_deployment_ends_once",
            ),
        ]
        indexes = [
            models.Index(fields=["started_at", "id"], name="deployments_by_start"),
            models.Index(fields=["environment", "replaced_by", "id"], name="deployments_in_effect"),
            models.Index(
                fields=["environment", "-id"],
                condition=models.Q(state="succeeded"),
                name="what_runs_in_environment",
            ),
            models.Index(
                fields=["environment", "-id"],
                condition=models.Q(state__in=["failed", "errored"]),
                name="ended_badly_in_environment",
            ),
            models.Index(
                fields=["id"], condition=models.Q(is_to_take_back=True), name="failed_to_take_back"
            ),
        ]

    def __str__(self) -> str:
        return f"deployment {self.pk} of {self.change_request}"

    @property
    def is_finished(self) -> bool:
        return self.state not in UNFINISHED

    @property
    def worker(self) -> str:
        """The display name of the worker that holds the lease."""
        return self.lease_holder.partition("#")[0]

    @property
    def audit_stream(self) -> str:
        """Events about a deployment belong to its change request."""
        return self.change_request.audit_stream

    @property
    def audit_object(self) -> dict[str, Any]:
        """The deployment's identity in an audit entry."""
        label = f"deployment of {self.change_request.label}"
        return {"type": "deployment", "id": self.pk, "label": label}

    @property
    def audit_project(self) -> str:
        return self.change_request.project.slug


class StepType(models.TextChoices):
    """The type of a deployment step."""

    PLAN = "plan", "Plan"
    MIGRATE = "migrate", "Run the migration"
    APPLY = "apply", "Apply"
    ROLL_OUT = "roll_out", "Roll out"
    SHIFT = "shift", "Shift traffic"
    PROMOTE = "promote", "Promote"
    VERIFY = "verify", "Verify"
    ROLL_BACK = "put_back", "Roll back"
    CALL = "call", "Send webhook"
    ATTEST = "attest", "Wait for the result"


class StepState(models.TextChoices):
    PENDING = "pending", "Pending"
    RUNNING = "running", "Running"
    DONE = "done", "Done"
    FAILED = "failed", "Failed"
    SKIPPED = "skipped", "Skipped"


OPEN_STEPS = (StepState.PENDING, StepState.RUNNING)


class DeploymentStep(models.Model):
    """One step of a deployment, with its live progress and result."""

    deployment = models.ForeignKey(Deployment, models.PROTECT, related_name="steps")
    position = models.PositiveSmallIntegerField()
    verb = models.CharField(max_length=20, choices=StepType)
    workload = models.CharField(max_length=63, blank=True)
    """The step's workload. Empty for steps that apply to the whole deployment."""
    title = models.CharField(max_length=200)
    state = models.CharField(max_length=10, choices=StepState, default=StepState.PENDING)
    sentence = models.TextField(blank=True)
    record = models.JSONField(default=dict)
    """The data needed to resume or undo the step, such as the previous images."""
    started_at = models.DateTimeField(null=True, blank=True)
    finished_at = models.DateTimeField(null=True, blank=True)

    class Meta:
        ordering = ["position"]
        constraints = [
            models.UniqueConstraint(
                fields=["deployment", "position"], name="deployment_step_position_once"
            ),
            models.CheckConstraint(
                condition=models.Q(verb__in=StepType.values), name="deployment_step_verb_is_known"
            ),
            models.CheckConstraint(
                condition=models.Q(state__in=StepState.values),
                name="deployment_step_state_is_known",
            ),
        ]

    def __str__(self) -> str:
        return self.title

    @property
    def is_open(self) -> bool:
        """Whether the step is pending or running."""
        return self.state in OPEN_STEPS


def lock_deployment(pk: int) -> Deployment:
    """Lock an existing deployment. To lock its change request too, use ``lock_with_request``."""
    [deployment] = _lock(pk)
    return deployment


@compiled_query()
def _lock(pk: int) -> models.QuerySet[Deployment]:
    return Deployment.objects.select_for_update(of=("self",), no_key=True).filter(pk=pk)


@compiled_values
def _load_request_number(pk: int) -> models.QuerySet[Deployment, Any]:
    return Deployment.objects.filter(pk=pk).values_list("change_request")


@compiled_query()
def load_steps(deployment_id: int) -> models.QuerySet[DeploymentStep]:
    """Return the deployment's steps in order."""
    return DeploymentStep.objects.filter(deployment=deployment_id)
