"""The observed live state, prepared for pages and the API."""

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

NOT_YET: Final = "The environment has not been observed yet."
NO_WATCHER: Final = "The watcher is not running."


@dataclass(frozen=True)
class Seen:
    """An environment's last observation, and whether it is still current."""

    at: datetime | None = None
    images: tuple[Image, ...] = ()
    is_known: bool = False
    why_not: str = NOT_YET


def seen_in(environments: Iterable[int]) -> dict[int, Seen]:
    """Return the live state by environment ID. Runs two queries."""
    environment_ids = list(environments)
    newest = Snapshot.objects.filter(environment=OuterRef("environment")).values("pk")[:1]
    snapshots = Snapshot.objects.filter(environment__in=environment_ids, pk=Subquery(newest))
    snapshots = snapshots.select_related("environment__target")
    is_watched = Watcher.objects.filter(lease_until__gt=timezone.now()).exists()
    states = {
        snapshot.environment_id: seen_of(snapshot, is_watched=is_watched) for snapshot in snapshots
    }
    return {pk: states.get(pk, Seen()) for pk in environment_ids}


def seen_of(snapshot: Snapshot, *, is_watched: bool = True) -> Seen:
    """Convert a snapshot to a live state."""
    reason = snapshot.why_not if not snapshot.is_known else "" if is_watched else NO_WATCHER
    environment = snapshot.environment
    if environment.retired_at or watched_location(getattr(environment, "target", None)) is None:
        reason = NOT_WATCHED
    return Seen(
        at=snapshot.seen_at,
        images=tuple(Image(**image) for image in snapshot.images),
        is_known=not reason,
        why_not=reason,
    )


@dataclass(frozen=True)
class Compared:
    """An observed image and the approved version that it matches."""

    image: Image
    running: Running | None
    """The deployed version with this digest, or None if the digest is not approved here."""

    @property
    def look(self) -> str:
        """The badge name in ``catalog.templatetags.looks``."""
        if not self.image.digest:
            return "unknown"
        if self.running is None:
            return "not_approved"
        # A container runtime reports real digests; a model has no container.
        is_proven = self.image.container or self.running.verification.is_verified
        return "as_approved" if is_proven else "digest_unverified"


def compared(live_state: Seen, state: Now) -> list[Compared]:
    """Match each observed image with an approved version by digest."""
    return [Compared(image, _approved(image, state)) for image in live_state.images]


def _approved(image: Image, state: Now) -> Running | None:
    """A model's digest is an annotation that survives an edit of its URI, so both must match."""
    for run in state.applied:
        if run.digest == image.digest and (image.container or run.uri in {"", image.image}):
            return run
    return None
