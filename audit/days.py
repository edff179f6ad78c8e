"""Date form field and day boundaries in the user's time zone."""

from datetime import UTC, date, datetime, time, timedelta
from typing import Any

from django import forms
from django.utils import timezone


class DayField(forms.DateField):
    """A date field with the browser's date picker. Rejects dates near ``date.min`` and ``date.max``."""

    widget = forms.DateInput(attrs={"type": "date"})

    def clean(self, value: Any) -> date | None:
        day: date | None = super().clean(value)
        if day is not None and not date.min + _TWO_DAYS < day < date.max - _TWO_DAYS:
            raise forms.ValidationError("This date is out of range. Choose another date.")
        return day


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
