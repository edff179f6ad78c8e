"""Record changes to a target's live state and update its findings."""

from collections.abc import Collection, Mapping, Sequence
from datetime import datetime

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.models import Environment, get_system_user
from common.governance import Safeguard, governed
from deployments.audit_events import DeploymentEvent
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

MAX_LISTED_CHANGES = 3
"""The number of changes that an audit event lists. Further changes are only counted."""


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
        last = Snapshot.objects.filter(environment=environment).first()
        _record_unknown_state(environment, last, POLLING_GAP_MESSAGE, since=target.polled_at)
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
    last = Snapshot.objects.filter(environment=environment).first()
    if result.observation is None:
        return _record_unknown_state(environment, last, sanitize_message(result.error))
    observed = [*result.observation.images, *sorted(models)]
    images = [image.as_json() for image in observed]
    if last is not None and last.is_known and last.images == images:
        return None
    snapshot = Snapshot.objects.create(environment=environment, images=images)
    before = {ObservedImage(**image) for image in last.images} if last else set()
    record(
        DeploymentEvent.LIVE_STATE_CHANGED,
        subject=environment,
        by=get_system_user(),
        what=_describe_changes(before, set(observed)),
        snapshot=snapshot.pk,
    )
    return snapshot


def _record_unknown_state(
    environment: Environment, last: Snapshot | None, reason: str, *, since: datetime | None = None
) -> Snapshot | None:
    if last is not None and not last.is_known:
        return None
    images = last.images if last else []
    snapshot = Snapshot.objects.create(
        environment=environment,
        seen_at=max(since, last.seen_at) if since and last else timezone.now(),
        images=images,
        is_known=False,
        why_not=reason,
    )
    record(
        DeploymentEvent.LIVE_STATE_UNKNOWN,
        subject=environment,
        by=get_system_user(),
        outcome="error",
        why=reason,
        snapshot=snapshot.pk,
    )
    return snapshot


def _describe_changes(before: Collection[ObservedImage], after: Collection[ObservedImage]) -> str:
    """Describe the images that appeared, and those that disappeared without a replacement."""
    added = sorted(set(after) - set(before))
    replaced = {image.place for image in added}
    removed = sorted({image.place for image in set(before) - set(after)} - replaced)
    changes = [f"{image.place} runs {image.digest or image.image}" for image in added]
    changes += [
        f"{location} is no longer running"
        for location in removed
        if location not in {image.place for image in after}
    ]
    if not changes:
        return "the previous state is observed again" if after else "nothing is running"
    more = len(changes) - MAX_LISTED_CHANGES
    return "; ".join(changes[:MAX_LISTED_CHANGES]) + (f"; and {more} more" if more > 0 else "")
