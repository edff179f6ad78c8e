"""Form fields for dates and periods, and day boundaries in the user's time zone."""

from collections.abc import Mapping
from contextlib import suppress
from datetime import UTC, date, datetime, time, timedelta
from typing import Any

from django import forms
from django.utils import timezone

from common.dates import InvalidDate, parse_day, parse_day_or_time
from common.filter_form import FilterForm
from common.periods import Period


class DayField(forms.DateField):
    """A date field with the browser's date picker. Rejects dates near ``date.min`` and ``date.max``."""

    widget = forms.DateInput(attrs={"type": "date"})

    def parse(self, text: str) -> date:
        return parse_day(text)

    def to_python(self, value: Any) -> date | None:
        if value in self.empty_values:
            return None
        try:
            parsed = self.parse(str(value))
        except InvalidDate as error:
            raise forms.ValidationError(str(error), code="invalid") from None
        day = parsed.date() if isinstance(parsed, datetime) else parsed
        if not date.min + _TWO_DAYS < day < date.max - _TWO_DAYS:
            raise forms.ValidationError("This date is out of range. Choose another date.")
        return parsed

    def prepare_value(self, value: Any) -> Any:
        """Return the ISO spelling, because the date picker drops any other."""
        with suppress(InvalidDate):
            return parse_day(str(value)).isoformat() if value else value
        return value


class PeriodBoundField(DayField):
    """The inclusive start or the exclusive end of a period, as a UTC timestamp.

    A date stands for the whole day in the current time zone.
    """

    def __init__(self, *, label: str, subject: str, is_end: bool = False) -> None:
        boundary = (
            "before this timestamp, or on or before this date"
            if is_end
            else "at or after this timestamp or date"
        )
        help_text = f"{subject} {boundary}, such as `2026-03-31` or `2026-03-31T14:00:00Z`."
        super().__init__(label=label, required=False, help_text=help_text)
        self.is_end = is_end

    def parse(self, text: str) -> date:
        return parse_day_or_time(text)

    def clean(self, value: Any) -> datetime | None:
        parsed = super().clean(value)
        if isinstance(parsed, datetime):
            return (parsed if parsed.tzinfo else timezone.make_aware(parsed)).astimezone(UTC)
        return (end_of_day if self.is_end else start_of_day)(parsed) if parsed else None


class PeriodFilterForm(FilterForm):
    """A filter whose subclass declares ``since`` and ``until`` as ``PeriodBoundField``."""

    @classmethod
    def parse_period(cls, params: Mapping[str, Any]) -> Period:
        """Return the period of valid parameters, without the cost of building a form."""
        return Period(*(cls.base_fields[name].clean(params.get(name)) for name in Period._fields))

    @property
    def period(self) -> Period | None:
        """The period for the filter bar, or None if a filter is invalid."""
        return self.parse_period(self.data) if self.is_valid() else None

    def clean(self) -> None:
        since, until = self.cleaned_data.get("since"), self.cleaned_data.get("until")
        # Equal timestamps are an empty period, but an end date is one day before its cleaned value.
        if (
            since
            and until
            and (since > until or (since == until and ":" not in str(self.data["until"])))
        ):
            self.add_error("until", "The end date must not be before the start date.")


_TWO_DAYS = timedelta(days=2)
"""Larger than any UTC offset, so both ends of an accepted day can be converted to UTC."""


def start_of_day(day: date) -> datetime:
    """Return the start of the day in the current time zone, as UTC.

    If a clock change skips midnight, returns the time of that change.
    """
    midnight = datetime.combine(day, time(), timezone.get_current_timezone())
    return midnight.astimezone(UTC)


def end_of_day(day: date) -> datetime:
    """Return the start of the next day in the current time zone, as UTC."""
    return start_of_day(day + timedelta(days=1))
