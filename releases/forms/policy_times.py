"""What a policy says about time, as a form beside the document."""

import copy
from typing import Any, Final

from django import forms

from catalog.errors import InvalidInput

_INSIDE: Final = {
    "verified_in": "requires",
    "soak_hours": "requires",
    "review_within_hours": "emergency",
}
"""A field is called as its member; these stand inside of another."""


def _hours(label: str) -> forms.IntegerField:
    return forms.IntegerField(label=label, required=False, min_value=0)


class TimesForm(forms.Form):
    """Where a release must have run before, and how long things last."""

    prefix = "times"

    verified_in = forms.CharField(
        label="Verified before in",
        required=False,
        max_length=1000,
        help_text="Names of environments, such as: testing, staging",
    )
    soak_hours = _hours("Hours that it must have run there")
    approval_ttl_hours = _hours("Hours after which a signature runs out")
    request_ttl_hours = _hours("Hours after which a request that is not approved expires")
    missed_start_hours = _hours("Hours within which a missed start is made up for")
    review_within_hours = _hours("Hours within which an emergency change is reviewed")
    newer_supersedes = forms.BooleanField(
        label="An approved change gives way to a newer one that contains all of it", required=False
    )

    def __init__(self, data: Any = None, *, document: Any = None) -> None:
        """Begin with what the document says, whether it is right or not."""
        initial = {name: _holder(document, name).get(name) for name in self.base_fields}
        if isinstance(initial["verified_in"], list):
            initial["verified_in"] = ", ".join(map(str, initial["verified_in"]))
        super().__init__(data, initial=initial)
        for field in self.fields.values():
            field.show_hidden_initial = True

    def clean_verified_in(self) -> list[str]:
        """Return the names, however they are separated."""
        typed: str = self.cleaned_data["verified_in"].lower()
        return list(dict.fromkeys(typed.replace(",", " ").replace(";", " ").split()))

    def put_into(self, document: dict[str, Any]) -> dict[str, Any]:
        """Return the document with what was changed here; the rest stays as it was typed there.

        Raises:
            InvalidInput: a field holds nothing that a document could say.
        """
        changed = copy.deepcopy(document)
        for name in self.changed_data:
            if name in self.errors:
                raise InvalidInput(f"{self[name].label}: {self.errors[name][0]}")
            holder = _holder(changed, name)
            holder[name] = self.cleaned_data[name]
            if not holder[name]:
                del holder[name]
            if outer := _INSIDE.get(name):
                changed[outer] = holder
                if not holder:
                    del changed[outer]
        return changed


def _holder(document: Any, name: str) -> dict[str, Any]:
    """Return the object in which the member stands; an empty one where there is none."""
    if name in _INSIDE and isinstance(document, dict):
        document = document.get(_INSIDE[name])
    return document if isinstance(document, dict) else {}
