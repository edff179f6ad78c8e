"""What was seen to run, for pages and for the API."""

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from django.db.models import OuterRef, Subquery
from django.utils import timezone

from deployments.models import Snapshot, Watcher
from deployments.observation.seen import Image
from deployments.running import Now, Running
from deployments.status.observation import NOT_WATCHED, watched_location

NOT_YET: Final = "Nobody has looked there yet."
NO_WATCHER: Final = "The watcher does not run, so nobody looks."


@dataclass(frozen=True)
class Seen:
    """What was seen last in an environment, and whether that is so now."""

    at: datetime | None = None
    images: tuple[Image, ...] = ()
    is_known: bool = False
    why_not: str = NOT_YET


def seen_in(environments: Iterable[int]) -> dict[int, Seen]:
    """Return it by environment; two queries."""
    listed = list(environments)
    newest = Snapshot.objects.filter(environment=OuterRef("environment")).values("pk")[:1]
    snapshots = Snapshot.objects.filter(environment__in=listed, pk=Subquery(newest))
    snapshots = snapshots.select_related("environment__target")
    is_watched = Watcher.objects.filter(lease_until__gt=timezone.now()).exists()
    found = {each.environment_id: seen_of(each, is_watched=is_watched) for each in snapshots}
    return {each: found.get(each, Seen()) for each in listed}


def seen_of(snapshot: Snapshot, *, is_watched: bool = True) -> Seen:
    """Read a snapshot."""
    why_not = snapshot.why_not if not snapshot.is_known else "" if is_watched else NO_WATCHER
    environment = snapshot.environment
    if environment.retired_at or watched_location(getattr(environment, "target", None)) is None:
        why_not = NOT_WATCHED
    return Seen(
        at=snapshot.seen_at,
        images=tuple(Image(**each) for each in snapshot.images),
        is_known=not why_not,
        why_not=why_not,
    )


@dataclass(frozen=True)
class Compared:
    """One image that was seen, beside what was approved for the environment."""

    image: Image
    running: Running | None
    """What was approved and carried out with this digest; None: nobody approved it here."""

    @property
    def look(self) -> str:
        """Its state, as ``catalog.templatetags.looks`` names it."""
        if not self.image.digest:
            return "unknown"
        if self.running is None:
            return "not_approved"
        # A container runtime reports real digests; a model has no container.
        is_proven = self.image.container or self.running.verification.is_verified
        return "as_approved" if is_proven else "digest_unverified"


def compared(seen: Seen, now: Now) -> list[Compared]:
    """Hold what was seen against what was approved, by digest."""
    return [Compared(image, _approved(image, now)) for image in seen.images]


def _approved(image: Image, now: Now) -> Running | None:
    """A model's digest is an annotation that stays when its address is edited, so both must match."""
    for run in now.applied:
        if run.digest == image.digest and (image.container or run.uri in {"", image.image}):
            return run
    return None
