"""Forms for the enforcement mode and the break-glass review."""

from django import forms

from deployments.admission.actions.review_break_glass import MAX_NAME_LENGTH, MAX_NOTES_LENGTH
from deployments.admission.states import Mode
from releases.models.review import ReviewOutcome

_DESCRIPTIONS = {
    Mode.OFF: "admit every image",
    Mode.WARN: "admit unapproved images with a warning",
    Mode.ENFORCE: "reject unapproved images",
}


class ModeForm(forms.Form):
    """Offers only the available modes. The action explains why another one is rejected."""

    mode = forms.CharField(label="Mode", widget=forms.RadioSelect)

    def offer(self, modes: list[Mode]) -> ModeForm:
        choices = [(mode.value, f"{mode.label}: {_DESCRIPTIONS[mode]}") for mode in modes]
        self.fields["mode"].widget = forms.RadioSelect(choices=choices)
        return self


class ReviewForm(forms.Form):
    break_glass = forms.IntegerField(widget=forms.HiddenInput)
    bypassed_by = forms.CharField(
        label="Bypassed by",
        help_text="Their Gatehouse username or email address, or their name in the cluster if they "
        "have no account. They and their delegates cannot review it.",
        max_length=MAX_NAME_LENGTH,
    )
    outcome = forms.ChoiceField(label="Outcome", choices=ReviewOutcome.choices)
    notes = forms.CharField(
        label="Notes",
        help_text="Why they bypassed enforcement, and what they changed.",
        max_length=MAX_NOTES_LENGTH,
        widget=forms.Textarea(attrs={"rows": 3}),
    )
