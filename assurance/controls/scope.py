"""The scope of a control evaluation: projects, environment, tier and period."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from assurance.controls.errors import InvalidControlScope
from audit.entries.timestamps import format_utc
from catalog.access.audit_log_readers import AuditScope

DEFAULT_PERIOD: Final = timedelta(days=90)


@dataclass(frozen=True, kw_only=True)
class ControlScope:
    """The records to evaluate.

    Attributes:
        projects: Project slugs, or None for all.
        environment: An environment name, or None for all.
        tier: An environment tier, or None for all.
        since: The start of the period, inclusive.
        until: The end of the period, exclusive. None means now.
    """

    projects: tuple[str, ...] | None
    environment: str | None = None
    tier: str | None = None
    since: datetime | None = None
    until: datetime | None = None

    @property
    def project(self) -> str | None:
        """The project slug, if the scope has exactly one project."""
        return self.projects[0] if self.projects is not None and len(self.projects) == 1 else None

    @property
    def parameters(self) -> dict[str, Any]:
        """The SQL parameters for the checks."""
        return {
            "projects": None if self.projects is None else list(self.projects),
            "environment": self.environment,
            "tier": self.tier,
            "since": self.since,
            "until": self.until,
        }

    @property
    def document(self) -> dict[str, Any]:
        return {
            "projects": None if self.projects is None else list(self.projects),
            "environment": self.environment,
            "tier": self.tier,
            "since": format_utc(self.since),
            "until": format_utc(self.until),
        }


def build_control_scope(
    reach: AuditScope,
    *,
    project: str | None = None,
    environment: str | None = None,
    tier: str | None = None,
    since: datetime | None = None,
    until: datetime | None = None,
) -> ControlScope:
    """Build a scope limited to the projects that the user can audit.

    Raises:
        InvalidControlScope: The scope is invalid or exceeds the user's access.
    """
    if project and not reach.includes(project):
        raise InvalidControlScope(
            "The project does not exist, or you cannot audit it.", field="project"
        )
    if environment and not project:
        raise InvalidControlScope("Select a project to filter by environment.", field="environment")
    if since and until and since >= until:
        raise InvalidControlScope("The end of the period must be after its start.", field="until")
    return ControlScope(
        projects=_resolve_projects(reach, project),
        environment=environment or None,
        tier=tier or None,
        since=since,
        until=until,
    )


def _resolve_projects(reach: AuditScope, project: str | None) -> tuple[str, ...] | None:
    if project:
        return (project,)
    slugs: Sequence[str] = reach.projects
    return None if reach.is_global else tuple(slugs)


def get_default_start(today: datetime) -> datetime:
    """Return the default start of the period: midnight UTC, 90 days ago."""
    start = today.astimezone(UTC) - DEFAULT_PERIOD
    return start.replace(hour=0, minute=0, second=0, microsecond=0)
