"""Context processor for the navigation bar: menus, section tabs, inbox count and account menu."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from typing import Any, Final, NamedTuple

from django.http import HttpRequest
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.access.audit_log_readers import get_request_audit_scope
from catalog.models import User
from portal.help.topics import get_help_topic
from portal.inbox.query import count_pending_tasks
from portal.settings_menu.entry import Scope
from portal.settings_menu.location import build_url, find_entry
from portal.settings_menu.registry import iter_entries


@dataclass(frozen=True, slots=True, eq=False)
class MenuEntry:
    """The definition of a navigation link.

    Attributes:
        tabs: the pages of a section, shown below the top bar on each of them.
        paths: further URL prefixes that belong to the section.
        is_shown: for a tab that not every user can open.
    """

    route: str
    label: str
    icon: str = ""
    tabs: tuple[MenuEntry, ...] = ()
    paths: tuple[str, ...] = ()
    is_shown: Callable[[HttpRequest], bool] | None = None


class MenuItem(NamedTuple):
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


def _reads_audit_log(request: HttpRequest) -> bool:
    scope = get_request_audit_scope(request)
    return scope.is_global or bool(scope.projects)


def _reads_whole_audit_log(request: HttpRequest) -> bool:
    return get_request_audit_scope(request).is_global


INBOX_MENU_ENTRY: Final = MenuEntry("portal:inbox", "Inbox", "inbox")
SETTINGS_MENU_ENTRY: Final = MenuEntry("portal:settings", "Settings", "settings")
MAIN_MENU: Final = (
    INBOX_MENU_ENTRY,
    MenuEntry(
        "portal:dashboard",
        "Dashboard",
        "layout-dashboard",
        tabs=(
            MenuEntry("portal:dashboard", "Environments"),
            MenuEntry("catalog:projects", "Projects"),
        ),
        paths=("/new-project/", "/artifact-versions/"),
    ),
    MenuEntry(
        "portal:changes",
        "Changes",
        "git-pull-request",
        tabs=(
            MenuEntry("portal:changes", "Change requests"),
            MenuEntry("deployments:trains", "Release trains"),
            MenuEntry("releases:waivers", "Waivers"),
            MenuEntry("catalog:config-changes", "Configuration changes"),
        ),
    ),
    MenuEntry(
        "portal:models",
        "Models",
        "brain",
        tabs=(
            MenuEntry("portal:models", "All models"),
            MenuEntry("releases:cards", "Model cards"),
            MenuEntry("deployments:data", "Datasets"),
        ),
        paths=("/model-", "/retraining-requests/"),
    ),
    MenuEntry(
        "deployments:findings",
        "Findings",
        "eye",
        tabs=(
            MenuEntry("deployments:findings", "All findings"),
            MenuEntry("deployments:inventory", "Inventory"),
            MenuEntry("portal:bars", "Quarantine"),
            MenuEntry("signals:signals", "Alerts"),
        ),
    ),
    MenuEntry("releases:calendar", "Calendar", "calendar"),
    MenuEntry("audit:delivery", "Insights", "chart-line"),
    MenuEntry(
        "audit:events",
        "Audit",
        "history",
        tabs=(
            MenuEntry("audit:events", "Events", is_shown=_reads_audit_log),
            MenuEntry("audit:change-report", "Change report", is_shown=_reads_audit_log),
            MenuEntry("audit:compliance", "Compliance", is_shown=_reads_audit_log),
            MenuEntry("audit:moments", "Point-in-time view", is_shown=_reads_audit_log),
            MenuEntry("audit:packs", "Evidence packs", is_shown=_reads_audit_log),
            MenuEntry("audit:health", "Log integrity", is_shown=_reads_whole_audit_log),
        ),
        paths=("/access-reviews/",),
    ),
    SETTINGS_MENU_ENTRY,
)


class Navigation:
    """Lazy navigation context, so that error pages and partials run no extra queries."""

    def __init__(self, request: HttpRequest, user: User) -> None:
        self._request = request
        self._user = user

    @cached_property
    def main(self) -> tuple[MenuItem, ...]:
        """The top bar's links. Organization settings belong to Settings, whatever their URL."""
        path = self._request.path
        location = find_entry(path)
        if location and location[0] is Scope.ORGANIZATION:
            path = _get_url(SETTINGS_MENU_ENTRY)
        return tuple(
            _build_item(
                entry,
                is_current=path == "/"
                if entry is INBOX_MENU_ENTRY
                else path.startswith(_get_prefixes(entry)),
            )
            for entry in MAIN_MENU
        )

    @cached_property
    def tabs(self) -> tuple[MenuItem, ...]:
        """The tabs of the current section. Empty unless the current page is one of them."""
        path = self._request.path
        for section in MAIN_MENU:
            if path in map(_get_url, section.tabs):
                return tuple(
                    _build_item(tab, is_current=path == _get_url(tab))
                    for tab in section.tabs
                    if tab.is_shown is None or tab.is_shown(self._request)
                )
        return ()

    @cached_property
    def account(self) -> AccountMenu:
        return AccountMenu(
            name=self._user.display_name or self._user.username,
            username=self._user.username,
            items=_get_personal_items(),
            logout_url=_reverse("account_logout"),
        )

    @property
    def help_url(self) -> str:
        """The URL of the help page for the current view."""
        match = self._request.resolver_match
        return get_help_topic(match.view_name if match else "")

    @property
    def search_url(self) -> str:
        return _reverse("portal:search")

    @property
    def search_term(self) -> str:
        return self._request.GET.get("q", "") if self._request.path == self.search_url else ""

    @cached_property
    def pending_count(self) -> int:
        """The number of pending tasks in the user's inbox."""
        return count_pending_tasks(self._user)


_reverse: Final = cache(reverse)


@cache
def _get_url(entry: MenuEntry) -> str:
    return reverse(entry.route)


@cache
def _get_prefixes(entry: MenuEntry) -> tuple[str, ...]:
    return (_get_url(entry), *entry.paths, *map(_get_url, entry.tabs))


@cache
def _build_item(entry: MenuEntry, *, is_current: bool) -> MenuItem:
    is_inbox = entry is INBOX_MENU_ENTRY
    return MenuItem(_get_url(entry), entry.label, entry.icon, is_current, is_inbox)


@cache
def _get_personal_items() -> tuple[MenuItem, ...]:
    entries = iter_entries(Scope.PERSONAL)
    return tuple(MenuItem(build_url(scope, each), each.label, each.icon) for scope, each in entries)


def navigation(request: HttpRequest) -> dict[str, Any]:
    """Provide ``navigation`` to templates. It is None for anonymous users."""
    user = getattr(request, "user", None)
    return {"navigation": Navigation(request, user) if isinstance(user, User) else None}
