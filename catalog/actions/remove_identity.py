"""Unlink an author identity from an account."""

from audit.recording.data_subjects import personal_name, personal_text
from audit.recording.record import record
from catalog.access.account_authority import forbid_self_change, require_can_manage_user
from catalog.access.affected_projects import reevaluate_authorship
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.errors import Conflict
from catalog.models import Identity, IdentityKind, User, UserKind
from catalog.permissions import GlobalPermission, require_global_permission
from catalog.protection.identities import review_identity_removal
from catalog.protection.review import reviewed_action
from common.governance import Safeguard, governed


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("remove_identity")
def remove_identity(identity: Identity, *, by: User) -> None:
    """Unlink an identity. Users cannot unlink their own, which could let them approve their own commits.

    Raises:
        NotPermitted: without the global permission ``manage_people``, or for the user's own
            account.
        Conflict: the identity is the account's current email address.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    person = lock_row(identity.user)
    identity = lock_row(identity)
    require_global_permission(GlobalPermission.MANAGE_USERS, by)
    if person.kind != UserKind.SERVICE:  # service accounts can author commits too
        require_can_manage_user(person, by)
    forbid_self_change(person, by, "change your own linked identities")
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
        private={"person": personal_name(person), "identity": personal_text(person, value)},
        kind=kind,
    )
    reevaluate_authorship(person)
