"""The form that reschedules a change request."""

from django import forms

from catalog.forms.moments import MomentField
from releases.forms.changes import MAX_TEXT_LENGTH


class RescheduleForm(forms.Form):
    not_before = MomentField(
        required=False,
        label="Earliest start",
        help_text="Leave empty to start as soon as the request is approved.",
    )
    next_window = forms.BooleanField(
        required=False,
        label="Start in the next change window",
        help_text="Use this instead of entering a start time.",
    )
    comment = forms.CharField(
        required=False,
        max_length=MAX_TEXT_LENGTH,
        label="Reason",
        widget=forms.Textarea(attrs={"rows": 2}),
    )
