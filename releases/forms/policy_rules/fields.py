"""Fields for the numbers and lists of a policy."""

import re
from collections.abc import Iterable
from decimal import Decimal
from typing import Any, Final

from django import forms

from catalog.models import Team
from common.forms.lists import ListField, build_ambiguity_error
from common.forms.numbers import NumberField, Percent, format_number, has_percent_sign
from common.path_patterns import matches_glob
from releases.policy_names.recent_builds import RecentBuilds
from report_formats.facts.licenses import split_list_entry

_LARGE_PERCENTAGE: Final = 10
_WHOLE_PATH: Final = re.compile(r".*(?:[/*]|\.\w+)")
_OWNER_OR_COMMENT: Final = re.compile(r"[@#].*|[\w.+-]+@[\w.-]+")
_PERCENT_NAME: Final = re.compile("percent|pct", re.IGNORECASE)
_FRACTION_NAME: Final = re.compile(
    r"(?:^|[_./])(?:accuracy|auc|f1|precision|recall|share|selection_rate|positive_rate)(?:_score|_macro|_micro|_weighted)?$"
)


class DecimalTextField(NumberField):
    """A number that the policy stores as text."""

    def __init__(self, **options: Any) -> None:
        defaults: dict[str, Any] = {
            "required": False,
            "decimals": True,
            "percent": Percent.FRACTION,
        }
        super().__init__(**defaults | options)

    def clean(self, value: Any) -> str | None:
        number = super().clean(value)
        return None if number is None else format_number(Decimal(number))


class ToleranceField(DecimalTextField):
    """Shows an allowed regression, which the policy stores as a negative improvement."""

    default_error_messages = {
        "percent": "A percentage is ambiguous here. Enter it as the relative tolerance, or enter a "
        "difference in the metric's unit, such as 0.02."
    }

    def __init__(self, **options: Any) -> None:
        super().__init__(**{"percent": Percent.INVALID, **options})

    def format_initial(self, value: Any) -> str:
        return super().format_initial(_negate(value))

    def clean(self, value: Any) -> str | None:
        return _negate(super().clean(value))


class RelativeToleranceField(ToleranceField):
    """A fraction of the deployed version's value, or a percentage of it."""

    def __init__(self, **options: Any) -> None:
        super().__init__(label="Relative tolerance", percent=Percent.FRACTION, **options)

    def format_initial(self, value: Any) -> str:
        number = -Decimal(value)
        return super().format_initial(value) if abs(number) < 1 else f"{number.scaleb(2):f}%"

    def to_python(self, value: Any) -> Any:
        number = super().to_python(value)
        if number is not None and abs(number) >= 1 and not has_percent_sign(value):
            raise forms.ValidationError(
                f"{number:f} would be {number.scaleb(2):f}%. Add a percent sign, or enter a "
                f"fraction such as {number.scaleb(-2):f}."
            )
        return number


class PercentField(DecimalTextField):
    """A limit from 0 to 100."""

    def __init__(self, **options: Any) -> None:
        super().__init__(percent=Percent.UNIT, min_value=0, max_value=100, **options)

    def to_python(self, value: Any) -> Any:
        """Where the limit is a large percentage, 0.85 was probably meant as 85%."""
        number = super().to_python(value)
        is_large = Decimal(self.initial or 0) >= _LARGE_PERCENTAGE
        if is_large and number and 0 < number < 1 and not has_percent_sign(value):
            raise forms.ValidationError(
                f"This limit is in percent. Enter {number.scaleb(2):f}%, or {number:f}% if you mean that."
            )
        return number


class PathsField(ListField):
    def split_words(self, words: list[str]) -> list[str]:
        """Keep a line of CODEOWNERS whole, so that its check can explain it."""
        if any(_OWNER_OR_COMMENT.fullmatch(word) for word in words[1:]):
            return [" ".join(words)]
        if all(map(_WHOLE_PATH.fullmatch, words)):
            return words
        raise build_ambiguity_error(words)


class ArtifactsField(ListField):
    """Only a model's name in its registry can contain spaces."""

    def __init__(self, builds: RecentBuilds, **options: Any) -> None:
        super().__init__(**options)
        self.builds = builds

    def split_words(self, words: list[str]) -> list[str]:
        names = [name for row in self.builds.artifacts for name in row.names]
        if any(matches_glob(name, " ".join(words)) for name in names):
            return [" ".join(words)]
        if all(any(matches_glob(name, word) for name in names) for word in words):
            return words
        raise build_ambiguity_error(words)


class TeamsField(ListField):
    def split_words(self, words: list[str]) -> list[str]:
        """Keep a team's name whole, so that its check can suggest the slug."""
        name = " ".join(words)
        return [name] if Team.objects.filter(name__iexact=name).exists() else words


class LicensesField(ListField):
    def to_python(self, value: Any) -> Any:
        """The comma in "Apache License, Version 2.0" separates nothing."""
        text = str(self.prepare_value(value) or "")
        return super().to_python(re.sub(r"(?i),(?= version [0-9])", "", text))

    def split_words(self, words: list[str]) -> list[str]:
        return split_list_entry(" ".join(words))


def is_in_percent(metric: str) -> bool:
    """Return whether the name says that the metric's values go up to 100."""
    return bool(_PERCENT_NAME.search(metric))


def is_fraction(metric: str) -> bool:
    """Return whether the name is that of a score that is usually between 0 and 1."""
    return bool(_FRACTION_NAME.search(metric))


def check_scale(
    form: forms.Form, name: str, metric: str, values: Iterable[Decimal | float | None]
) -> None:
    """Reject a limit that does not fit the metric's recent values or, without any, its current limit."""
    if form.cleaned_data.get(name) is None or name not in form.changed_data:
        return
    limit, field = Decimal(str(form.cleaned_data[name])), form[name]
    recent = [abs(float(value)) for value in values if value is not None]
    largest = max(recent, default=abs(float(field.initial or 0)))
    if has_percent_sign(field.data) and (is_in_percent(metric) or largest > 1):
        message = f"{metric} is not between 0 and 1. Enter a number without the percent sign."
        form.add_error(name, message)
    elif name.endswith("_change"):
        if is_fraction(metric) and recent and largest <= 1 <= abs(limit):
            form.add_error(name, f"{metric} is between 0 and 1. Enter a difference such as 0.02.")
    elif is_fraction(metric) and limit < 0:
        form.add_error(name, f"{metric} is never negative. Enter 0 or more.")
    elif is_fraction(metric) and recent and largest <= 1 < limit:
        message = f"{metric} is between 0 and 1. Add a percent sign, or enter a fraction."
        form.add_error(name, message)


def _negate(number: str | int | None) -> str | None:
    return None if number is None else format_number(-Decimal(number))
