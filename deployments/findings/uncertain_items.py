"""End the uncertainty after an unsuccessful deployment, once the earlier version is observed running."""

from collections.abc import Mapping
from datetime import datetime

from django.utils import timezone

from audit.recording.record import record
from catalog.models import Environment, get_system_user
from common.text_lists import join_first
from deployments.advisories.stale_marks import mark_projects_stale
from deployments.audit_events import DeploymentEvent
from deployments.live_state.deployed_state import DeployedState
from releases.changes.queue import enqueue_reevaluation
from releases.state_history.writer import HistoryWriter


def confirm_observed_versions(
    environment: Environment, state: DeployedState, observed: Mapping[str, datetime]
) -> None:
    """Record it in the history of the locked environment.

    Args:
        observed: by artifact name, when nothing but its deployed version was observed.
    """
    names = [
        name
        for doubt in state.doubts
        for name in doubt.artifacts
        if name in observed and doubt.ended_at and observed[name] > doubt.ended_at
    ]
    if not names:
        return
    # The state was read earlier, and a deployment can end without the environment's lock.
    since = min(observed[name] for name in names)
    if environment.deployments.exclude(finished_at__lt=since).exists():
        return
    artifacts = environment.project.artifacts.filter(name__in=names)
    writer = HistoryWriter(environment.pk)
    writer.add_observation([artifact.pk for artifact in artifacts], timezone.now())
    writer.save()
    record(
        DeploymentEvent.STATE_CONFIRMED,
        subject=environment,
        by=get_system_user(),
        artifacts=join_first(sorted(artifact.display_name for artifact in artifacts)),
    )
    mark_projects_stale([environment.project_id])
    for number in environment.change_requests.open().values_list("pk", flat=True):
        enqueue_reevaluation(number)
