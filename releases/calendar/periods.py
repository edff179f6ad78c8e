"""What freezes and change windows have to hold, who may set which, and how they read in the log."""

from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any, Final

from django.utils import timezone

from catalog.errors import InvalidInput
from catalog.models import Environment, Project, User
from catalog.permissions import Permission, PortalPermission, require, require_portal
from catalog.validation import check_fields, complaints_of, refuse
from releases.calendar.recurrence import checked_rule, end_of
from releases.models import ChangeKind, Period, PeriodKind

LET_THROUGH: Final = (ChangeKind.ROLLBACK, ChangeKind.EMERGENCY)
"""Kinds of change that a freeze may let through."""

TOLD: Final = (
    "name", "starts_at", "ends_at", "recurrence", "time_zone", "projects", "tiers", "environments",
    "allows", "under_way",
)  # fmt: skip
"""What an entry of the log says of one; the reason is kept apart, as it may name people."""


def require_scope(project_ids: Iterable[int], by: User) -> None:
    """Let only those go on who may set it there.

    Raises:
        NotPermitted: without ``manage_calendar`` in each project, or ``manage_whole_calendar`` for all.
    """
    wanted = list(project_ids)
    if not wanted:
        require_portal(PortalPermission.MANAGE_WHOLE_CALENDAR, by)
    for project in Project.objects.filter(pk__in=wanted).order_by("pk"):
        require(Permission.MANAGE_CALENDAR, by, project)


def fill_in(period: Period, asked: Mapping[str, Any]) -> None:
    """Put what was asked into the row, and check all of it.

    Args:
        asked: the row's fields, and ``projects`` and ``environments`` for its scope.

    Raises:
        InvalidInput: a field does not fit, or the whole makes no sense.
    """
    for name, value in asked.items():
        if name == "projects":
            period.project_ids = sorted({project.pk for project in value})
        elif name == "environments":
            period.environment_names = sorted(set(value))
        elif name in {"tiers", "allows"}:
            setattr(period, name, sorted(set(value)))
        else:
            setattr(period, name, value.strip() if isinstance(value, str) else value)
    refuse(complaints_of(period, "name", "reason", "time_zone", "tiers", "under_way"))
    _check_allows(period)
    _check_environments(period)
    if any(name in asked for name in Period.TIMES):
        _check_times(period)


def facts_of(period: Period) -> dict[str, Any]:
    """Return what it says, for the log: before and after a change."""
    slugs = Project.objects.filter(pk__in=period.project_ids).order_by("slug")
    return {
        "name": period.name,
        "starts_at": _moment(period.starts_at),
        "ends_at": _moment(period.ends_at),
        "recurrence": period.recurrence,
        "time_zone": period.time_zone,
        "projects": list(slugs.values_list("slug", flat=True)) if period.project_ids else [],
        "tiers": list(period.tiers),
        "environments": list(period.environment_names),
        "allows": list(period.allows),
        "under_way": str(period.under_way),
    }


def times_in_words(period: Period) -> str:
    """Return when it holds, as a part of a sentence."""
    starts = f"{period.starts_at:%Y-%m-%d %H:%M} UTC"
    if period.ends_at is None:
        return f"from {starts} until it is lifted"
    again = f", again by {period.recurrence} in {period.time_zone}" if period.recurrence else ""
    return f"from {starts} until {period.ends_at:%Y-%m-%d %H:%M} UTC{again}"


def scope_in_words(facts: Mapping[str, Any]) -> str:
    """Return for what it holds, such as ``payments: production``."""
    where = ", ".join(facts["projects"]) or "every project"
    what = " · ".join(", ".join(facts[name]) for name in ("tiers", "environments") if facts[name])
    return f"{where}: {what}" if what else where


def _moment(moment: datetime | None) -> str | None:
    return f"{moment:%Y-%m-%dT%H:%M:%SZ}" if moment else None


def _check_allows(period: Period) -> None:
    unknown = sorted(set(period.allows) - set(LET_THROUGH))
    if unknown or (period.allows and period.kind != PeriodKind.FREEZE):
        raise InvalidInput.of("allows", f"A freeze may let through {' and '.join(LET_THROUGH)}.")


def _check_environments(period: Period) -> None:
    """A name that no environment has would hold nothing, and nobody would notice."""
    if not period.environment_names:
        return
    places = Environment.objects.called(period.environment_names)
    if period.project_ids:
        places = places.filter(project__in=period.project_ids)
    missing = sorted(
        set(period.environment_names) - {name for each in places for name in each.names}
    )
    if missing:
        raise InvalidInput.of("environments", f"No environment there is called {missing[0]!r:.80}.")


def _check_times(period: Period) -> None:
    # Of other types than moments; the messages are the fields' own.
    check_fields(period, "starts_at", "ends_at")
    period.starts_at = period.starts_at.replace(microsecond=0)
    starts, ends = period.starts_at, period.ends_at
    if ends is None:
        if period.recurrence or period.kind != PeriodKind.FREEZE:
            raise InvalidInput.of(
                "ends_at", "Say when it ends; only a freeze may last until lifted."
            )
        period.over_at = None
        return
    if ends <= starts:
        raise InvalidInput.of("ends_at", "It ends before it begins.")
    period.over_at = ends
    if period.recurrence:
        period.recurrence = checked_rule(period.recurrence, starts, period.time_zone)
        period.over_at = end_of(period.recurrence, period.time_zone, starts, ends)
    if period.over_at is not None and period.over_at <= timezone.now():
        raise InvalidInput.of("ends_at", "It would be over already.")
