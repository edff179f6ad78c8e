"""Request the erasure of a user's personal data."""

from django.db import transaction

from audit.audit_events import PrivacyEvent
from audit.privacy.holds import describe_legal_holds, get_legal_holds, lock_legal_holds
from audit.privacy.models import Erasure, ErasureBasis
from audit.privacy.states import ErasureState
from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.access.account_authority import require_can_manage_user
from catalog.db.locking import lock_row
from catalog.errors import AlreadyExists, InvalidInput, UnderLegalHold
from catalog.models import User
from catalog.permissions import GlobalPermission, require_global_permission


@transaction.atomic(durable=True)
def request_erasure(person: User, *, basis: str, by: User) -> Erasure:
    """Create an erasure request. A second user with the same permission must confirm it.

    Raises:
        NotPermitted: without the global permission ``manage_privacy``, or for a superuser's
            account.
        InvalidInput: the basis is not one of GDPR Article 17, or the account is the requester's
            own.
        InvalidState: the data was already erased.
        AlreadyExists: an erasure is already requested.
        UnderLegalHold: the data is under a legal hold.
    """
    person = lock_row(person)
    require_global_permission(GlobalPermission.MANAGE_PRIVACY, by)
    require_can_manage_user(person, by)
    if person.pk == by.pk:
        raise InvalidInput.for_field(
            "person",
            "You cannot request the erasure of your own account. Ask another administrator.",
        )
    if basis not in ErasureBasis.values:
        raise InvalidInput.for_field("basis", f"Choose one of {', '.join(ErasureBasis.values)}.")
    check_no_legal_hold(person)
    open_states = [ErasureState.REQUESTED, ErasureState.CONFIRMED]
    if Erasure.objects.filter(subject=person.pseudonym, state__in=open_states).exists():
        raise AlreadyExists("An erasure has already been requested for this user.")
    erasure = Erasure.objects.create(
        account=person, subject=person.pseudonym, basis=basis, requested_by=by
    )
    record(
        PrivacyEvent.ERASURE_REQUESTED,
        subject=erasure,
        by=by,
        private={"person": personal_name(person)},
        subject_id=person.pseudonym,
        basis=basis,
        why=ErasureBasis(basis).label.lower(),
    )
    return erasure


def check_no_legal_hold(person: User) -> None:
    """Raise ``UnderLegalHold`` if a hold covers the user's data. Blocks new holds until the commit."""
    lock_legal_holds()
    if holds := get_legal_holds(person.pseudonym):
        raise UnderLegalHold(describe_legal_holds(holds))
