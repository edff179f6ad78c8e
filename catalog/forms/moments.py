"""A date and time field that uses the displayed time zone and handles daylight saving transitions."""

from datetime import UTC, datetime
from typing import Any, Final, NamedTuple
from zoneinfo import ZoneInfo

from django import forms
from django.utils import timezone
from django.utils.html import format_html
from django.utils.safestring import SafeString

from catalog.zones import find_zone, get_zone_abbreviation
from common.dates import InvalidDate, parse_time

ZONE_FIELD_NAME: Final = "{}_zone"
"""Name pattern of the hidden field with the time zone in which the input was rendered."""

FOLD_FIELD_NAME: Final = "{}_which"
"""Name pattern of the field that disambiguates a repeated local time. Rendered only when needed."""

FIRST, SECOND = "0", "1"
"""The values of ``datetime.fold``."""


class LocalTimeValue(NamedTuple):
    """The submitted values of one date and time input."""

    text: str
    zone: str = ""
    """Empty if the value came from a URL or a script, in which case it is UTC."""
    fold: str = ""

    @property
    def at(self) -> datetime | None:
        """The parsed date and time, or None if the text is invalid."""
        try:
            return parse_time(self.text)
        except InvalidDate:
            return None

    @property
    def ambiguous_times(self) -> tuple[datetime, datetime] | None:
        """Both instants of an ambiguous local time, or None if the time is not ambiguous."""
        at, zone = self.at, find_zone(self.zone)
        if at is None or zone is None or at.tzinfo is not None:
            return None
        first, second = (at.replace(tzinfo=zone, fold=fold) for fold in (0, 1))
        return (
            (first, second)
            if first.utcoffset() != second.utcoffset() and _exists_locally(first)
            else None
        )


class LocalDateTimeInput(forms.DateTimeInput):
    """A ``datetime-local`` input, labeled with its time zone."""

    input_type = "datetime-local"

    def value_from_datadict(self, data: Any, files: Any, name: str) -> LocalTimeValue:
        """Return the entered text, its time zone and the selected occurrence."""
        keys = (name, ZONE_FIELD_NAME.format(name), FOLD_FIELD_NAME.format(name))
        return LocalTimeValue(*(str(data.get(key) or "") for key in keys))

    def render(self, name: str, value: Any, attrs: Any = None, renderer: Any = None) -> SafeString:
        """Render the input and, for an ambiguous time, a select for the occurrence."""
        display = _to_display_value(value)
        return format_html(
            '<span class="gh-moment">{}<span class="gh-quiet">{}</span></span>{}{}',
            super().render(name, display.text, attrs, renderer),
            _format_zone_name(display.zone),
            forms.HiddenInput().render(ZONE_FIELD_NAME.format(name), display.zone),
            _render_fold_select(name, display),
        )


class MomentField(forms.Field):
    """A date and time field that returns UTC."""

    widget = LocalDateTimeInput

    def clean(self, value: Any) -> datetime | None:
        """Return the entered time in UTC, or None if the field is empty.

        Raises:
            ValidationError: the time is invalid, is skipped by daylight saving, or is ambiguous.
        """
        submitted: LocalTimeValue = value
        if not submitted.text.strip():
            super().clean("")
            return None
        try:
            at = parse_time(submitted.text)
            return (at if at.tzinfo else _localize(at, submitted)).astimezone(UTC)
        except InvalidDate as error:
            raise forms.ValidationError(str(error)) from None
        except OverflowError:
            raise forms.ValidationError("This date is out of range. Choose another date.") from None


def _localize(at: datetime, submitted: LocalTimeValue) -> datetime:
    """Attach the submitted time zone to a naive datetime."""
    zone = find_zone(submitted.zone) if submitted.zone else ZoneInfo("UTC")
    if zone is None:
        raise forms.ValidationError("Unknown time zone. Reload the page.")
    local = at.replace(tzinfo=zone, fold=submitted.fold == SECOND)
    description = f"{at:%H:%M} on {at.day} {at:%b %Y} in {_format_zone_name(submitted.zone)}"
    if not _exists_locally(local):
        raise forms.ValidationError(
            f"{description} does not exist because the clocks go forward. Choose another time."
        )
    if submitted.ambiguous_times and submitted.fold not in {FIRST, SECOND}:
        raise forms.ValidationError(
            f"{description} occurs twice because the clocks go back. Select the one you mean."
        )
    return local


def _exists_locally(local: datetime) -> bool:
    """Return whether the local time exists. Clocks skip an hour when daylight saving starts.

    Raises:
        OverflowError: the date is at the limit of ``datetime``'s range.
    """
    round_trip = local.astimezone(UTC).astimezone(local.tzinfo)
    return round_trip.replace(tzinfo=None) == local.replace(tzinfo=None)


def _to_display_value(value: Any) -> LocalTimeValue:
    """Return the value to display: submitted text unchanged, or a datetime in the user's time zone."""
    zone = timezone.get_current_timezone()
    if isinstance(value, LocalTimeValue):
        at = value.at
        if value.zone or at is None:
            return value._replace(zone=value.zone or str(zone))
        value = at if at.tzinfo else at.replace(tzinfo=UTC)
    if not isinstance(value, datetime):
        return LocalTimeValue("", str(zone))
    try:
        local = value.astimezone(zone)
    except OverflowError:
        return LocalTimeValue(value.isoformat(), str(zone))
    return LocalTimeValue(f"{local:%Y-%m-%dT%H:%M}", str(zone), str(local.fold))


def _render_fold_select(name: str, display: LocalTimeValue) -> SafeString | str:
    if display.ambiguous_times is None:
        return ""
    first, second = display.ambiguous_times
    label = f"Which {first:%H:%M}?"
    choices = [
        ("", label),
        (FIRST, f"First: {first:%H:%M} {get_zone_abbreviation(first)}"),
        (SECOND, f"Second: {second:%H:%M} {get_zone_abbreviation(second)}"),
    ]
    select = forms.Select({"class": "form-select", "aria-label": label}, choices)
    return select.render(FOLD_FIELD_NAME.format(name), display.fold)


def _format_zone_name(zone: str) -> str:
    return zone.replace("_", " ")
