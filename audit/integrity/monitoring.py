"""Check every few minutes that the log is being written, sealed, signed, witnessed and verified."""

from collections.abc import Callable
from datetime import datetime, timedelta
from typing import Final

from django.utils import timezone

from audit.integrity.alerts import raise_integrity_alert, resolve_integrity_alert
from audit.integrity.models import IntegrityAlertKind, VerificationRun
from audit.integrity.rejected_entries import get_rejection_alert_message
from audit.models import MAX_SIGNING_DELAY, Checkpoint, Event, Halt, Leaf, Pending, Tree
from audit.status.checkpoints import get_witnessed_size
from audit.status.trust import InvalidWitnessPolicy, load_witness_policy

MAX_SEALING_DELAY: Final = timedelta(minutes=1)
MAX_WITNESS_DELAY: Final = timedelta(minutes=30)
MAX_VERIFICATION_AGE: Final = timedelta(hours=36)
HEARTBEAT_INTERVAL: Final = timedelta(hours=1)
MAX_HEARTBEAT_GAP: Final = 2 * HEARTBEAT_INTERVAL
"""One heartbeat may be late. Two missed heartbeats indicate an outage."""


def check_log_health() -> None:
    """Raise an alert for each failing check and resolve the alerts of passing checks.

    Raises:
        DatabaseError: The database is unavailable.
    """
    now = timezone.now()
    tree = Tree.objects.get()
    # Run all checks first: raising an alert records an event, which would hide missed heartbeats.
    errors = {kind: check(tree, now) for kind, check in _CHECKS.items()}
    for kind, error in errors.items():
        if error:
            raise_integrity_alert(kind, error)
        else:
            resolve_integrity_alert(kind, "The check passes again.")


def _check_sealing(tree: Tree, now: datetime) -> str:
    halts = list(Halt.objects.order_by("pk").values_list("reason", flat=True))
    if halts:
        return "The sequencer is halted: " + " ".join(halts)
    oldest = get_oldest_pending_time()
    if oldest and now - oldest > MAX_SEALING_DELAY:
        return (
            f"An event from {oldest:%Y-%m-%d %H:%M:%S} UTC has not been sealed yet. Check that "
            "the sequencer is running."
        )
    # Use the oldest unsigned entry, because the tree's timestamp stays recent while events arrive.
    unsigned = get_oldest_unsigned_time(tree.origin)
    if unsigned and now - unsigned > MAX_SIGNING_DELAY:
        return (
            f"Only {get_signed_size(tree.origin)} of {tree.size} entries are signed. Check that the "
            "signer is running and has free disk space."
        )
    return ""


def _check_rejections(_tree: Tree, _now: datetime) -> str:
    return get_rejection_alert_message()


def _check_witnessing(tree: Tree, now: datetime) -> str:
    try:
        policy = load_witness_policy()
    except InvalidWitnessPolicy as error:
        return str(error)
    if policy is None or not policy.witnesses:
        return ""
    witnessed = get_witnessed_size(tree.origin)
    waiting = Checkpoint.objects.filter(
        origin=tree.origin, size__gt=witnessed, signed_at__lt=now - MAX_WITNESS_DELAY
    )
    first = waiting.order_by("size").first()
    if first is None:
        return ""
    return (
        f"No checkpoint has met the witness quorum since {first.signed_at:%Y-%m-%d %H:%M} UTC: "
        f"{witnessed} of {tree.size} entries are witnessed. Check that the courier process is "
        "running and the witnesses are reachable."
    )


def _check_heartbeat(_tree: Tree, now: datetime) -> str:
    newest = Event.objects.order_by("-pk").values_list("recorded_at", flat=True).first()
    if newest is None or now - newest <= MAX_HEARTBEAT_GAP:
        return ""
    return f"No events have been recorded since {newest:%Y-%m-%d %H:%M} UTC, including the hourly heartbeat."


def is_verification_due() -> bool:
    """Return whether the log has never been verified or the nightly run was missed."""
    last = _get_last_verified_at()
    return last is None or timezone.now() - last > MAX_VERIFICATION_AGE


def _get_last_verified_at() -> datetime | None:
    finished = VerificationRun.objects.order_by("-pk").values_list("finished_at", flat=True)
    return finished.first()


def _check_verification_age(tree: Tree, now: datetime) -> str:
    last = _get_last_verified_at()
    if last is None:
        # Give a new installation time for its first nightly run.
        signed = Checkpoint.objects.filter(origin=tree.origin).order_by("size")
        last = signed.values_list("signed_at", flat=True).first()
    if last is None or now - last <= MAX_VERIFICATION_AGE:
        return ""
    return (
        f"The log has not been verified since {last:%Y-%m-%d %H:%M} UTC. Check that the Celery "
        "worker and beat are running."
    )


_CHECKS: Final[dict[IntegrityAlertKind, Callable[[Tree, datetime], str]]] = {
    IntegrityAlertKind.SEALING: _check_sealing,
    IntegrityAlertKind.REFUSED: _check_rejections,
    IntegrityAlertKind.UNWITNESSED: _check_witnessing,
    IntegrityAlertKind.SILENCE: _check_heartbeat,
    IntegrityAlertKind.UNVERIFIED: _check_verification_age,
}


def get_oldest_pending_time() -> datetime | None:
    """Return the time of the oldest unsealed event, or None."""
    waiting = Pending.objects.order_by("event_id").values_list("event_id", flat=True).first()
    if waiting is None:
        return None
    return Event.objects.filter(pk=waiting).values_list("recorded_at", flat=True).first()


def get_oldest_unsigned_time(origin: str) -> datetime | None:
    """Return the time of the oldest unsigned entry, or None."""
    first = Leaf.objects.filter(idx=get_signed_size(origin))
    return first.values_list("event__recorded_at", flat=True).first()


def get_signed_size(origin: str) -> int:
    """Return the size of the latest checkpoint."""
    sizes = (
        Checkpoint.objects.filter(origin=origin).order_by("-size").values_list("size", flat=True)
    )
    return sizes.first() or 0
