"""Request the erasure of a user's personal data."""

from django.db import transaction

from audit.audit_events import PrivacyEvent
from audit.personal import name_of
from audit.privacy.holds import holds_on, keep_holds_as_they_are, sentence_of
from audit.privacy.models import Erasure, ErasureBasis
from audit.privacy.states import ErasureState
from audit.record import record
from catalog.authority import require_authority_over
from catalog.errors import AlreadyExists, Held, InvalidInput
from catalog.locking import locked
from catalog.models import User
from catalog.permissions import PortalPermission, require_portal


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
    person = locked(person)
    require_portal(PortalPermission.MANAGE_PRIVACY, by)
    require_authority_over(person, by)
    if person.pk == by.pk:
        raise InvalidInput.of(
            "person",
            "You cannot request the erasure of your own account. Ask another administrator.",
        )
    if basis not in ErasureBasis.values:
        raise InvalidInput.of("basis", f"Choose one of {', '.join(ErasureBasis.values)}.")
    refuse_under_legal_hold(person)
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
        private={"person": name_of(person)},
        subject_id=person.pseudonym,
        basis=basis,
        why=ErasureBasis(basis).label.lower(),
    )
    return erasure


def refuse_under_legal_hold(person: User) -> None:
    """Raise ``UnderLegalHold`` if a hold covers the user's data. Blocks new holds until the commit."""
    keep_holds_as_they_are()
    if holds := holds_on(person.pseudonym):
        raise Held(sentence_of(holds))
