"""Write down what a target was seen to run, and what is wrong about it, as far as that is new."""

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
"""Changes that an event names; the others it counts."""


@transaction.atomic(durable=True)
def note_what_runs(
    target: Target, sighting: Sighting, waiting: Waiting | None = None
) -> Snapshot | None:
    """Take a snapshot if something else runs than before, and open and close findings.

    Args:
        waiting: what is wrong, but was not for long enough yet.

    Returns:
        The snapshot, if one was taken.
    """
    environment = locked(target.environment)
    current = Target.objects.filter(pk=target.pk).first()
    if environment.retired_at or watched_location(current) != watched_location(target):
        return None  # observed before the target changed
    taken = _take(environment, sighting)
    if sighting.observation is not None:
        keep_findings(environment, target, sighting.observation, waiting or Waiting())
    return taken


def _take(environment: Environment, sighting: Sighting) -> Snapshot | None:
    last = Snapshot.objects.filter(environment=environment).first()
    if sighting.observation is None:
        return _lose(environment, last, plain(sighting.why_not))
    images = [each.as_json() for each in sighting.observation.images]
    if last is not None and last.is_known and last.images == images:
        return None
    taken = Snapshot.objects.create(environment=environment, images=images)
    before = {Image(**each) for each in last.images} if last else set()
    record(
        DeploymentEvent.SEEN_RUNNING,
        subject=environment,
        by=the_portal(),
        what=_in_words(before, set(sighting.observation.images)),
        snapshot=taken.pk,
    )
    return taken


def _lose(environment: Environment, last: Snapshot | None, why: str) -> Snapshot | None:
    if last is not None and not last.is_known:
        return None
    images = last.images if last else []
    taken = Snapshot.objects.create(
        environment=environment, images=images, is_known=False, why_not=why
    )
    record(
        DeploymentEvent.OUT_OF_SIGHT,
        subject=environment,
        by=the_portal(),
        outcome="error",
        why=why,
        snapshot=taken.pk,
    )
    return taken


def _in_words(before: Collection[Image], now: Collection[Image]) -> str:
    """Say what came, and what went from where nothing came instead."""
    came = sorted(set(now) - set(before))
    replaced = {each.place for each in came}
    went = sorted({each.place for each in set(before) - set(now)} - replaced)
    sentences = [f"{each.place} runs {each.digest or each.image}" for each in came]
    sentences += [f"{place} runs no more" for place in went if place not in {e.place for e in now}]
    if not sentences:
        return "the same as before is seen again" if now else "nothing runs there"
    more = len(sentences) - MOST_TOLD
    return "; ".join(sentences[:MOST_TOLD]) + (f"; and {more} more" if more > 0 else "")
