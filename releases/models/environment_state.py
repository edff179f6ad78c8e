"""Each environment's history of states. Read and write it through ``releases.state_history``."""

from typing import Final

from django.db import models

from catalog.models import Artifact, ArtifactVersion, Environment
from releases.models.artifact_retirement import ArtifactRetirement
from releases.models.change_request import ChangeRequest
from releases.models.release import Release
from releases.models.rendering import HelmValues


class StateCause(models.TextChoices):
    PROMOTION = "promotion"
    ROLLBACK = "rollback"
    EMERGENCY = "emergency"
    IMPORT = "import"
    RETIREMENT = "retirement"
    OBSERVATION = "observation"
    """The deployed versions were observed after an unsuccessful attempt."""
    UNREGISTERED = "unregistered"
    """A report-only deployment had no release, so it may have replaced anything."""


class AttemptOutcome(models.TextChoices):
    """What a deployment left at the destination."""

    RUNNING = "running"
    SUCCEEDED = "succeeded"
    RESTORED = "restored"
    """It failed, and the target kept or restored the previous state."""
    FAILED = "failed"
    """A job, person or webhook receiver failed, and may have applied a part."""
    UNKNOWN = "unknown"
    """It errored, or the target's own restore failed."""


UNCERTAIN_OUTCOMES: Final = (AttemptOutcome.FAILED, AttemptOutcome.UNKNOWN)
FAILED_OUTCOMES: Final = (*UNCERTAIN_OUTCOMES, AttemptOutcome.RESTORED)


class EnvironmentState(models.Model):
    """The state that a deployment, retirement or observation left. IDs give the order.

    Its versions are the items that it or an earlier state added, and that none of them has ended.
    """

    environment = models.ForeignKey(
        Environment, models.PROTECT, related_name="states", db_index=False
    )
    cause = models.CharField(max_length=12, choices=StateCause)
    change_request = models.ForeignKey(
        ChangeRequest, models.PROTECT, null=True, blank=True, related_name="states"
    )
    deployment_id = models.BigIntegerField(null=True, blank=True)
    retirement = models.OneToOneField(
        ArtifactRetirement, models.PROTECT, null=True, blank=True, related_name="state"
    )
    outcome = models.CharField(max_length=10, choices=AttemptOutcome, blank=True)
    """Empty without a deployment."""
    started_at = models.DateTimeField()
    finished_at = models.DateTimeField(null=True, blank=True)
    helm_values = models.ForeignKey(
        HelmValues, models.PROTECT, null=True, blank=True, related_name="+", db_index=False
    )
    """The request's values, or else those that carried over."""
    commit = models.CharField(max_length=64, blank=True)
    """The commit that the request named or that built its release, or else the one that carried over."""
    ran_scripts = models.BooleanField(default=False)
    """Whether someone other than Gatehouse deployed, so that the commit alone can make a difference."""

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["environment", "deployment_id"], name="one_state_per_deployment"
            ),
        ]
        indexes = [
            models.Index(fields=["environment", "outcome", "-id"], name="states_by_outcome"),
        ]

    def __str__(self) -> str:
        return f"state {self.pk} of {self.environment}"

    @property
    def succeeded(self) -> bool:
        return self.outcome == AttemptOutcome.SUCCEEDED


class StateItemQuerySet(models.QuerySet["StateItem"]):
    def deployed(self) -> StateItemQuerySet:
        """Return the last successfully applied version of each artifact that is not retired."""
        return self.filter(ended_by=None, is_applied=True, state__outcome=AttemptOutcome.SUCCEEDED)


class StateItem(models.Model):
    """An artifact version of a deployment. It is certain only if that deployment succeeded."""

    state = models.ForeignKey(EnvironmentState, models.PROTECT, related_name="items")
    environment = models.ForeignKey(
        Environment, models.PROTECT, related_name="state_items", db_index=False
    )
    artifact = models.ForeignKey(Artifact, models.PROTECT, related_name="+")
    version = models.ForeignKey(ArtifactVersion, models.PROTECT, related_name="+")
    source = models.ForeignKey(Release, models.PROTECT, related_name="+", db_index=False)
    """The ordinary release that the version came from."""
    is_applied = models.BooleanField(default=True)
    """False if the target left it out."""
    since = models.DateTimeField(null=True, blank=True)
    """When its digest was deployed. Redeploying it keeps the time."""
    ended_by = models.ForeignKey(
        EnvironmentState, models.PROTECT, null=True, blank=True, related_name="+", db_index=False
    )
    """The first state without it. That is its own if it had no lasting effect."""

    objects = StateItemQuerySet.as_manager()

    # Of the state's change request. The functions of ``releases.state_history.reader`` set them.
    release_id: int
    release_name: str
    report_only: bool

    class Meta:
        indexes = [models.Index(fields=["environment", "ended_by"], name="state_items_in_effect")]

    def __str__(self) -> str:
        return f"{self.version} in {self.state}"
