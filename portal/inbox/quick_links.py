"""Quick links shown in an empty inbox, based on the user's permissions."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from catalog.access.audit_log_readers import get_audit_scope
from catalog.models import User


@dataclass(frozen=True, slots=True)
class QuickLink:
    """A link to a page, with a short description."""

    route: str
    title: str
    text: str
    icon: str


_ADMIN_LINKS: Final = (
    QuickLink(
        "portal:system",
        "System status",
        "Health of processes, queues, clusters and disks.",
        "heart-rate-monitor",
    ),
    QuickLink("catalog:people", "Users", "Manage users, teams and roles.", "users"),
)
_AUDITOR_LINKS: Final = (
    QuickLink(
        "audit:change-report",
        "Change report",
        "Last month's production changes, with tests and approvers.",
        "rocket",
    ),
    QuickLink(
        "audit:events",
        "Audit log",
        "Search and verify the record of who did what, and when.",
        "history",
    ),
    QuickLink(
        "audit:compliance",
        "Compliance",
        "Control status for SOC 2, ISO 27001, PCI DSS and other frameworks.",
        "shield-check",
    ),
    QuickLink(
        "audit:packs", "Evidence packs", "Exports that auditors can verify offline.", "package"
    ),
)
_COMMON_LINKS: Final = (
    QuickLink(
        "portal:dashboard",
        "Dashboard",
        "Deployed releases and open requests in each environment.",
        "layout-dashboard",
    ),
    QuickLink(
        "portal:changes",
        "Changes",
        "Filter change requests by project, user, state and date.",
        "send",
    ),
    QuickLink(
        "deployments:findings",
        "Findings",
        "Drift and other problems in deployed releases.",
        "eye",
    ),
    QuickLink(
        "audit:delivery",
        "DORA metrics",
        "Deployment frequency, lead time, change failure rate and time to restore.",
        "chart-line",
    ),
)


def get_quick_links(user: User) -> Iterator[QuickLink]:
    """Yield the user's quick links, most restricted pages first."""
    if user.is_superuser:
        yield from _ADMIN_LINKS
    scope = get_audit_scope(user)
    if scope.is_global or scope.projects:
        yield from _AUDITOR_LINKS
    yield from _COMMON_LINKS
