"""Place a legal hold."""

from django.db import transaction

from audit.audit_events import PrivacyEvent
from audit.models import Stream
from audit.privacy.models import HoldKind, LegalHold
from audit.recording.record import record
from catalog.db.validation import check_text
from catalog.errors import InvalidInput
from catalog.models import Project, User
from catalog.permissions import GlobalPermission, require_global_permission

MAX_HOLD_REASON_LENGTH = 2000


@transaction.atomic(durable=True)
def place_legal_hold(*, kind: str, about: str, reason: str, by: User) -> LegalHold:
    """Protect the data of a user, project or change request from erasure and pruning.

    Args:
        kind: ``subject``, ``project`` or ``change_request``.
        about: a username or pseudonym, a project slug, or a change request number.
        reason: for example a case number. Stored as a private field of the audit event.

    Raises:
        NotPermitted: without the global permission ``manage_privacy``.
        InvalidInput: the target does not exist, or the reason is empty.
    """
    require_global_permission(GlobalPermission.MANAGE_PRIVACY, by)
    if kind not in HoldKind.values:
        raise InvalidInput.for_field("kind", f"Choose one of {', '.join(HoldKind.values)}.")
    cleaned_reason = check_text("reason", reason, max_length=MAX_HOLD_REASON_LENGTH).strip()
    if not cleaned_reason:
        raise InvalidInput.for_field("reason", "Enter a reason for the legal hold.")
    target = _resolve_target(HoldKind(kind), check_text("about", about, max_length=200).strip())
    hold = LegalHold.objects.create(kind=kind, about=target, reason=cleaned_reason, placed_by=by)
    record(
        PrivacyEvent.HOLD_PLACED,
        subject=hold,
        by=by,
        private={"reason": cleaned_reason},
        kind=kind,
        about=target,
        what=hold.what,
    )
    return hold


def _resolve_target(kind: HoldKind, about: str) -> str:
    if kind == HoldKind.SUBJECT:
        users = User.objects.filter(username=about) | User.objects.filter(pseudonym=about)
        pseudonym = users.values_list("pseudonym", flat=True).first()
        if pseudonym is None:
            raise InvalidInput.for_field("about", "No account has this username or pseudonym.")
        return str(pseudonym)
    if kind == HoldKind.PROJECT:
        if not Project.objects.filter(slug=about).exists():
            raise InvalidInput.for_field("about", "No project has this slug.")
        return about
    number = about.upper().removeprefix("CR-")
    if not number.isdecimal() or not _stream_exists(f"change-request/{int(number)}"):
        raise InvalidInput.for_field("about", "No change request has this number.")
    return str(int(number))


def _stream_exists(stream: str) -> bool:
    """Return whether the audit stream exists, which it does for every object ever created."""
    return Stream.objects.filter(pk=stream).exists()
