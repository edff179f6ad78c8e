"""Record changes to a target's live state and update its findings."""

from collections.abc import Collection

from django.db import transaction

from audit.record import record
from catalog.locking import locked
from catalog.models import Environment, the_portal
from deployments.audit_events import DeploymentEvent
from deployments.executors.work import plain
from deployments.findings.keeping import keep_findings
from deployments.findings.waiting import Waiting
from deployments.models import Snapshot, Target
from deployments.observation.mirror import Sighting
from deployments.observation.seen import Image
from deployments.status.observation import watched_location

MOST_TOLD = 3
"""The number of changes that an audit event lists. Further changes are only counted."""


@transaction.atomic(durable=True)
def note_what_runs(
    target: Target, sighting: Sighting, waiting: Waiting | None = None
) -> Snapshot | None:
    """Take a snapshot if the live state changed, and open or resolve findings.

    Args:
        waiting: problems that are still within their grace period.

    Returns:
        The snapshot, if one was taken.
    """
    environment = locked(target.environment)
    current = Target.objects.filter(pk=target.pk).first()
    if environment.retired_at or watched_location(current) != watched_location(target):
        return None  # observed before the target changed
    snapshot = _take(environment, sighting)
    if sighting.observation is not None:
        keep_findings(environment, target, sighting.observation, waiting or Waiting())
    return snapshot


def _take(environment: Environment, result: Sighting) -> Snapshot | None:
    last = Snapshot.objects.filter(environment=environment).first()
    if result.observation is None:
        return _lose(environment, last, plain(result.why_not))
    images = [image.as_json() for image in result.observation.images]
    if last is not None and last.is_known and last.images == images:
        return None
    snapshot = Snapshot.objects.create(environment=environment, images=images)
    before = {Image(**image) for image in last.images} if last else set()
    record(
        DeploymentEvent.SEEN_RUNNING,
        subject=environment,
        by=the_portal(),
        what=_in_words(before, set(result.observation.images)),
        snapshot=snapshot.pk,
    )
    return snapshot


def _lose(environment: Environment, last: Snapshot | None, reason: str) -> Snapshot | None:
    if last is not None and not last.is_known:
        return None
    images = last.images if last else []
    snapshot = Snapshot.objects.create(
        environment=environment, images=images, is_known=False, why_not=reason
    )
    record(
        DeploymentEvent.OUT_OF_SIGHT,
        subject=environment,
        by=the_portal(),
        outcome="error",
        why=reason,
        snapshot=snapshot.pk,
    )
    return snapshot


def _in_words(before: Collection[Image], after: Collection[Image]) -> str:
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
    more = len(changes) - MOST_TOLD
    return "; ".join(changes[:MOST_TOLD]) + (f"; and {more} more" if more > 0 else "")
