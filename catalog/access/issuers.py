"""Who is responsible for what an unconfirmed credential does."""

from collections.abc import Iterable

from django.conf import settings

from catalog.models import ConfigChange, ConfigChangeState, User


def find_issuers(confirmation_ids: Iterable[int]) -> dict[int, int]:
    """Return confirmation ID → issuer ID for those that were not approved; no query if there are none."""
    if not (ids := set(confirmation_ids)):
        return {}
    missing = ConfigChange.objects.filter(pk__in=ids).exclude(state=ConfigChangeState.APPLIED)
    return dict(missing.values_list("pk", "proposed_by"))


def get_responsible_user(user: User) -> User:
    """Return the issuer of the unconfirmed credential that the user acts with, or else the user."""
    issuers = find_issuers(user.confirmation_ids)
    issuer = next((issuers[pk] for pk in user.confirmation_ids if pk in issuers), None)
    return user if issuer is None else User.objects.get(pk=issuer)


def format_confirmation_hint(confirmation_ids: Iterable[int]) -> str:
    """Return the sentence that links to the confirmations."""
    base_url = settings.PUBLIC_URL.rstrip("/")
    paths = (ConfigChange(pk=pk).get_absolute_url() for pk in sorted(confirmation_ids))
    return f"A second person can confirm it at {' and '.join(base_url + path for path in paths)}"
