"""Store a snapshot, with its audit event, when the live state of a locked environment changes."""

from collections.abc import Collection, Sequence
from datetime import datetime

from django.utils import timezone

from audit.recording.record import record
from catalog.models import Environment, get_system_user
from deployments.audit_events import DeploymentEvent
from deployments.models import Snapshot
from deployments.observation.objects import ObservedImage

MAX_LISTED_CHANGES = 3
"""The number of changes that an audit event lists. Further changes are only counted."""


def take_snapshot(
    environment: Environment,
    observed: Sequence[ObservedImage],
    why_not: str = "",
    *,
    since: datetime | None = None,
) -> Snapshot | None:
    """Return the new snapshot, or None if nothing has changed.

    Args:
        why_not: why the observation is incomplete, which makes the live state unknown.
        since: when that began, if it was earlier.
    """
    last = Snapshot.objects.filter(environment=environment).first()
    images = [image.as_json() for image in observed]
    if last and (last.images, last.is_known, last.why_not) == (images, not why_not, why_not):
        return None
    if why_not:
        return _save_unknown(environment, last, images, why_not, since)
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


def record_unknown_state(
    environment: Environment, reason: str, *, since: datetime | None = None
) -> Snapshot | None:
    """Record that nothing is observed, unless the live state is already unknown."""
    last = Snapshot.objects.filter(environment=environment).first()
    if last is not None and not last.is_known:
        return None
    return _save_unknown(environment, last, last.images if last else [], reason, since)


def _save_unknown(
    environment: Environment,
    last: Snapshot | None,
    images: list[dict[str, str]],
    reason: str,
    since: datetime | None,
) -> Snapshot:
    snapshot = Snapshot.objects.create(
        environment=environment,
        seen_at=max(since, last.seen_at) if since and last and last.is_known else timezone.now(),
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
