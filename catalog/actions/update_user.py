"""Update a user's name, job title, email address or time zone."""

from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.access.account_authority import forbid_self_change, require_can_manage_user
from catalog.access.affected_projects import reevaluate_authorship
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.db.validation import apply_changes, reject_duplicates
from catalog.errors import InvalidInput
from catalog.models import Identity, IdentityKind, User
from catalog.permissions import GlobalPermission, require_global_permission
from catalog.protection.identities import review_identity_addition
from catalog.protection.review import reviewed_action
from common.governance import Safeguard, governed


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("change_person")
def update_user(
    person: User,
    *,
    full_name: str | None = None,
    email: str | None = None,
    job_title: str | None = None,
    time_zone: str | None = None,
    by: User,
) -> User:
    """Update the given fields. Users can edit their own profile, except for the email address.

    A new email address is added as a linked identity. The old one stays linked, so earlier commits
    are still attributed to the user.

    Raises:
        NotPermitted: without the global permission ``manage_people``, or for the user's own email
            address.
        InvalidInput: a field is invalid, or another user has the email address.
        AlreadyExists: the email address is linked to another account.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    person = lock_row(person)
    _authorize(person, email=email, by=by)
    changed = apply_changes(
        person,
        {
            "full_name": full_name,
            "email": email,
            "job_title": job_title,
            "time_zone": time_zone,
        },
    )
    if not changed:
        return person
    if "email" in changed:
        _link_email(person)
        if person.email:
            review_identity_addition(person, person.email, by=by)
    person.save(update_fields=changed)
    record(
        CatalogEvent.PERSON_CHANGED,
        subject=person,
        by=by,
        private={"person": personal_name(person)},
        # Field names only: the values are personal data.
        what=", ".join(name.replace("_", " ") for name in changed),
        fields=list(changed),
    )
    if "email" in changed:
        reevaluate_authorship(person)
    return person


def _authorize(person: User, *, email: str | None, by: User) -> None:
    if person.pk != by.pk:
        require_global_permission(GlobalPermission.MANAGE_USERS, by)
        require_can_manage_user(person, by)
    elif email is not None and email != person.email:
        forbid_self_change(
            person, by, "change your own email address, because it identifies your commits"
        )


def _link_email(person: User) -> None:
    if not person.email:
        return
    other_users = User.objects.exclude(pk=person.pk)
    if other_users.filter(email__iexact=person.email).exists():
        raise InvalidInput.for_field("email", "Another user already has this email address.")
    identities = Identity.objects.filter(kind=IdentityKind.EMAIL, value__iexact=person.email)
    if not identities.filter(user=person).exists():
        with reject_duplicates("email", "This email address is linked to another account."):
            Identity.objects.create(user=person, kind=IdentityKind.EMAIL, value=person.email)
