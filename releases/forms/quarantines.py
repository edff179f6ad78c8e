"""Forms that add and remove quarantines."""

from typing import Any

from django import forms


class QuarantineForm(forms.Form):
    reason = forms.CharField(
        max_length=2000,
        label="Reason",
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="Shown on every change request that the quarantine blocks.",
    )
    everywhere = forms.BooleanField(
        required=False,
        label="Apply to all projects",
        help_text="Quarantines the same content in every project and shows the reason there too.",
    )

    def __init__(self, data: Any = None, *, can_quarantine_everywhere: bool) -> None:
        super().__init__(data)
        if not can_quarantine_everywhere:
            del self.fields["everywhere"]


class RemoveQuarantineForm(forms.Form):
    reason = forms.CharField(
        max_length=2000,
        label="Reason",
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="Approvers must approve again and will see that the content was quarantined.",
    )
