"""Unlink an author identity from an account."""

from audit.personal import about, name_of
from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.authority import refuse_oneself, require_authority_over
from catalog.errors import Conflict
from catalog.locking import locked
from catalog.models import Identity, IdentityKind, User, UserKind
from catalog.permissions import PortalPermission, require_portal
from catalog.protection.access import review_identity_removal
from catalog.protection.review import reviewed_action
from catalog.reach import reevaluate_authorship


@reviewed_action("remove_identity")
def remove_identity(identity: Identity, *, by: User) -> None:
    """Unlink an identity. Users cannot unlink their own, which could let them approve their own commits.

    Raises:
        NotPermitted: without the global permission ``manage_people``, or for the user's own
            account.
        Conflict: the identity is the account's current email address.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    person = locked(identity.user)
    identity = locked(identity)
    require_portal(PortalPermission.MANAGE_PEOPLE, by)
    if person.kind != UserKind.SERVICE:  # service accounts can author commits too
        require_authority_over(person, by)
    refuse_oneself(person, by, "change your own linked identities")
    is_email = identity.kind == IdentityKind.EMAIL
    if is_email and identity.value.casefold() == person.email.casefold():
        raise Conflict(
            "Cannot unlink the account's current email address. Change the email address first."
        )
    kind, value = identity.kind, identity.value
    review_identity_removal(person, value)
    identity.delete()
    record(
        CatalogEvent.IDENTITY_REMOVED,
        subject=person,
        by=by,
        private={"person": name_of(person), "identity": about(person, value)},
        kind=kind,
    )
    reevaluate_authorship(person)
