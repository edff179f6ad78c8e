"""Fields for the numbers and lists of a policy."""

import re
from collections.abc import Iterable
from decimal import Decimal
from typing import Any, Final

from django import forms

from common.forms.lists import ListField
from common.forms.numbers import NumberField, Percent, format_number, has_percent_sign
from common.path_patterns import matches_glob
from common.path_syntax import looks_like_path
from releases.policy_names.recent_builds import RecentBuilds
from report_formats.facts.licenses import split_list_entry

_PERCENT_NAME: Final = re.compile("percent|pct", re.IGNORECASE)
_FRACTION_NAME: Final = re.compile(
    r"(?:^|[_./])(?:accuracy|auc|f1|precision|recall|share)(?:_score|_macro|_micro|_weighted)?$"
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


class PathsField(ListField):
    def split_words(self, words: list[str], *, is_only_group: bool) -> list[str]:
        """Keep a line of CODEOWNERS whole, so that its check can explain it."""
        if any("@" in word[:1] or word.startswith("#") for word in words[1:]):
            return [" ".join(words)]
        if all(map(looks_like_path, words)):
            return words
        return self.join_words(words, is_only_group=is_only_group)


class ArtifactsField(ListField):
    """Only a model's name in its registry can contain spaces."""

    def __init__(self, builds: RecentBuilds, **options: Any) -> None:
        super().__init__(**options)
        self.builds = builds

    def split_words(self, words: list[str], *, is_only_group: bool) -> list[str]:
        names = [name for row in self.builds.artifacts for name in row.names]
        if any(matches_glob(name, " ".join(words)) for name in names):
            return [" ".join(words)]
        if all(any(matches_glob(name, word) for name in names) for word in words):
            return words
        return self.join_words(words, is_only_group=is_only_group)


class LicensesField(ListField):
    def split_words(self, words: list[str], *, is_only_group: bool) -> list[str]:
        return split_list_entry(" ".join(words))


def is_in_percent(metric: str) -> bool:
    """Return whether the name says that the metric's values go up to 100."""
    return bool(_PERCENT_NAME.search(metric))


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
    elif _FRACTION_NAME.search(metric) and limit < 0:
        form.add_error(name, f"{metric} is never negative. Enter 0 or more.")
    elif _FRACTION_NAME.search(metric) and recent and largest <= 1 < limit:
        message = f"{metric} is between 0 and 1. Add a percent sign, or enter a fraction."
        form.add_error(name, message)


def _negate(number: str | int | None) -> str | None:
    return None if number is None else format_number(-Decimal(number))
