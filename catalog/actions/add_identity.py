"""Link an author identity, such as a commit email address, to an account."""

from audit.recording.data_subjects import personal_name, personal_text
from audit.recording.record import record
from catalog.access.account_authority import forbid_self_change, require_can_manage_user
from catalog.access.affected_projects import reevaluate_authorship
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.db.validation import check_fields, reject_duplicates
from catalog.errors import AlreadyExists, InvalidInput
from catalog.models import Identity, IdentityKind, User, UserKind
from catalog.permissions import GlobalPermission, require_global_permission
from catalog.protection.identities import review_identity_addition
from catalog.protection.review import reviewed_action
from common.governance import Safeguard, governed


@governed(Safeguard.SECOND_PERSON)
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
    person = lock_row(person)
    require_global_permission(GlobalPermission.MANAGE_USERS, by)
    if person.kind != UserKind.SERVICE:  # service accounts can author commits too
        require_can_manage_user(person, by)
    forbid_self_change(person, by, "change your own linked identities")
    identity = Identity(user=person, kind=kind, value=value)
    check_fields(identity, "kind", "value")
    if kind == IdentityKind.EMAIL:
        _check_email(identity.value)
    duplicate_message = "This identity is already linked to this or another account."
    if kind == IdentityKind.EMAIL and _is_other_users_email(identity):
        raise AlreadyExists(duplicate_message, fields={"value": [duplicate_message]})
    with reject_duplicates("value", duplicate_message):
        identity.save(force_insert=True)
    review_identity_addition(person, identity.value, kind=kind, by=by)
    person.identity_claims.filter(kind=identity.kind, value=identity.value.lower()).delete()
    record(
        CatalogEvent.IDENTITY_ADDED,
        subject=person,
        by=by,
        private={
            "person": personal_name(person),
            "identity": personal_text(person, identity.value),
        },
        kind=identity.kind,
    )
    reevaluate_authorship(person)
    return identity


def _check_email(value: str) -> None:
    # Deliberately lenient: commits can have undeliverable addresses such as build@runner-7.
    name, at, host = value.rpartition("@")
    if not (name and at and host):
        raise InvalidInput.for_field("value", "Enter an email address such as priya@example.com.")


def _is_other_users_email(identity: Identity) -> bool:
    others = User.objects.exclude(pk=identity.user_id)
    return others.filter(email__iexact=identity.value).exists()
