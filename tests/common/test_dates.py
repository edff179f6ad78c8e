"""Dates in the usual spellings, and the fields that read them."""

from datetime import date, datetime

import pytest
from django import forms
from django.utils import timezone
from hypothesis import given
from hypothesis import strategies as st
from rest_framework import serializers

from audit.days import DayField, PeriodBoundField
from catalog.api.strict import StrictDateField, StrictDateTimeField
from catalog.forms.moments import LocalTimeValue, MomentField
from common.dates import InvalidDate, parse_day, parse_day_or_time, parse_utc_time
from common.periods import Period


@pytest.mark.parametrize(
    "text",
    [
        "2026-12-31", "20261231", "2026/12/31", "2026.12.31", "31.12.2026", "31. 12. 2026",
        "31/12/2026", "12/31/2026", "12/31/26", "31-12-2026", "31-Dec-2026", "dec 31, 2026",
        "31st of December 2026", "Thursday, December 31, 2026", "2026年12月31日", "2026. 12. 31.",
        " \u200e2026\u201312\u201331\u00a0",
    ],
)  # fmt: skip
def test_unambiguous_date_is_accepted(text):
    assert parse_day(text) == parse_day_or_time(text) == date(2026, 12, 31)


@given(st.dates(date(1000, 1, 1)), st.sampled_from(["%d/%m/%Y", "%m/%d/%Y", "%d.%m.%Y"]))
def test_day_and_month_are_never_swapped(day, spelling):
    if day.day > 12 or day.day == day.month:
        assert parse_day(day.strftime(spelling)) == day
    else:
        with pytest.raises(InvalidDate, match=f"ambiguous.*{day}"):
            parse_day(day.strftime(spelling))


@pytest.mark.parametrize(
    "text",
    [
        "2026-12-31T14:00:00Z", "2026-12-31t15:00:00.000+01:00", "2026-12-31T15:00:00 01:00",
        "20261231T140000Z", "31.12.2026 14:00", "12/31/2026 2:00\u202fPM", "31 Dec 2026, 14:00 UTC",
        "Thu, 31 Dec 2026 09:00:00 -0500", "Dec 31, 2026 at 18:00 UTC+04",
    ],
)  # fmt: skip
def test_unambiguous_time_is_accepted(text):
    assert parse_utc_time(text).isoformat() == "2026-12-31T14:00:00+00:00"


@pytest.mark.parametrize(
    "text",
    [
        "", "June", "June 2026", "2026-12", "31.12", "31.02.2026", "2026-31-12", "1701011212", "14:00",
        "2026-12-31 25:00", "2026-12-31 14:00 PM", "2026-12-31 14:00 IST", "1" * 100, "\0",
    ],
)  # fmt: skip
def test_invalid_date_is_rejected_with_an_example(text):
    with pytest.raises(InvalidDate, match="such as 2026-03-31"):
        parse_day_or_time(text)


@pytest.mark.parametrize(
    "clean",
    [
        DayField().clean,
        PeriodBoundField(label="From", subject="Deployed").clean,
        lambda text: MomentField().clean(LocalTimeValue(f"{text} 10:00")),
        StrictDateField().run_validation,
        StrictDateTimeField().run_validation,
    ],
    ids=["day", "period", "time", "API day", "API time"],
)
def test_fields_share_the_parser(clean):
    assert str(clean("31.12.2026")).startswith("2026-12-31")
    with pytest.raises(
        (forms.ValidationError, serializers.ValidationError),
        match="Enter 2026-01-04 for 4 Jan 2026 or 2026-04-01 for 1 Apr 2026",
    ):
        clean("01/04/2026")


def test_period_is_described_in_the_current_time_zone():
    period = Period(*map(datetime.fromisoformat, ("2026-03-31T22:00Z", "2026-06-30T22:00Z")))
    assert period.description.endswith("31 Mar 2026, 22:00:00 until 30 Jun 2026, 22:00:00 (UTC)")
    with timezone.override("Europe/Berlin"):
        assert period.description == "Period: from 1 Apr 2026 through 30 Jun 2026 (Europe/Berlin)"
