"""Context processor for the navigation bar: menus, inbox count and account menu."""

from dataclasses import dataclass
from functools import cache
from typing import Any, Final

from django.http import HttpRequest
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.models import User
from portal.help.topics import get_help_topic
from portal.inbox.query import count_pending_tasks


@dataclass(frozen=True, slots=True)
class MenuEntry:
    """The definition of a navigation link."""

    route: str
    label: str
    icon: str


@dataclass(frozen=True, slots=True)
class MenuItem:
    """A navigation link as rendered for the current page. The inbox link shows a count."""

    url: str
    label: str
    icon: str
    is_current: bool = False
    is_inbox: bool = False


@dataclass(frozen=True, slots=True)
class AccountMenu:
    """The signed-in user's menu."""

    name: str
    username: str
    items: tuple[MenuItem, ...]
    logout_url: str


INBOX_MENU_ENTRY: Final = MenuEntry("portal:inbox", "Inbox", "inbox")
MAIN_MENU: Final = (
    INBOX_MENU_ENTRY,
    MenuEntry("catalog:projects", "Projects", "stack-2"),
    MenuEntry("releases:calendar", "Calendar", "calendar"),
    MenuEntry("releases:policies", "Policies", "scale"),
    MenuEntry("audit:events", "Audit log", "history"),
    MenuEntry("signals:signals", "Alerts", "eye"),
    MenuEntry("catalog:people", "Users", "users"),
    MenuEntry("catalog:service-accounts", "Service accounts", "robot"),
)
SYSTEM: Final = MenuEntry("portal:system", "System status", "heart-rate-monitor")
SECRETS_MENU_ENTRY: Final = MenuEntry("secrets:bindings", "Secrets", "lock")
ADMIN_ONLY_MENU_ENTRIES: Final = (SYSTEM, SECRETS_MENU_ENTRY)
ACCOUNT_MENU: Final = (
    *ADMIN_ONLY_MENU_ENTRIES,
    MenuEntry("notifications:mine", "Notifications", "bell"),
    MenuEntry("catalog:my-absences", "Absences", "calendar-time"),
    MenuEntry("catalog:time-zone", "Time zone", "world"),
    MenuEntry("catalog:my-tokens", "API tokens", "key"),
    MenuEntry("account_change_password", "Change password", "lock"),
)


class Navigation:
    """Lazy navigation context, so that error pages and partials run no extra queries."""

    def __init__(self, request: HttpRequest, user: User) -> None:
        self._request = request
        self._user = user

    @cached_property
    def main(self) -> tuple[MenuItem, ...]:
        return tuple(self._build_item(entry) for entry in MAIN_MENU)

    @cached_property
    def account(self) -> AccountMenu:
        return AccountMenu(
            name=self._user.display_name or self._user.username,
            username=self._user.username,
            items=tuple(
                self._build_item(entry)
                for entry in ACCOUNT_MENU
                if entry not in ADMIN_ONLY_MENU_ENTRIES or self._user.is_superuser
            ),
            logout_url=reverse("account_logout"),
        )

    @property
    def help_url(self) -> str:
        """The URL of the help page for the current view."""
        match = self._request.resolver_match
        return get_help_topic(match.view_name if match else "")

    @property
    def search_url(self) -> str:
        return reverse("portal:search")

    @property
    def search_term(self) -> str:
        return self._request.GET.get("q", "") if self._request.path == self.search_url else ""

    def _build_item(self, entry: MenuEntry) -> MenuItem:
        url = _get_url(entry)
        path = self._request.path
        is_current = path == url if url == "/" else path.startswith(url)
        return MenuItem(
            url, entry.label, entry.icon, is_current=is_current, is_inbox=entry is INBOX_MENU_ENTRY
        )

    @cached_property
    def pending_count(self) -> int:
        """The number of pending tasks in the user's inbox."""
        return count_pending_tasks(self._user)


@cache
def _get_url(entry: MenuEntry) -> str:
    return reverse(entry.route)


def navigation(request: HttpRequest) -> dict[str, Any]:
    """Provide ``navigation`` to templates. It is None for anonymous users."""
    user = getattr(request, "user", None)
    return {"navigation": Navigation(request, user) if isinstance(user, User) else None}
