"""The field for every number that a person types.

It is a text input. A browser's number input drops the characters that it does not expect, so the
server would get 2 for ``0,02``, and an empty value for a typo.
"""

import re
import unicodedata
from decimal import Decimal
from enum import Enum, auto
from typing import Any, Final

from django import forms

MAX_DIGITS: Final = 15
"""On each side of the decimal point."""

_MAX_LENGTH: Final = 60
_SYMBOLS: Final = str.maketrans(
    "\u2212\u2013\uff0d\uff0b\uff0c\uff0e\uff05\u066a\u066b\u2019", "---+,.%%.'"
)
_PARTS: Final = re.compile(r"([-+]?) ?([0-9.,' ]*[0-9][.,]?)([eE][-+]?[0-9]{1,2})?")
_PLAIN: Final = re.compile(r"[0-9]*[.,]?[0-9]*")
_GROUPED: Final = re.compile(
    r"([1-9][0-9]{0,2}([.,' ])[0-9]{3}(?:\2[0-9]{3})*)(?:(?!\2)[.,]([0-9]+))?"
)
_AMBIGUOUS: Final = re.compile(r"[1-9][0-9]{0,2}[.,][0-9]{3}")


class Percent(Enum):
    """What ``85%`` means in a field."""

    INVALID = auto()
    FRACTION = auto()
    """0.85"""
    UNIT = auto()
    """85"""


class NumberField(forms.IntegerField):
    """Accepts a decimal point or comma. Returns an ``int``, or with ``decimals`` a ``Decimal``."""

    widget = forms.TextInput
    default_error_messages = {
        "min_value": "Enter %(limit_value)s or more.",
        "max_value": "Enter %(limit_value)s or less.",
        "percent": "This is not a percentage. Enter a number without the percent sign.",
    }

    def __init__(
        self, *, decimals: bool = False, percent: Percent = Percent.INVALID, **options: Any
    ) -> None:
        self.decimals, self.percent = decimals, percent
        super().__init__(**options)

    def widget_attrs(self, widget: forms.Widget) -> dict[str, Any]:
        return {"inputmode": "decimal" if self.decimals else "numeric", "autocomplete": "off"}

    def get_bound_field(self, form: forms.BaseForm, field_name: str) -> forms.BoundField:
        field = super().get_bound_field(form, field_name)
        if field.initial not in self.empty_values:
            vars(field)["initial"] = self.format_initial(field.initial)
        return field

    def format_initial(self, value: Any) -> str:
        """Return a stored value as text that this field reads as the same number."""
        try:
            text = format_number(Decimal(str(value)))
        except ArithmeticError:
            return str(value)
        return _disambiguate(text) if _AMBIGUOUS.fullmatch(text.lstrip("-")) else text

    def has_changed(self, initial: Any, data: Any) -> bool:
        if str(initial) == str(data):
            return False
        try:
            return super().has_changed(self.to_python(initial), data)
        except forms.ValidationError:
            return True

    def to_python(self, value: Any) -> Any:
        text = _normalize("" if value is None else str(value))
        if not text:
            return None
        if has_percent_sign(text) and self.percent is Percent.INVALID:
            raise forms.ValidationError(self.error_messages["percent"], code="percent")
        number = _parse_number(text.removesuffix("%").rstrip())
        if has_percent_sign(text) and self.percent is Percent.FRACTION:
            number = number.scaleb(-2)
        if not self.decimals and number != number.to_integral_value():
            raise forms.ValidationError(f"Enter a whole number instead of {text}.", code="invalid")
        if abs(number) >= 10**MAX_DIGITS or int(number.as_tuple().exponent) < -MAX_DIGITS:
            message = f"Enter at most {MAX_DIGITS} digits on each side of the decimal point."
            raise forms.ValidationError(message, code="invalid")
        return number if self.decimals else int(number)


def format_number(number: Decimal) -> str:
    """Return the number without an exponent, and zero without a sign."""
    return f"{number or number.copy_abs():f}"


def has_percent_sign(text: object) -> bool:
    return _normalize(str(text)).endswith("%")


def _disambiguate(decimal: str) -> str:
    """Return a number with three decimals as one with fewer or more, which cannot be thousands."""
    return decimal.rstrip("0").rstrip(".") if decimal.endswith("0") else f"{decimal}0"


def _normalize(text: str) -> str:
    """Return the text with ASCII digits and symbols, and without invisible characters."""
    visible = (char for char in text.translate(_SYMBOLS) if unicodedata.category(char) != "Cf")
    return " ".join("".join(str(unicodedata.decimal(char, char)) for char in visible).split())


def _parse_number(text: str) -> Decimal:
    unreadable = forms.ValidationError(f"“{text[:_MAX_LENGTH]}” is not a number.", code="invalid")
    parts = _PARTS.fullmatch(text) if len(text) <= _MAX_LENGTH else None
    if parts is None:
        raise unreadable
    sign, digits, exponent = parts.groups("")
    if _AMBIGUOUS.fullmatch(digits):
        whole, fraction = re.split("[.,]", digits)
        decimal = _disambiguate(f"{whole}.{fraction}")
        message = f"{text} is ambiguous. Enter {sign}{whole}{fraction} or {sign}{decimal}."
        raise forms.ValidationError(message, code="ambiguous")
    if _PLAIN.fullmatch(digits):
        return Decimal(sign + digits.replace(",", ".") + exponent)
    grouped = _GROUPED.fullmatch(digits)
    if grouped is None:
        raise unreadable
    whole, separator, fraction = grouped.groups("")
    return Decimal(f"{sign}{whole.replace(separator, '')}.{fraction}{exponent}")
