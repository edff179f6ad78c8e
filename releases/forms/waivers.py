"""What people type about waivers."""

from collections.abc import Iterable
from typing import Any

from django import forms

from catalog.forms.moments import MomentField


class WaiveForm(forms.Form):
    """Which gate is accepted, why, and until when."""

    gate = forms.ChoiceField()
    reason = forms.CharField(
        max_length=2000,
        label="Why this can be accepted",
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="Whoever signs the change reads it, and auditors do.",
    )
    compensating_control = forms.CharField(
        required=False,
        max_length=2000,
        label="What is done instead",
        widget=forms.Textarea(attrs={"rows": 2}),
        help_text="Such as: the page is switched off until it is mended.",
    )
    expires_at = MomentField(label="Until", help_text="Then the gate closes again by itself.")
    artifact_version = forms.TypedChoiceField(
        coerce=int,
        required=False,
        empty_value=None,
        label="For",
        help_text="A waiver for a version holds in every request that puts it on this environment.",
    )
    statement_digest = forms.CharField(required=False, max_length=71, widget=forms.HiddenInput)

    def __init__(
        self,
        data: Any = None,
        *,
        gates: Iterable[tuple[str, str]],
        versions: Iterable[tuple[int, str]],
        label: str,
        statement_digest: str = "",
    ) -> None:
        super().__init__(data, initial={"statement_digest": statement_digest})
        for name, choices in (
            ("gate", list(gates)),
            ("artifact_version", [("", f"{label} only"), *versions]),
        ):
            field = self.fields[name]
            if isinstance(field, forms.ChoiceField):
                field.choices = choices


class EndWaiverForm(forms.Form):
    """Why a waiver is ended."""

    reason = forms.CharField(
        max_length=2000,
        label="Why it is not accepted any longer",
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="The gate closes again at once, and signatures given under the waiver no longer count.",
    )
