"""Rules for managing other accounts that permissions alone do not express (docs/adr/0008)."""

from catalog.errors import InvalidInput, InvalidState, NotPermitted
from catalog.models import User
from catalog.permissions import is_administrator


def require_superuser(by: User, action: str) -> None:
    """Raise ``NotPermitted`` unless ``by`` is a superuser or the system user."""
    if not is_administrator(by):
        raise NotPermitted(f"Only a superuser can {action}.")


def require_can_manage_user(person: User, by: User) -> None:
    """Check that ``by`` can change this user's account.

    Only superusers can change a superuser. Otherwise ``manage_people`` would allow privilege
    escalation.

    Raises:
        NotPermitted: the user is a superuser and ``by`` is not.
        InvalidInput: the account is a service account or the system user.
        InvalidState: the user's personal data was erased.
    """
    if not person.is_person:
        raise InvalidInput.for_field("user", f"{person.username} is not a personal account.")
    if person.is_superuser:
        require_superuser(by, "change the account of a superuser")
    if person.erased_at:
        raise InvalidState(
            f"Cannot change {person.pseudonym} because its personal data was erased on "
            f"{person.erased_at:%d %B %Y}. Create a new account for a returning user."
        )


def forbid_self_change(person: User, by: User, action: str) -> None:
    """Raise ``NotPermitted`` if users act on their own account, unless they are superusers."""
    if person.pk == by.pk and not is_administrator(by):
        raise NotPermitted(f"You cannot {action}. Ask another user with the same permission.")
