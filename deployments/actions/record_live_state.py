"""Record changes to a target's live state and update its findings."""

from collections.abc import Mapping, Sequence
from datetime import datetime

from django.db import transaction

from catalog.db.locking import lock_row
from catalog.models import Environment
from common.governance import Safeguard, governed
from deployments.executors.port import Pointer, PointerState
from deployments.executors.selectors import SELECTOR_FIELD
from deployments.executors.work import sanitize_message
from deployments.findings.pending import ProblemGracePeriodTracker
from deployments.findings.sync import sync_findings, sync_pointer_findings
from deployments.models import Deployment, Snapshot, Target
from deployments.observation.cache import NamespaceObservation, ObservationResult
from deployments.observation.location import get_watched_location
from deployments.observation.model_references import observe_models
from deployments.observation.objects import ObservedImage
from deployments.observation.polling import MAX_READING_AGE, POLLING_GAP_MESSAGE
from deployments.observation.snapshots import record_unknown_state, take_snapshot


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_live_state(
    target: Target, sighting: ObservationResult, waiting: ProblemGracePeriodTracker | None = None
) -> Snapshot | None:
    """Take a snapshot if the live state changed, and open or resolve findings.

    Args:
        waiting: problems that are still within their grace period.

    Returns:
        The snapshot, if one was taken.
    """
    environment = lock_row(target.environment)
    current = Target.objects.filter(pk=target.pk).first()
    if environment.retired_at or get_watched_location(current) != get_watched_location(target):
        return None  # observed before the target changed
    if current is not None and SELECTOR_FIELD.of(current) != SELECTOR_FIELD.of(target):
        return None
    models = observe_models(target, sighting.observation) if sighting.observation else []
    # Pods do not follow a ConfigMap, so it does not show what they have loaded.
    loaded = [model.as_image() for model in models if model.location.container]
    snapshot = _take_snapshot(environment, sighting, loaded)
    if sighting.observation is not None:
        sync_findings(
            environment,
            target,
            sighting.observation,
            waiting or ProblemGracePeriodTracker(),
            models,
        )
    return snapshot


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_polled_state(
    target: Target,
    states: Mapping[Pointer, PointerState] | None,
    *,
    error: str,
    started_at: datetime,
) -> None:
    """Like ``record_live_state``, for a reading of a polled target. ``states`` is None if it failed.

    The reading is discarded if the target was changed, deployed to or read again since it began.
    """
    environment = lock_row(target.environment)
    newest = Deployment.objects.filter(environment=environment).order_by("-pk")
    deployed_at = newest.values_list("finished_at", flat=True).first()
    if environment.retired_at or (deployed_at and deployed_at > started_at):
        return
    unchanged = Target.objects.filter(
        pk=target.pk, revision=target.revision, polled_at=target.polled_at
    )
    if not unchanged.update(polled_at=started_at):
        return
    if target.polled_at and started_at - target.polled_at > MAX_READING_AGE:
        record_unknown_state(environment, POLLING_GAP_MESSAGE, since=target.polled_at)
    if states is None:
        _take_snapshot(environment, ObservationResult(None, error))
        return
    images = sorted(
        ObservedImage(pointer.kind, pointer.name, "", state.uri or state.label, state.digest)
        for pointer, state in states.items()
        if state.value
    )
    _take_snapshot(environment, ObservationResult(NamespaceObservation(images=tuple(images))))
    sync_pointer_findings(environment, states)


def _take_snapshot(
    environment: Environment, result: ObservationResult, models: Sequence[ObservedImage] = ()
) -> Snapshot | None:
    if result.observation is None:
        return record_unknown_state(environment, sanitize_message(result.error))
    return take_snapshot(environment, [*result.observation.images, *sorted(models)])
