"""Forms for recording and reviewing a manual fix."""

from collections.abc import Sequence
from typing import Any

from django import forms

from catalog.forms.moments import MomentField
from catalog.models import Artifact
from deployments.manual_fixes.models import MAX_TEXT_LENGTH
from releases.models.review import ReviewOutcome


class ManualFixForm(forms.Form):
    artifact = forms.CharField(label="Artifact")
    reason = forms.CharField(
        label="Reason",
        help_text="What you changed, and why.",
        max_length=MAX_TEXT_LENGTH,
        widget=forms.Textarea(attrs={"rows": 3}),
    )
    fixed_at = MomentField(
        label="Time of the fix", required=False, help_text="By default, the current time."
    )
    version = forms.CharField(
        label="Version", required=False, help_text="The version that you deployed, if it has one."
    )
    digest = forms.CharField(label="Digest", required=False, help_text="Such as sha256:4f1c…")
    incident = forms.CharField(label="Incident", required=False, help_text="Its ID or URL.")

    def __init__(self, data: Any, artifacts: Sequence[Artifact], **options: Any) -> None:
        super().__init__(data, **options)
        choices = [(row.name, row.display_name) for row in artifacts]
        if len(choices) != 1:
            choices.insert(0, ("", "Select an artifact"))
        self.fields["artifact"].widget = forms.Select(choices=choices)


class ManualFixReviewForm(forms.Form):
    outcome = forms.ChoiceField(label="Outcome", choices=ReviewOutcome.choices)
    notes = forms.CharField(
        label="Notes",
        help_text="What you checked, and what remains to be done.",
        max_length=MAX_TEXT_LENGTH,
        widget=forms.Textarea(attrs={"rows": 3}),
    )
