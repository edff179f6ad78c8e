"""Link an author identity, such as a commit email address, to an account."""

from audit.personal import about, name_of
from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.authority import refuse_oneself, require_authority_over
from catalog.errors import AlreadyExists, InvalidInput
from catalog.locking import locked
from catalog.models import Identity, IdentityKind, User, UserKind
from catalog.permissions import PortalPermission, require_portal
from catalog.protection.access import review_identity_addition
from catalog.protection.review import reviewed_action
from catalog.reach import reevaluate_authorship
from catalog.validation import check_fields, refusing_duplicates


@reviewed_action("add_identity")
def add_identity(person: User, *, kind: str, value: str, by: User) -> Identity:
    """Link an identity. Users cannot link their own, because identities determine who can approve.

    Raises:
        NotPermitted: without the global permission ``manage_people``, or for the user's own
            account.
        InvalidInput: a field is invalid.
        AlreadyExists: the identity is already linked.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    person = locked(person)
    require_portal(PortalPermission.MANAGE_PEOPLE, by)
    if person.kind != UserKind.SERVICE:  # service accounts can author commits too
        require_authority_over(person, by)
    refuse_oneself(person, by, "change your own linked identities")
    identity = Identity(user=person, kind=kind, value=value)
    check_fields(identity, "kind", "value")
    if kind == IdentityKind.EMAIL:
        _check_address(identity.value)
    duplicate_message = "This identity is already linked to this or another account."
    if kind == IdentityKind.EMAIL and _is_anothers_address(identity):
        raise AlreadyExists(duplicate_message, fields={"value": [duplicate_message]})
    with refusing_duplicates("value", duplicate_message):
        identity.save(force_insert=True)
    review_identity_addition(person, identity.value, by=by)
    record(
        CatalogEvent.IDENTITY_ADDED,
        subject=person,
        by=by,
        private={"person": name_of(person), "identity": about(person, identity.value)},
        kind=identity.kind,
    )
    reevaluate_authorship(person)
    return identity


def _check_address(value: str) -> None:
    # Deliberately lenient: commits can have undeliverable addresses such as build@runner-7.
    name, at, host = value.rpartition("@")
    if not (name and at and host):
        raise InvalidInput.of("value", "Enter an email address such as priya@example.com.")


def _is_anothers_address(identity: Identity) -> bool:
    others = User.objects.exclude(pk=identity.user_id)
    return others.filter(email__iexact=identity.value).exists()
