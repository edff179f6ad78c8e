"""Check every few minutes that the log is being written, sealed, signed, witnessed and verified."""

from collections.abc import Callable, Iterator
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from django.db import connection
from django.utils import timezone

from audit.completeness.alarms import lift_alarm, raise_alarm
from audit.completeness.models import AlarmKind, VerificationRun
from audit.completeness.refused import refused_trouble
from audit.models import Checkpoint, Event, Halt, Leaf, Pending, Tree
from audit.witness.cosigned import witnessed_size
from audit.witness.trust import NoPolicy, witness_policy

SEALED_WITHIN: Final = timedelta(minutes=1)
SIGNED_WITHIN: Final = timedelta(minutes=2)
WITNESSED_WITHIN: Final = timedelta(minutes=30)
VERIFIED_WITHIN: Final = timedelta(hours=36)
HEARTBEAT_EVERY: Final = timedelta(hours=1)
SILENT_AFTER: Final = 2 * HEARTBEAT_EVERY
"""One heartbeat may be late. Two missed heartbeats indicate an outage."""


def watch() -> None:
    """Raise an alert for each failing check and resolve the alerts of passing checks.

    Raises:
        DatabaseError: The database is unavailable.
    """
    now = timezone.now()
    tree = Tree.objects.get()
    # Run all checks first: raising an alert records an event, which would hide missed heartbeats.
    errors = {kind: check(tree, now) for kind, check in _EXAMINED.items()}
    for kind, error in errors.items():
        if error:
            raise_alarm(kind, error)
        else:
            lift_alarm(kind, "The check passes again.")


def _sealing(tree: Tree, now: datetime) -> str:
    halts = list(Halt.objects.order_by("pk").values_list("reason", flat=True))
    if halts:
        return "The sequencer is halted: " + " ".join(halts)
    oldest = oldest_pending()
    if oldest and now - oldest > SEALED_WITHIN:
        return (
            f"An event from {oldest:%Y-%m-%d %H:%M:%S} UTC has not been sealed yet. Check that "
            "the sequencer is running."
        )
    # Use the oldest unsigned entry, because the tree's timestamp stays recent while events arrive.
    unsigned = oldest_unsigned(tree.origin)
    if unsigned and now - unsigned > SIGNED_WITHIN:
        return (
            f"Only {signed_size(tree.origin)} of {tree.size} entries are signed. Check that the "
            "signer is running and has free disk space."
        )
    return ""


def _refusals(_tree: Tree, _now: datetime) -> str:
    return refused_trouble()


def _witnessing(tree: Tree, now: datetime) -> str:
    try:
        policy = witness_policy()
    except NoPolicy as error:
        return str(error)
    if policy is None or not policy.witnesses:
        return ""
    witnessed = witnessed_size(tree.origin)
    waiting = Checkpoint.objects.filter(
        origin=tree.origin, size__gt=witnessed, signed_at__lt=now - WITNESSED_WITHIN
    )
    first = waiting.order_by("size").first()
    if first is None:
        return ""
    return (
        f"No checkpoint has met the witness quorum since {first.signed_at:%Y-%m-%d %H:%M} UTC: "
        f"{witnessed} of {tree.size} entries are witnessed. Check that the courier process is "
        "running and the witnesses are reachable."
    )


def _silence(_tree: Tree, now: datetime) -> str:
    newest = Event.objects.order_by("-pk").values_list("recorded_at", flat=True).first()
    if newest is None or now - newest <= SILENT_AFTER:
        return ""
    return f"No events have been recorded since {newest:%Y-%m-%d %H:%M} UTC, including the hourly heartbeat."


def verification_is_due() -> bool:
    """Return whether the log has never been verified or the nightly run was missed."""
    last = _last_verified()
    return last is None or timezone.now() - last > VERIFIED_WITHIN


def _last_verified() -> datetime | None:
    finished = VerificationRun.objects.order_by("-pk").values_list("finished_at", flat=True)
    return finished.first()


def _verifying(tree: Tree, now: datetime) -> str:
    last = _last_verified()
    if last is None:
        # Give a new installation time for its first nightly run.
        signed = Checkpoint.objects.filter(origin=tree.origin).order_by("size")
        last = signed.values_list("signed_at", flat=True).first()
    if last is None or now - last <= VERIFIED_WITHIN:
        return ""
    return (
        f"The log has not been verified since {last:%Y-%m-%d %H:%M} UTC. Check that the Celery "
        "worker and beat are running."
    )


_EXAMINED: Final[dict[AlarmKind, Callable[[Tree, datetime], str]]] = {
    AlarmKind.SEALING: _sealing,
    AlarmKind.REFUSED: _refusals,
    AlarmKind.UNWITNESSED: _witnessing,
    AlarmKind.SILENCE: _silence,
    AlarmKind.UNVERIFIED: _verifying,
}


def oldest_pending() -> datetime | None:
    """Return the time of the oldest unsealed event, or None."""
    waiting = Pending.objects.order_by("event_id").values_list("event_id", flat=True).first()
    if waiting is None:
        return None
    return Event.objects.filter(pk=waiting).values_list("recorded_at", flat=True).first()


def oldest_unsigned(origin: str) -> datetime | None:
    """Return the time of the oldest unsigned entry, or None."""
    first = Leaf.objects.filter(idx=signed_size(origin))
    return first.values_list("event__recorded_at", flat=True).first()


def signed_size(origin: str) -> int:
    """Return the size of the latest checkpoint."""
    sizes = (
        Checkpoint.objects.filter(origin=origin).order_by("-size").values_list("size", flat=True)
    )
    return sizes.first() or 0


class Silence(NamedTuple):
    """A period without any events, including heartbeats."""

    since: datetime
    until: datetime


_SILENCES: Final = """
SELECT before, recorded_at FROM (
    SELECT recorded_at, lag(recorded_at) OVER (ORDER BY recorded_at) AS before
    FROM audit_event WHERE recorded_at >= %s AND recorded_at < %s
) AS each WHERE recorded_at - before > make_interval(secs => %s) ORDER BY before
"""


def silences(since: datetime, until: datetime) -> Iterator[Silence]:
    """Yield the periods without heartbeats, in which Gatehouse was down or events were lost."""
    with connection.cursor() as cursor:
        cursor.execute(_SILENCES, [since, until, SILENT_AFTER.total_seconds()])
        yield from map(Silence._make, cursor.fetchall())
