"""The number field stores the number that was typed, or rejects the text."""

from decimal import Decimal

import pytest
from django import forms
from hypothesis import given, settings
from hypothesis import strategies as st

from common.forms.numbers import NumberField, Percent


@pytest.mark.parametrize(
    ("typed", "number"),
    [
        ("0,02", "0.02"), ("0.02", "0.02"), (",5", "0.5"), (" 0,125 ", "0.125"), ("1.1250", "1.125"),
        ("85%", "0.85"), ("2,5 %", "0.025"), ("2\u00a0%", "0.02"), ("\u22120,3", "-0.3"), ("+1", "1"),
        ("1e-3", "0.001"), ("1.234,5", "1234.5"), ("1,234.5", "1234.5"), ("1,000,000", "1000000"),
        ("1\u202f000", "1000"), ("1'000", "1000"), ("\uff10\uff0e\uff18", "0.8"), ("\u200b7", "7"),
    ],
)  # fmt: skip
def test_number_is_read_as_meant(typed, number):
    assert NumberField(decimals=True, percent=Percent.FRACTION).clean(typed) == Decimal(number)


@pytest.mark.parametrize(
    "typed",
    [
        "0.85-", "0..8", "0,8,5", "1,23.4", "10 50", "NaN", "inf", "-", "%", "%5", "5%%", "1_000", "0x10",
        "10\u00b2", "1/2", "2h", ">0.8", "1e99", "0." + "1" * 16, "9" * 100_000, "\0",
    ],
    ids=lambda typed: repr(typed[:12]),
)  # fmt: skip
def test_unreadable_number_is_rejected(typed):
    with pytest.raises(forms.ValidationError):
        NumberField(decimals=True, percent=Percent.FRACTION, required=False).clean(typed)


@pytest.mark.parametrize("decimals", [True, False])
@pytest.mark.parametrize(
    ("typed", "advice"),
    [("1,500", "1500 or 1.5"), ("1.000", "1000 or 1"), ("12.345", "12345 or 12.3450")],
)
def test_ambiguous_separator_is_rejected(typed, advice, decimals):
    with pytest.raises(forms.ValidationError, match=f"is ambiguous. Enter {advice}"):
        NumberField(decimals=decimals).clean(typed)


@pytest.mark.parametrize(
    ("typed", "message"),
    [
        ("1,5", "whole number"),
        ("5%", "not a percentage"),
        ("-1", "0 or more"),
        ("11", "10 or less"),
    ],
)
def test_whole_number_has_no_fraction_and_stays_in_range(typed, message):
    with pytest.raises(forms.ValidationError, match=message):
        NumberField(min_value=0, max_value=10).clean(typed)


def test_percent_sign_can_be_the_unit():
    assert NumberField(percent=Percent.UNIT).clean("80 %") == 80


@settings(derandomize=True, max_examples=200)
@given(
    st.decimals(min_value=-2000, max_value=2000, places=3) | st.sampled_from([1e-7, 1.0, 1500.0])
)
def test_stored_number_is_shown_as_text_that_reads_the_same(number):
    class Form(forms.Form):
        value = NumberField(decimals=True)

    shown = Form(initial={"value": number})["value"].value()
    form = Form({"value": shown}, initial={"value": number})
    assert form.is_valid() and not form.has_changed()
    assert form.cleaned_data["value"] == Decimal(str(number))
