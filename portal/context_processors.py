"""What every page shows round its content: the way about, what waits, who is signed in."""

from dataclasses import dataclass
from functools import cache
from typing import Any, Final

from django.http import HttpRequest
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.models import User
from portal.help.places import help_for
from portal.inbox.inbox import count_waiting_for


@dataclass(frozen=True, slots=True)
class Place:
    """An entry of the main navigation: the route it leads to and how it looks."""

    route: str
    label: str
    icon: str


@dataclass(frozen=True, slots=True)
class Item:
    """A place as one page shows it; beside the inbox stands how much waits there."""

    url: str
    label: str
    icon: str
    is_current: bool = False
    is_inbox: bool = False


@dataclass(frozen=True, slots=True)
class Account:
    """The signed-in person's corner."""

    name: str
    username: str
    items: tuple[Item, ...]
    logout_url: str


INBOX: Final = Place("portal:inbox", "Inbox", "inbox")
MAIN: Final = (
    INBOX,
    Place("catalog:projects", "Projects", "stack-2"),
    Place("releases:calendar", "Calendar", "calendar"),
    Place("releases:policies", "Policies", "scale"),
    Place("audit:events", "Audit", "history"),
    Place("signals:signals", "Signals", "eye"),
    Place("catalog:people", "People", "users"),
    Place("catalog:service-accounts", "Machines", "robot"),
)
SYSTEM: Final = Place("portal:system", "How Gatehouse is", "heart-rate-monitor")
SECRETS: Final = Place("secrets:bindings", "Secrets", "lock")
ADMIN_ONLY: Final = (SYSTEM, SECRETS)
ACCOUNT: Final = (
    *ADMIN_ONLY,
    Place("notifications:mine", "Notifications", "bell"),
    Place("catalog:my-absences", "Absences", "calendar-time"),
    Place("catalog:time-zone", "Time zone", "world"),
    Place("catalog:my-tokens", "Your tokens", "key"),
    Place("account_change_password", "Change password", "lock"),
)


class Navigation:
    """Computed when a template asks: a page without the bar (an error, a partial) costs nothing."""

    def __init__(self, request: HttpRequest, user: User) -> None:
        self._request = request
        self._user = user

    @cached_property
    def main(self) -> tuple[Item, ...]:
        return tuple(self._item(place) for place in MAIN)

    @cached_property
    def account(self) -> Account:
        return Account(
            name=self._user.display_name or self._user.username,
            username=self._user.username,
            items=tuple(
                self._item(place)
                for place in ACCOUNT
                if place not in ADMIN_ONLY or self._user.is_superuser
            ),
            logout_url=reverse("account_logout"),
        )

    @property
    def help_url(self) -> str:
        """What the manual says about this page."""
        found = self._request.resolver_match
        return help_for(found.view_name if found else "")

    @property
    def search_url(self) -> str:
        return reverse("portal:search")

    @property
    def search_term(self) -> str:
        return self._request.GET.get("q", "") if self._request.path == self.search_url else ""

    def _item(self, place: Place) -> Item:
        url = _address_of(place)
        path = self._request.path
        here = path == url if url == "/" else path.startswith(url)
        return Item(url, place.label, place.icon, is_current=here, is_inbox=place is INBOX)

    @cached_property
    def waiting(self) -> int:
        """How many things whoever looks has to do."""
        return count_waiting_for(self._user)


@cache
def _address_of(place: Place) -> str:
    return reverse(place.route)


def navigation(request: HttpRequest) -> dict[str, Any]:
    """`navigation` for templates; nothing for people who are not signed in."""
    user = getattr(request, "user", None)
    return {"navigation": Navigation(request, user) if isinstance(user, User) else None}
