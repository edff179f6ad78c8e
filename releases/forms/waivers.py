"""Forms that request, create and revoke waivers."""

from collections.abc import Iterable
from typing import Any

from django import forms
from django.utils.text import Truncator

from catalog.forms.moments import MomentField
from releases.actions.waive import get_waivable_gates
from releases.models import ChangeRequest
from releases.policy.baselines.effective import get_evaluated_policy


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
        initial: dict[str, Any],
    ) -> None:
        super().__init__(data, initial=initial)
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


class RequestWaiverForm(forms.Form):
    gate = forms.ChoiceField()
    reason = forms.CharField(
        max_length=2000,
        label="Reason",
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="Explain why the change cannot wait for a fix, and why the risk is acceptable.",
    )

    def __init__(
        self, data: Any, *, gates: Iterable[tuple[str, str]], initial: dict[str, Any]
    ) -> None:
        super().__init__(data, initial=initial)
        field = self.fields["gate"]
        if isinstance(field, forms.ChoiceField):
            field.choices = list(gates)


class DeclineWaiverRequestForm(forms.Form):
    reason = forms.CharField(
        max_length=2000,
        label="Reason",
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="Shown to the user who requested the waiver.",
    )


def get_gate_choices(request: ChangeRequest, *, include_waived: bool) -> list[tuple[str, str]]:
    """Return the gates that can be waived, each with its title and message."""
    policy = get_evaluated_policy(request)
    return [
        (name, f"{policy.get_gate_title(name) if policy else name}: {Truncator(text).chars(200)}")
        for name, text in get_waivable_gates(request, include_waived=include_waived).items()
    ]
