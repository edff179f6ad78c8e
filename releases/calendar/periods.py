"""Validation, permissions and audit facts for freezes and change windows."""

from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any, Final

from django.utils import timezone

from catalog.db.validation import check_fields, collect_field_errors, raise_if_errors
from catalog.errors import InvalidInput
from catalog.models import Environment, Project, User
from catalog.permissions import (
    GlobalPermission,
    Permission,
    require_global_permission,
    require_permission,
)
from releases.models import ChangeKind, Period, PeriodKind
from releases.recurrence.rules import get_series_end, normalize_rule

EXEMPTABLE_KINDS: Final = (ChangeKind.ROLLBACK, ChangeKind.EMERGENCY)
"""The change kinds that a freeze can exempt."""


def require_calendar_permission(project_ids: Iterable[int], by: User) -> None:
    """Check that the user can manage the calendar of these projects, or of all if none are given.

    Raises:
        NotPermitted: The user lacks ``manage_calendar`` in a project, or ``manage_whole_calendar``.
    """
    ids = list(project_ids)
    if not ids:
        require_global_permission(GlobalPermission.MANAGE_GLOBAL_CALENDAR, by)
    for project in Project.objects.filter(pk__in=ids).order_by("pk"):
        require_permission(Permission.MANAGE_CALENDAR, by, project)


def apply_period_values(period: Period, values: Mapping[str, Any]) -> None:
    """Assign the values to the period and validate it.

    Args:
        values: Model fields, plus ``projects`` and ``environments`` for the scope.

    Raises:
        InvalidInput: A value or a combination of values is invalid.
    """
    for name, value in values.items():
        if name == "projects":
            period.project_ids = sorted({project.pk for project in value})
        elif name == "environments":
            period.environment_names = sorted(set(value))
        elif name in {"tiers", "allows"}:
            setattr(period, name, sorted(set(value)))
        else:
            setattr(period, name, value.strip() if isinstance(value, str) else value)
    raise_if_errors(
        collect_field_errors(period, "name", "reason", "time_zone", "tiers", "under_way")
    )
    _check_allows(period)
    _check_environments(period)
    if any(name in values for name in Period.TIMES):
        _check_times(period)


def get_period_facts(period: Period) -> dict[str, Any]:
    """Return the period's fields for the audit log."""
    slugs = Project.objects.filter(pk__in=period.project_ids).order_by("slug")
    return {
        "name": period.name,
        "starts_at": _format_timestamp(period.starts_at),
        "ends_at": _format_timestamp(period.ends_at),
        "recurrence": period.recurrence,
        "time_zone": period.time_zone,
        "projects": list(slugs.values_list("slug", flat=True)) if period.project_ids else [],
        "tiers": list(period.tiers),
        "environments": list(period.environment_names),
        "allows": list(period.allows),
        "under_way": str(period.under_way),
    }


def describe_schedule(period: Period) -> str:
    """Describe the period's schedule as a sentence fragment."""
    starts = f"{period.starts_at:%Y-%m-%d %H:%M} UTC"
    if period.ends_at is None:
        return f"from {starts} until it is removed"
    repetition = (
        f", repeating by the rule {period.recurrence} in {period.time_zone}"
        if period.recurrence
        else ""
    )
    return f"from {starts} until {period.ends_at:%Y-%m-%d %H:%M} UTC{repetition}"


def describe_period_scope(facts: Mapping[str, Any]) -> str:
    """Describe the scope, such as ``payments: production``."""
    projects = ", ".join(facts["projects"]) or "all projects"
    environments = " · ".join(
        ", ".join(facts[name]) for name in ("tiers", "environments") if facts[name]
    )
    return f"{projects}: {environments}" if environments else projects


def _format_timestamp(timestamp: datetime | None) -> str | None:
    return f"{timestamp:%Y-%m-%dT%H:%M:%SZ}" if timestamp else None


def _check_allows(period: Period) -> None:
    unknown = sorted(set(period.allows) - set(EXEMPTABLE_KINDS))
    if unknown or (period.allows and period.kind != PeriodKind.FREEZE):
        raise InvalidInput.for_field(
            "allows",
            f"Only freezes can have exemptions, and only for {' and '.join(EXEMPTABLE_KINDS)} changes.",
        )


def _check_environments(period: Period) -> None:
    """Reject unknown environment names, which would silently restrict nothing."""
    if not period.environment_names:
        return
    environments = Environment.objects.with_names(period.environment_names)
    if period.project_ids:
        environments = environments.filter(project__in=period.project_ids)
    missing = sorted(
        set(period.environment_names)
        - {name for environment in environments for name in environment.names}
    )
    if missing:
        raise InvalidInput.for_field(
            "environments", f"The selected projects have no environment named {missing[0]!r:.80}."
        )


def _check_times(period: Period) -> None:
    # Reject values that are not timestamps, using the model fields' own messages.
    check_fields(period, "starts_at", "ends_at")
    period.starts_at = period.starts_at.replace(microsecond=0)
    starts, ends = period.starts_at, period.ends_at
    if ends is None:
        if period.recurrence or period.kind != PeriodKind.FREEZE:
            raise InvalidInput.for_field(
                "ends_at", "Enter an end time. Only a one-time freeze can be open-ended."
            )
        period.over_at = None
        return
    if ends <= starts:
        raise InvalidInput.for_field("ends_at", "The end must be after the start.")
    period.over_at = ends
    if period.recurrence:
        period.recurrence = normalize_rule(period.recurrence, starts, period.time_zone)
        period.over_at = get_series_end(period.recurrence, period.time_zone, starts, ends)
    if period.over_at is not None and period.over_at <= timezone.now():
        raise InvalidInput.for_field("ends_at", "The end is in the past. Enter a future time.")
