"""Set a user's password."""

from django.db import transaction

from audit.personal import name_of
from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.authority import require_authority_over, require_superuser
from catalog.locking import locked
from catalog.models import User
from catalog.passwords import check_password


@transaction.atomic(durable=True)
def set_password(person: User, *, password: str, by: User) -> User:
    """Set a password. Users can set their own, and superusers can set anyone's.

    A password set by another user is temporary and must be changed at the next sign-in.

    Raises:
        NotPermitted: the account is another user's and ``by`` is not a superuser.
        InvalidInput: the password is too weak.
    """
    row = locked(person)
    if row.pk != by.pk:
        require_superuser(by, "set another user's password")
    require_authority_over(row, by)
    check_password(password, row)
    # Also update the passed instance: allauth uses it to keep the session valid.
    person.set_password(password)
    row.password = person.password
    person.password_is_given = row.password_is_given = row.pk != by.pk
    row.save(update_fields=["password", "password_is_given"])
    record(
        CatalogEvent.PERSON_CHANGED,
        subject=row,
        by=by,
        private={"person": name_of(row)},
        what="password",
    )
    return row
