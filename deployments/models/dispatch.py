"""The attempt to get a pipeline run for a queued change request."""

import uuid

from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.utils import timezone

from common.http.url_fields import URLField
from releases.clearance.pipeline_start import DispatchState
from releases.models import ChangeRequest


class Dispatch(models.Model):
    """The worker's job, and the task if a person must act. It matters only while its request is queued."""

    change_request = models.OneToOneField(
        ChangeRequest, models.PROTECT, primary_key=True, related_name="dispatch"
    )
    key = models.UUIDField(default=uuid.uuid4)
    """Identifies the run in the CI system. A retry gets a new one."""
    state = models.CharField(max_length=10, choices=DispatchState, default=DispatchState.STARTING)
    began_at = models.DateTimeField(default=timezone.now)
    target_revision = models.PositiveIntegerField()
    called_at = models.DateTimeField(null=True, blank=True)
    """When a call that may have started a run was made. Cleared if no run started."""
    run_id = models.CharField(max_length=250, blank=True)
    url = URLField(max_length=600, blank=True)
    """The run, or where a person can start one."""
    detail = models.TextField(blank=True)
    """The run's status, or why the start failed."""
    overdue_key = models.UUIDField(null=True, blank=True)
    """The ``key`` of the start that was held as overdue. Any release's retry changes the key."""
    assignee_ids = ArrayField(models.BigIntegerField(), default=list, blank=True)
    """The users who were asked to act."""
    lease_holder = models.CharField(max_length=120, blank=True)
    try_at = models.DateTimeField(default=timezone.now)
    """When the next step is due or, while leased, when the lease expires."""
    tries = models.PositiveSmallIntegerField(default=0)

    def __str__(self) -> str:
        return f"dispatch of CR-{self.pk}"

    @property
    def needs_person(self) -> bool:
        return self.state in {DispatchState.FAILED, DispatchState.MANUAL}
