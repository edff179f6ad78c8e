"""Which account a directory entry stands for, and which accounts SCIM may manage."""

import re
from typing import Any, Final, NamedTuple

from django.conf import settings
from django.core.exceptions import ValidationError
from django.core.validators import validate_email
from django.db.models import Q

from catalog.errors import AlreadyExists
from catalog.models import User
from common.db.raw_sql import fetch_rows
from integrations.directory.models import DirectoryUser
from integrations.sso.models import IdentityProvider
from integrations.sso.password_policy import get_break_glass_users

_MAX_USERNAME_LENGTH: Final = 140
"""Leaves room for a suffix."""
_TAKEN: Final = (
    "The {} belongs to a Gatehouse account that this SCIM client does not manage under this entry. "
    "If it is the same person, a Gatehouse superuser can link the existing account."
)


# These run for every user of a first sync, where building them with the ORM would dominate the time.
_OTHER_ACCOUNT_SQL: Final = """
SELECT FROM catalog_identity
WHERE kind = 'email' AND lower(value) = lower(%(value)s) AND user_id <> %(user)s
UNION ALL SELECT FROM directory_directoryuser
WHERE lower(user_name) = lower(%(value)s) AND deleted_at IS NULL AND provider_id <> %(provider)s
"""
_MATCHES_SQL: Final = """
SELECT
    EXISTS (SELECT FROM directory_directoryuser
        WHERE provider_id = %(provider)s AND lower(user_name) = lower(%(name)s) AND deleted_at IS NULL),
    (SELECT id FROM directory_directoryuser
        WHERE provider_id = %(provider)s AND external_id = %(external_id)s AND external_id <> ''),
    ARRAY(SELECT user_id FROM sso_externalidentity
        WHERE provider_id = %(provider)s AND issuer = %(issuer)s AND subject IN (%(name)s, %(external_id)s)),
    ARRAY(SELECT (SELECT provider_id FROM directory_directoryuser WHERE user_id = account.id)
        FROM catalog_user account WHERE upper(account.username) = upper(%(username)s))
"""


class Matches(NamedTuple):
    """What already exists for a user that a provider wants to create.

    Attributes:
        has_same_name: whether the provider has an entry with the userName.
        entry_id: the provider's entry with the externalId, which may be deleted.
        signed_in_ids: the accounts whose subject at the provider is the externalId or userName.
        username_providers: for each account with the username, the provider that manages it.
    """

    has_same_name: bool
    entry_id: int | None
    signed_in_ids: list[int]
    username_providers: list[int | None]


def describe_profile(entry: DirectoryUser) -> dict[str, str]:
    """Return the account fields that the entry has a value for."""
    attributes = entry.attributes
    name = attributes.get("name", {})
    parts = " ".join(filter(None, (name.get("givenName"), name.get("familyName"))))
    profile = {
        "full_name": (attributes.get("displayName") or name.get("formatted") or parts)[:150],
        "job_title": attributes.get("title", "")[:100],
        "email": _choose_email(attributes.get("emails", []))
        or (entry.user_name if _is_email(entry.user_name) else ""),
    }
    return {field: value for field, value in profile.items() if value}


def _choose_email(emails: list[dict[str, Any]]) -> str:
    ranked = sorted(
        emails, key=lambda email: (not email.get("primary"), email.get("type") != "work")
    )
    return next((email["value"] for email in ranked if email.get("value")), "")


def _is_email(value: str) -> bool:
    try:
        validate_email(value)
    except ValidationError:
        return False
    return True


def check_one_account_per_person(entry: DirectoryUser) -> None:
    """Raise ``AlreadyExists`` if another account has one of the entry's names or addresses.

    A second account would let one person approve twice, or approve their own commits.
    """
    emails = [email.get("value", "") for email in entry.attributes.get("emails", [])]
    for value in dict.fromkeys(filter(None, (entry.user_name, *emails))):
        parameters = {"value": value, "user": entry.user_id or 0, "provider": entry.provider_id}
        if fetch_rows(_OTHER_ACCOUNT_SQL, parameters):
            raise AlreadyExists(_TAKEN.format(f"name or email address {value!r}"))


def find_matches(entry: DirectoryUser) -> Matches:
    """Look up what already exists for an unsaved entry. Runs one query."""
    parameters = {
        "provider": entry.provider_id,
        "issuer": entry.provider.issuer,
        "name": entry.user_name,
        "external_id": entry.external_id,
        "username": _to_username(entry.user_name),
    }
    return Matches(*fetch_rows(_MATCHES_SQL, parameters)[0])


def _to_username(name: str) -> str:
    return re.sub(r"[^\w.@+-]", "-", name)[:_MAX_USERNAME_LENGTH]


def choose_username(entry: DirectoryUser, matches: Matches) -> str:
    """Return the username for a new account.

    Raises:
        AlreadyExists: an account that the provider never managed has that username.
    """
    username = _to_username(entry.user_name)
    if username in settings.BREAK_GLASS_USERS:  # even if that account does not exist yet
        raise AlreadyExists(f"The username {username!r} is reserved for a break-glass account.")
    if not matches.username_providers:
        return username
    if set(matches.username_providers) != {entry.provider_id}:
        raise AlreadyExists(_TAKEN.format(f"username {username!r}"))
    # The provider renamed or deleted the previous holder. Usernames never change.
    return f"{username}-{entry.scim_id.hex[:8]}"


def get_signed_in_account(entry: DirectoryUser, matches: Matches) -> User | None:
    """Return the account that the same person already signs in to through the same provider.

    Raises:
        AlreadyExists: there is such an account, but the provider may not manage it under this entry.
    """
    if not matches.signed_in_ids:
        return None
    users = list(User.objects.filter(pk__in=matches.signed_in_ids, directory_user=None))
    if len(matches.signed_in_ids) > 1 or not users or get_link_denial(entry.provider, users[0]):
        raise AlreadyExists(_TAKEN.format("externalId or userName"))
    return users[0]


def get_link_denial(provider: IdentityProvider, user: User) -> str:
    """Return why the provider's SCIM client may not manage the account, or an empty string."""
    if not user.is_person or user.erased_at:
        return "is not a personal account"
    if user.is_superuser:
        return "is a superuser"
    if get_break_glass_users().filter(pk=user.pk).exists():
        return "is a break-glass account"
    entries = DirectoryUser.objects.filter(user=user, deleted_at=None)
    if entries.filter(Q(provider=provider) | Q(provider__enabled=True)).exists():
        return "is already managed through SCIM"
    return ""
