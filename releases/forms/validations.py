"""Forms for validations, conditions and validators' findings."""

from collections.abc import Iterator
from typing import Any, Final

from django import forms

from audit.days import DayField
from models_registry.models import Severity
from releases.actions.validator_findings import MAX_TEXT_LENGTH
from releases.forms.changes import DecisionForm, MultipleFileField
from releases.models import ValidationOutcome
from releases.models.validation import MAX_CONDITION_LENGTH, MAX_SUMMARY_LENGTH
from releases.validation.conditions import NewCondition

_CONDITION_ROWS: Final = 5
_PARTS: Final = ("text", "owner", "due_on")


def _build_date_field(label: str, help_text: str = "") -> DayField:
    return DayField(label=label, required=False, help_text=help_text)


class ConditionsForm(forms.Form):
    """Adds rows of condition fields to a form, and ``conditions`` to its cleaned data."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        for row in range(_CONDITION_ROWS):
            fields = (
                forms.CharField(
                    label="Condition",
                    required=False,
                    max_length=MAX_CONDITION_LENGTH,
                    widget=forms.Textarea(attrs={"rows": 2}),
                ),
                forms.CharField(
                    label="Owner", required=False, help_text="Username or full name of a member."
                ),
                _build_date_field("Due date"),
            )
            for name, field in zip(_get_row_names(row), fields, strict=True):
                field.is_needed = True  # type: ignore[attr-defined]  # read by components/field.html
                self.fields[name] = field

    @property
    def main_fields(self) -> list[forms.BoundField]:
        return [field for field in self if not field.name.startswith("condition_")]

    @property
    def condition_rows(self) -> Iterator[tuple[bool, list[forms.BoundField]]]:
        """Whether each row has input, and its fields."""
        for row in range(_CONDITION_ROWS):
            fields = [self[name] for name in _get_row_names(row)]
            yield any(field.value() for field in fields), fields

    def clean(self) -> dict[str, Any]:
        """Require every part of a condition that has any."""
        conditions = []
        for row in range(_CONDITION_ROWS):
            values = {name: self.cleaned_data.pop(name, None) for name in _get_row_names(row)}
            if all(values.values()):
                conditions.append(NewCondition(*values.values()))
            elif any(values.values()):
                for name, value in values.items():
                    if not value and name not in self.errors:
                        self.add_error(name, "A condition needs a text, an owner and a due date.")
        return {**self.cleaned_data, "conditions": conditions}


def _get_row_names(row: int) -> list[str]:
    return [f"condition_{row}_{part}" for part in _PARTS]


class ApprovalForm(ConditionsForm, DecisionForm):
    """The review form. Its conditions apply only to an approval."""

    unpin = forms.BooleanField(required=False, widget=forms.HiddenInput)
    """The "Approve and unpin" button sets it."""


class ValidationForm(ConditionsForm):
    outcome = forms.ChoiceField(choices=ValidationOutcome.choices, widget=forms.RadioSelect)
    expires_on = _build_date_field("Valid through", "Not needed for a rejection.")
    expires_on.is_needed = True  # type: ignore[attr-defined]  # read by components/field.html
    version = forms.CharField(
        required=False,
        max_length=200,
        help_text="The only version that you validated. Leave it empty to cover all versions, "
        "including later ones.",
    )
    file = MultipleFileField(
        label="Documents",
        required=False,
        max_length=255,
        help_text="The validation report and its attachments, in any format.",
    )
    summary = forms.CharField(
        required=False,
        max_length=MAX_SUMMARY_LENGTH,
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="Required if you attach no document.",
    )


class RaiseFindingForm(forms.Form):
    description = forms.CharField(
        max_length=MAX_TEXT_LENGTH, widget=forms.Textarea(attrs={"rows": 4})
    )
    severity = forms.ChoiceField(choices=Severity.choices, initial=Severity.MEDIUM)


class ResolutionForm(forms.Form):
    comment = forms.CharField(
        max_length=MAX_TEXT_LENGTH,
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="Describe what was done and how you checked it.",
    )
