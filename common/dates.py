"""The parser for dates and times that users enter in pages, API requests and commands.

It never guesses the order of day and month: a spelling is accepted if it has exactly one reading.
"""

import re
import unicodedata
from contextlib import suppress
from datetime import UTC, date, datetime, time
from typing import Final

from django.utils.dateparse import parse_datetime

MAX_LENGTH: Final = 80
_DATE_EXAMPLE: Final = "2026-03-31"
_TIME_EXAMPLE: Final = "2026-03-31 or 2026-03-31T14:00:00Z"
_DATE_FORMATS: Final = tuple(
    order.format(month=month, year=year)
    for order in ("{year} {month} %d", "%d {month} {year}", "{month} %d {year}")
    for month in ("%m", "%b", "%B")
    for year in ("%Y", "%y")
)
_ISO_DATE: Final = re.compile(r"\d{8}|\d{4}-\d\d-\d\d|\d{4}-?W\d\d(-?\d)?")
_FILLER: Final = re.compile(
    r"^(MON|TUES?|WED(NES)?|THU(RS)?|FRI|SAT(UR)?|SUN)(DAY)?\b|(?<=\d)(ST|ND|RD|TH)\b|(?<=SEP)T\b"
    r"|\b(OF|AT)\b|[-\u2010-\u2013/.,年月日년월일]"
)
_TIME: Final = re.compile(
    r"[T ](?P<hour>\d\d?)(?P<rest>:\d\d(:\d\d([.,]\d{1,9})?)?) ?(?P<half>[AP]M)?"
    r" ?(?P<utc>Z|UTC|GMT)?(?P<offset>[-+ ]\d\d(:?\d\d)?)?$"
)


class InvalidDate(ValueError):
    """The text is not a date, or has several readings. The message includes an example."""


def parse_day(text: str) -> date:
    """Parse a date without a time, or raise ``InvalidDate``."""
    return _parse_day(_normalize(text), _DATE_EXAMPLE)


def parse_day_or_time(text: str) -> date | datetime:
    """Parse a date with an optional time and time zone, or raise ``InvalidDate``."""
    text = _normalize(text)
    match = _TIME.search(text)
    day = _parse_day(text[: match.start()], _TIME_EXAMPLE) if match else None
    if not text.isdigit() and not _ISO_DATE.fullmatch(text):
        with suppress(ValueError):
            if parsed := parse_datetime(f"{day}T{_format_iso_time(match)}" if match else text):
                return parsed
    return _parse_day(text, _TIME_EXAMPLE)


def parse_time(text: str) -> datetime:
    """Like ``parse_day_or_time``, but a date stands for its midnight, without a time zone."""
    parsed = parse_day_or_time(text)
    return parsed if isinstance(parsed, datetime) else datetime.combine(parsed, time())


def parse_utc_time(text: str) -> datetime:
    """Like ``parse_time``, but return UTC, which is also the default time zone."""
    parsed = parse_time(text)
    try:
        return parsed.astimezone(UTC) if parsed.tzinfo else parsed.replace(tzinfo=UTC)
    except OverflowError:
        raise InvalidDate("The timestamp is out of range.") from None


def format_day(day: date) -> str:
    """Format a date so that it has one reading, such as ``1 Apr 2026``."""
    return f"{day.day} {day:%b %Y}"


def _normalize(text: str) -> str:
    """Remove the invisible marks, full-width forms and special spaces of copied text."""
    if len(text) > MAX_LENGTH:
        raise InvalidDate(f"This is too long. Enter a valid date, such as {_DATE_EXAMPLE}.")
    visible = "".join(char for char in text if unicodedata.category(char) != "Cf")
    return " ".join(unicodedata.normalize("NFKC", visible).upper().split())


def _parse_day(text: str, example: str) -> date:
    if _ISO_DATE.fullmatch(text):
        with suppress(ValueError):
            return date.fromisoformat(text)
    parts, readings = _FILLER.sub(" ", text).strip(), set()
    for date_format in _DATE_FORMATS:
        with suppress(ValueError):
            readings.add(datetime.strptime(parts, date_format).date())  # noqa: DTZ007 -- no time
    if not readings:
        raise InvalidDate(f"Enter a valid date, such as {example}.")
    if len(readings) > 1:
        choices = " or ".join(f"{day} for {format_day(day)}" for day in sorted(readings))
        raise InvalidDate(f"The date {text} is ambiguous. Enter {choices}.")
    return readings.pop()


def _format_iso_time(match: re.Match[str]) -> str:
    hour = int(match["hour"])
    if match["half"]:
        hour = datetime.strptime(f"{hour} {match['half']}", "%I %p").hour  # noqa: DTZ007 -- no date
    # An unescaped plus sign in a query string arrives as a space.
    zone = (match["offset"] or "").replace(" ", "+") or ("Z" if match["utc"] else "")
    return f"{hour:02}{match['rest']}{zone}"
