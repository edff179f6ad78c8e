"""The form for creating an evidence pack. ``request_pack`` does the remaining validation."""

import re
from typing import Any, Final

from django import forms

from assurance.controls.catalogue import frameworks
from assurance.packs.scope import LONGEST_PURPOSE, MOST_SAMPLES, USUAL_SAMPLES, Mode, Scope
from audit.days import DayField, begin_of, end_of
from catalog.log_readers import Reach

_NUMBERS: Final = re.compile(r"\s*(?:CR-)?([0-9]{1,18})\s*", re.IGNORECASE)
_MODES: Final = (
    (Mode.PART, "Entries in scope, with proofs"),
    (Mode.FULL, "Full audit log, so that the lists can be recomputed"),
)


def _controls() -> list[tuple[str, Any]]:
    """Return the controls that have checks, grouped by framework."""
    groups = [
        (
            framework.title,
            [
                (control.name, f"{control.id}: {control.title}")
                for control in framework.controls
                if control.checks
            ],
        )
        for framework in frameworks()
    ]
    return [("", "No specific control"), *groups]


class _Numbers(forms.CharField):
    """A comma-separated list of change requests, such as ``CR-12, CR-14``."""

    def clean(self, value: Any) -> Any:
        text: str = super().clean(value)
        if not text.strip():
            return None
        matches = [_NUMBERS.fullmatch(item) for item in text.strip(", ").split(",")]
        if not all(matches):
            raise forms.ValidationError(
                "Separate change requests with commas, such as CR-12, CR-14."
            )
        return tuple(int(item[1]) for item in matches if item)


class NewPackForm(forms.Form):
    """The scope of a pack."""

    project = forms.ChoiceField(label="Project", required=False)
    environment = forms.CharField(
        label="Environment",
        required=False,
        max_length=63,
        help_text="Leave empty to include all environments.",
    )
    since = DayField(label="From", required=False)
    until = DayField(
        label="To",
        required=False,
        help_text="Includes changes with any activity in the period. Both dates are inclusive.",
    )
    change_requests = _Numbers(
        label="Change requests",
        required=False,
        max_length=20_000,
        help_text="Limit the pack to these change requests, such as CR-12, CR-14.",
    )
    control = forms.ChoiceField(
        label="Control",
        required=False,
        choices=_controls,
        help_text="Includes every record that the control's checks evaluate.",
    )
    mode = forms.ChoiceField(label="Audit log content", choices=_MODES, initial=Mode.PART)
    samples = forms.IntegerField(
        label="Sample size",
        min_value=0,
        max_value=MOST_SAMPLES,
        initial=USUAL_SAMPLES,
        help_text="The number of changes to include in full, with entries, proofs, names and attachments.",
    )
    sampled = _Numbers(
        label="Specific samples",
        required=False,
        max_length=5_000,
        help_text="Change requests to use instead of a random sample.",
    )
    purpose = forms.CharField(
        label="Purpose",
        required=False,
        max_length=LONGEST_PURPOSE,
        help_text="Included in the pack.",
    )

    def __init__(self, reach: Reach, data: Any = None, **options: Any) -> None:
        super().__init__(data, **options)
        all_choice = [("", "All projects")] if reach.whole else []
        project = self.fields["project"]
        if isinstance(project, forms.ChoiceField):
            project.choices = [*all_choice, *((slug, slug) for slug in reach.projects)]
        if not reach.whole:
            del self.fields["mode"]

    @property
    def scope(self) -> Scope:
        cleaned = self.cleaned_data
        until = cleaned["until"]
        return Scope(
            project=cleaned["project"] or None,
            environment=cleaned["environment"] or None,
            change_requests=cleaned["change_requests"],
            control=cleaned["control"] or None,
            since=begin_of(cleaned["since"]) if cleaned["since"] else None,
            until=end_of(until) if until else None,
            mode=Mode(cleaned.get("mode") or Mode.PART),
            samples=cleaned["samples"],
            sampled=cleaned["sampled"],
            purpose=cleaned["purpose"],
        )
