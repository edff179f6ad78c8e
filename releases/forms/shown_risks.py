"""The hidden field in which a form returns the serious risks that its page showed."""

import re
from collections.abc import Iterable
from typing import Any, Final

from django import forms

from releases.reasons.findings import FINDING_ID_PATTERN

_NONE: Final = "none"
"""An empty value would look like a form that names no risks."""


def format_shown_findings(ids: Iterable[str]) -> str:
    return ",".join(ids) or _NONE


class ShownRisksField(forms.Field):
    """Cleans to the IDs of findings, or to None if the page did not have the field."""

    widget = forms.HiddenInput

    def __init__(self) -> None:
        super().__init__(required=False)

    def to_python(self, value: Any) -> list[str] | None:
        if not value:
            return None
        ids = [] if value == _NONE else str(value).split(",")
        if not all(re.fullmatch(FINDING_ID_PATTERN, pk) for pk in ids):
            raise forms.ValidationError("The list of risks is invalid. Reload the page.")
        return ids
