"""Forms that create and revoke waivers."""

from collections.abc import Iterable
from typing import Any

from django import forms

from catalog.forms.moments import MomentField


class WaiveGateForm(forms.Form):
    gate = forms.ChoiceField()
    reason = forms.CharField(
        max_length=2000,
        label="Reason",
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="Explain why the risk is acceptable. Shown to approvers and auditors.",
    )
    compensating_control = forms.CharField(
        required=False,
        max_length=2000,
        label="Compensating control",
        widget=forms.Textarea(attrs={"rows": 2}),
        help_text="For example: the affected page is disabled until the fix is deployed.",
    )
    expires_at = MomentField(label="Expires", help_text="After this time, the gate blocks again.")
    artifact_version = forms.TypedChoiceField(
        coerce=int,
        required=False,
        empty_value=None,
        label="Applies to",
        help_text=(
            "A waiver for a version applies to every request that deploys that version to this "
            "environment."
        ),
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


class RevokeWaiverForm(forms.Form):
    reason = forms.CharField(
        max_length=2000,
        label="Reason",
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="The gate blocks again immediately, and approvals given under the waiver are invalidated.",
    )
