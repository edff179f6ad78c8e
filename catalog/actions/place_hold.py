"""Place a legal hold."""

from django.db import transaction

from audit.audit_events import PrivacyEvent
from audit.models import Stream
from audit.privacy.models import HoldKind, LegalHold
from audit.record import record
from catalog.errors import InvalidInput
from catalog.models import Project, User
from catalog.permissions import PortalPermission, require_portal
from catalog.validation import check_text

LONGEST_REASON = 2000


@transaction.atomic(durable=True)
def place_hold(*, kind: str, about: str, reason: str, by: User) -> LegalHold:
    """Protect the data of a user, project or change request from erasure and pruning.

    Args:
        kind: ``subject``, ``project`` or ``change_request``.
        about: a username or pseudonym, a project slug, or a change request number.
        reason: for example a case number. Stored as a private field of the audit event.

    Raises:
        NotPermitted: without the global permission ``manage_privacy``.
        InvalidInput: the target does not exist, or the reason is empty.
    """
    require_portal(PortalPermission.MANAGE_PRIVACY, by)
    if kind not in HoldKind.values:
        raise InvalidInput.of("kind", f"Choose one of {', '.join(HoldKind.values)}.")
    cleaned_reason = check_text("reason", reason, longest=LONGEST_REASON).strip()
    if not cleaned_reason:
        raise InvalidInput.of("reason", "Enter a reason for the legal hold.")
    target = _named(HoldKind(kind), check_text("about", about, longest=200).strip())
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


def _named(kind: HoldKind, about: str) -> str:
    if kind == HoldKind.SUBJECT:
        users = User.objects.filter(username=about) | User.objects.filter(pseudonym=about)
        pseudonym = users.values_list("pseudonym", flat=True).first()
        if pseudonym is None:
            raise InvalidInput.of("about", "No account has this username or pseudonym.")
        return str(pseudonym)
    if kind == HoldKind.PROJECT:
        if not Project.objects.filter(slug=about).exists():
            raise InvalidInput.of("about", "No project has this slug.")
        return about
    number = about.upper().removeprefix("CR-")
    if not number.isdecimal() or not _has_history(f"change-request/{int(number)}"):
        raise InvalidInput.of("about", "No change request has this number.")
    return str(int(number))


def _has_history(stream: str) -> bool:
    """Return whether the audit stream exists, which it does for every object ever created."""
    return Stream.objects.filter(pk=stream).exists()
