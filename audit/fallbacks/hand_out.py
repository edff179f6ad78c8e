"""Copy the latest checkpoint to every configured destination."""

import hashlib
import logging
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Final

from django.conf import settings
from django.utils.module_loading import import_string

from audit.completeness.alarms import lift_alarm, raise_alarm
from audit.completeness.models import AlarmKind
from audit.fallbacks.git import commit_checkpoint
from audit.fallbacks.mail import mail_checkpoint
from audit.fallbacks.port import AppendOnlyStore, NotKept
from audit.models import Checkpoint as Signed
from audit.models import Tree
from audit.sealing import note_of
from audit.tlog.checkpoints import Checkpoint
from audit.witness.cosigning import newest_checkpoint

log = logging.getLogger("gatehouse.fallbacks")

# Alerts are logged permanently, so use fixed messages: Git and SMTP errors can contain email
# addresses.
_TOLD: Final = {
    "git": "Cannot store checkpoints in the Git repository. See the worker log for details.",
    "mail": "Cannot send checkpoints by email. See the worker log for details.",
}


def hand_out() -> list[str]:
    """Copy the checkpoint to the Git repository and the store, and return any error messages.

    A failing destination raises an alert until it recovers and does not affect the others.
    """
    return _to_each(_BY_HAND)


def mail_out() -> list[str]:
    """Email the checkpoint and return any error messages."""
    return _to_each(_BY_MAIL)


def _to_each(destinations: Mapping[str, Callable[[Signed, bytes], None]]) -> list[str]:
    signed = newest_checkpoint(Tree.objects.get())
    if signed is None:
        return []
    note, errors = bytes(note_of(signed)), []
    for name, send in destinations.items():
        try:
            send(signed, note)
        except NotKept as error:
            log.warning("%s", error)
            raise_alarm(AlarmKind.UNKEPT, _TOLD.get(name, str(error)), about=name)
            errors.append(str(error))
        else:
            lift_alarm(
                AlarmKind.UNKEPT,
                "Checkpoints are being copied to this destination again.",
                about=name,
            )
    return errors


def _to_git(signed: Signed, note: bytes) -> None:
    if settings.CHECKPOINT_GIT_DIRECTORY:
        directory = Path(settings.CHECKPOINT_GIT_DIRECTORY)
        commit_checkpoint(directory, signed.origin, signed.size, note)


def _to_store(signed: Signed, _note: bytes) -> None:
    if settings.CHECKPOINT_STORE_PLACE:
        log_name = hashlib.sha256(signed.origin.encode()).hexdigest()[:16]
        # Omit cosignatures, which can be added later, so that a name always maps to the same bytes.
        _store().put(f"{log_name}/{signed.size:020d}", signed.note.encode())


def _store() -> AppendOnlyStore:
    """Return the configured store. It is imported lazily because it may need a client library."""
    try:
        store_class: type[AppendOnlyStore] = import_string(settings.CHECKPOINT_STORE)
    except ImportError as error:
        raise NotKept(f"Cannot import CHECKPOINT_STORE: {error}.") from error
    return store_class(settings.CHECKPOINT_STORE_PLACE)


def _by_mail(signed: Signed, note: bytes) -> None:
    if settings.CHECKPOINT_MAIL_TO:
        checkpoint = Checkpoint(signed.origin, signed.size, bytes(signed.root))
        mail_checkpoint(settings.CHECKPOINT_MAIL_TO, checkpoint, note)


_BY_HAND: Final = {"git": _to_git, "store": _to_store}
_BY_MAIL: Final = {"mail": _by_mail}
