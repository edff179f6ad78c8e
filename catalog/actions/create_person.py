"""Create a personal account."""

from django.db import transaction

from audit.personal import about, name_of
from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.authority import require_superuser
from catalog.errors import InvalidInput
from catalog.models import Identity, IdentityKind, User
from catalog.passwords import check_password
from catalog.permissions import PortalPermission, require_portal
from catalog.reach import reevaluate_authorship
from catalog.validation import check_fields, refusing_duplicates


@transaction.atomic(durable=True)
def create_person(
    *,
    username: str,
    full_name: str = "",
    email: str = "",
    job_title: str = "",
    password: str | None = None,
    password_is_given: bool = False,
    is_superuser: bool = False,
    by: User,
) -> User:
    """Create a user. Without a password, the user cannot sign in until one is set.

    The email address is also added as a linked identity, so commits stay attributed to the user if
    the address changes. ``password_is_given`` marks the password as temporary.

    Raises:
        NotPermitted: without the global permission ``manage_people``. Only superusers can create
            superusers.
        InvalidInput: a field is invalid, or the password is too weak.
        AlreadyExists: the username or the email address is taken.
    """
    require_portal(PortalPermission.MANAGE_PEOPLE, by)
    if is_superuser:
        require_superuser(by, "create a superuser")
    person = User(
        username=username,
        full_name=full_name,
        email=email,
        job_title=job_title,
        is_superuser=is_superuser,
        is_staff=False,
        password_is_given=password_is_given and password is not None,
    )
    check_fields(person, "username", "full_name", "email", "job_title")
    if password is not None:
        check_password(password, person)
    person.set_password(password)  # None sets an unusable password
    with refusing_duplicates("username", f"An account named {username!r} already exists."):
        _refuse_taken_address(person)
        person.save(force_insert=True)
    if person.email:
        with refusing_duplicates("email", "This email address is linked to another account."):
            Identity.objects.create(user=person, kind=IdentityKind.EMAIL, value=person.email)
    record(
        CatalogEvent.PERSON_CREATED,
        subject=person,
        by=by,
        private={"person": name_of(person), "username": about(person, person.username)},
        superuser=person.is_superuser,
    )
    if person.email:
        reevaluate_authorship(person)
    return person


def _refuse_taken_address(person: User) -> None:
    if person.email and User.objects.filter(email__iexact=person.email).exists():
        raise InvalidInput.of("email", "Another user already has this email address.")
