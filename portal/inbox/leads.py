"""Quick links shown in an empty inbox, based on the user's permissions."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from catalog.log_readers import reach_of
from catalog.models import User


@dataclass(frozen=True, slots=True)
class Lead:
    """A link to a page, with a short description."""

    route: str
    title: str
    text: str
    icon: str


_ADMINISTRATORS: Final = (
    Lead(
        "portal:system",
        "System status",
        "Health of processes, queues, clusters and disks.",
        "heart-rate-monitor",
    ),
    Lead("catalog:people", "Users", "Manage users, teams and roles.", "users"),
)
_READERS_OF_THE_LOG: Final = (
    Lead(
        "audit:events",
        "Audit log",
        "Search and verify the record of who did what, and when.",
        "history",
    ),
    Lead(
        "audit:compliance",
        "Compliance",
        "Control status for SOC 2, ISO 27001, PCI DSS and other frameworks.",
        "shield-check",
    ),
    Lead("audit:packs", "Evidence packs", "Exports that auditors can verify offline.", "package"),
)
_EVERYBODY: Final = (
    Lead(
        "catalog:projects",
        "Projects",
        "Deployed releases and open requests in each environment.",
        "stack-2",
    ),
    Lead(
        "portal:changes",
        "Changes",
        "Filter change requests by project, user, state and date.",
        "send",
    ),
    Lead(
        "deployments:findings",
        "Findings",
        "Drift and other problems in deployed releases.",
        "eye",
    ),
    Lead(
        "audit:delivery",
        "DORA metrics",
        "Deployment frequency, lead time, change failure rate and time to restore.",
        "chart-line",
    ),
)


def leads_for(user: User) -> Iterator[Lead]:
    """Yield the user's quick links, most restricted pages first."""
    if user.is_superuser:
        yield from _ADMINISTRATORS
    scope = reach_of(user)
    if scope.whole or scope.projects:
        yield from _READERS_OF_THE_LOG
    yield from _EVERYBODY
