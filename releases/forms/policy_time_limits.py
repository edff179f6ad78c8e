"""A form for a policy's time limits, shown next to the JSON document."""

import copy
from typing import Any, Final

from django import forms

from catalog.errors import InvalidInput
from common.forms.lists import ListField
from common.forms.numbers import NumberField

MAX_HOURS: Final = 8760

_PARENT_FIELDS: Final = {
    "verified_in": "requires",
    "soak_hours": "requires",
    "review_within_hours": "emergency",
}
"""Form fields are named after document fields. These are nested under the given parent."""


def _build_hours_field(label: str, minimum: int = 1) -> NumberField:
    return NumberField(label=label, required=False, min_value=minimum, max_value=MAX_HOURS)


class TimeLimitsForm(forms.Form):
    """Edit a policy's prior verification, soak time and expiry settings."""

    prefix = "times"

    verified_in = ListField(
        label="Require prior verification in",
        max_length=1000,
        help_text="Environment names, such as: testing, staging",
    )
    soak_hours = _build_hours_field("Soak time (hours)", minimum=0)
    approval_ttl_hours = _build_hours_field("Approval expiry (hours)")
    request_ttl_hours = _build_hours_field("Unapproved request expiry (hours)")
    missed_start_hours = _build_hours_field("Grace period for a missed start (hours)")
    review_within_hours = _build_hours_field("Emergency review deadline (hours)")
    newer_supersedes = forms.BooleanField(
        label="Let a newer change supersede an approved change whose content it includes",
        required=False,
    )

    def __init__(self, data: Any = None, *, document: Any = None) -> None:
        """Take the initial values from the document, even if it is invalid."""
        initial = {name: _get_parent(document, name).get(name) for name in self.base_fields}
        super().__init__(data, initial=initial)
        for field in self.fields.values():
            field.show_hidden_initial = True

    def clean_verified_in(self) -> list[str]:
        return list(dict.fromkeys(name.lower() for name in self.cleaned_data["verified_in"]))

    def apply_to_document(self, document: dict[str, Any]) -> dict[str, Any]:
        """Return a copy of the document with only the changed fields updated.

        Raises:
            InvalidInput: A changed field is invalid.
        """
        changed = copy.deepcopy(document)
        for name in self.changed_data:
            if name in self.errors:
                raise InvalidInput(f"{self[name].label}: {self.errors[name][0]}")
            parent = _get_parent(changed, name)
            parent[name] = self.cleaned_data[name]
            if not parent[name]:
                del parent[name]
            if parent_name := _PARENT_FIELDS.get(name):
                changed[parent_name] = parent
                if not parent:
                    del changed[parent_name]
        return changed


def _get_parent(document: Any, name: str) -> dict[str, Any]:
    """Return the object that contains the field, or an empty dict."""
    if name in _PARENT_FIELDS and isinstance(document, dict):
        document = document.get(_PARENT_FIELDS[name])
    return document if isinstance(document, dict) else {}
