"""Describe an RFC 5545 rule in English, such as ``every Friday`` or ``every month on the last day``."""

from collections.abc import Callable, Mapping
from datetime import datetime
from typing import Final

from releases.recurrence.rules import parse_rule_parts

_DAY_NAMES: Final = {
    "MO": "Monday",
    "TU": "Tuesday",
    "WE": "Wednesday",
    "TH": "Thursday",
    "FR": "Friday",
    "SA": "Saturday",
    "SU": "Sunday",
}
_WORKDAYS: Final = ("MO,TU,WE,TH,FR", "Monday to Friday")
_POSITION_NAMES: Final = {
    "1": "first",
    "2": "second",
    "3": "third",
    "4": "fourth",
    "5": "fifth",
    "-1": "last",
}
type RuleParts = dict[str, str]


def describe_recurrence(rule: str, first: datetime) -> str:
    """Describe a recurrence rule, or return it unchanged if it is too complex.

    Args:
        first: The first start in local time, which supplies the day if the rule omits it.
    """
    parts = parse_rule_parts(rule)
    frequency, interval = parts.pop("FREQ"), int(parts.pop("INTERVAL", "1"))
    last, count = parts.pop("UNTIL", ""), parts.pop("COUNT", "")
    parts.pop("WKST", None)
    unit, describe_days = _FREQUENCIES[frequency]
    days = describe_days(parts, first)
    if days is None or parts:
        return rule
    repetition = f"every {unit}" if interval == 1 else f"every {interval} {unit}s"
    if frequency == "WEEKLY" and interval == 1:
        repetition, days = days if days == _WORKDAYS[1] else f"every {days}", ""
    description = f"{repetition} on {days}" if days else repetition
    if count:
        description += f", {count} times"
    if last:
        until = datetime.fromisoformat(last).astimezone(first.tzinfo)
        description += f", until {until.day} {until:%b %Y}"
    return description


def _describe_daily(parts: RuleParts, _first: datetime) -> str | None:
    return None if "BYDAY" in parts else ""


def _describe_weekly(parts: RuleParts, first: datetime) -> str | None:
    by_day = parts.pop("BYDAY", "")
    if by_day == _WORKDAYS[0]:
        return _WORKDAYS[1]
    days = [_DAY_NAMES.get(day, "") for day in by_day.split(",")] if by_day else [f"{first:%A}"]
    return " and ".join(filter(None, (", ".join(days[:-1]), days[-1]))) if all(days) else None


def _describe_monthly(parts: RuleParts, first: datetime) -> str | None:
    by_day = parts.pop("BYDAY", "")
    if by_day:
        # The last Friday is written as BYDAY=-1FR, or as BYDAY=FR with BYSETPOS=-1.
        position = parts.pop("BYSETPOS", "") if by_day in _DAY_NAMES else by_day[:-2]
        day = _DAY_NAMES.get(by_day[-2:])
        return (
            f"the {_POSITION_NAMES[position]} {day}"
            if position in _POSITION_NAMES and day
            else None
        )
    month_day = parts.pop("BYMONTHDAY", str(first.day))
    if month_day.isdecimal():
        return f"the {_format_ordinal(int(month_day))}"
    return "the last day" if month_day == "-1" else None


def _describe_yearly(parts: RuleParts, first: datetime) -> str | None:
    month, day = parts.pop("BYMONTH", ""), parts.pop("BYMONTHDAY", "")
    is_that_day = (month, day) in {
        ("", ""),
        (str(first.month), ""),
        (str(first.month), str(first.day)),
    }
    return f"{first.day} {first:%B}" if is_that_day else None


_FREQUENCIES: Final[Mapping[str, tuple[str, Callable[[RuleParts, datetime], str | None]]]] = {
    "DAILY": ("day", _describe_daily),
    "WEEKLY": ("week", _describe_weekly),
    "MONTHLY": ("month", _describe_monthly),
    "YEARLY": ("year", _describe_yearly),
}
"""The unit of each frequency, and a function that consumes and describes the day parts or returns None."""


def _format_ordinal(number: int) -> str:
    suffix = {1: "st", 2: "nd", 3: "rd"}.get(number % 10, "th")
    return f"{number}{'th' if 11 <= number % 100 <= 13 else suffix}"  # noqa: PLR2004 -- 11th to 13th
