"""Look up users by a name entered in a form."""

from collections.abc import Collection
from typing import TYPE_CHECKING

from django.db.models import F, Q, Value
from django.db.models.functions import Coalesce, Concat, NullIf, Trim

from catalog.models import IdentityKind, User

if TYPE_CHECKING:
    from django.db.models import QuerySet


def build_display_name(relation: str) -> Coalesce:
    """Return ``User.display_name`` of a related user as an expression; empty if there is no user."""
    parts = Trim(Concat(f"{relation}__first_name", Value(" "), f"{relation}__last_name"))
    return Coalesce(
        NullIf(f"{relation}__full_name", Value("")),
        NullIf(parts, Value("")),
        f"{relation}__username",
        Value(""),
    )


def find_users_by_name(*names: str) -> "QuerySet[User]":
    """Return the users with one of these usernames or full names, ignoring case."""
    combined_name = Concat("first_name", Value(" "), "last_name")
    condition = Q(pk__in=[])
    for name in names:
        condition |= Q(username__iexact=name) | Q(full_name__iexact=name) | Q(parts__iexact=name)
    return User.objects.alias(parts=combined_name).filter(condition)


def find_user_by_email(email: str) -> User | None:
    """Return the account that has this address as its own, as a linked identity or as its username."""
    own, linked = _filter_by_emails([email])
    return own.first() or linked.first()


def find_users_by_emails(emails: Collection[str]) -> dict[str, User]:
    """Look up several addresses like ``find_user_by_email``. The keys are in lower case."""
    own, linked = _filter_by_emails(emails)
    pairs = [(key, user) for user in own.order_by("pk") for key in (user.email, user.username)]
    pairs += [(user.address, user) for user in linked.annotate(address=F("identities__value"))]
    return {key.lower(): user for key, user in reversed(pairs)}


def _filter_by_emails(emails: Collection[str]) -> "tuple[QuerySet[User], QuerySet[User]]":
    own = linked = Q(pk__in=[])
    for email in emails:
        own |= Q(email__iexact=email) | Q(username__iexact=email)
        linked |= Q(identities__value__iexact=email)
    return User.objects.filter(own), User.objects.filter(
        linked, identities__kind=IdentityKind.EMAIL
    )
