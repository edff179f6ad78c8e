"""The form for creating an evidence pack. ``request_pack`` does the remaining validation."""

import re
from typing import Any, Final

from django import forms

from assurance.controls.catalog import get_frameworks
from assurance.packs.scope import (
    DEFAULT_SAMPLE_SIZE,
    MAX_PURPOSE_LENGTH,
    MAX_SAMPLES,
    PackMode,
    PackScope,
)
from audit.days import DayField, end_of_day, start_of_day
from catalog.access.audit_log_readers import AuditScope
from catalog.models import Tier
from common.forms.lists import ListField
from common.forms.numbers import NumberField

_NUMBERS: Final = re.compile(r"(?:CR-)?([0-9]{1,18})", re.IGNORECASE)
_MAIN_FIELDS: Final = ("project", "tier", "since", "until")
_MODES: Final = (
    (PackMode.PART, "Entries in scope, with proofs"),
    (PackMode.FULL, "Full audit log, so that the lists can be recomputed"),
)


def _get_control_choices() -> list[tuple[str, Any]]:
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
        for framework in get_frameworks()
    ]
    return [("", "No specific control"), *groups]


class _ChangeNumbersField(ListField):
    """A list of change requests, such as ``CR-12, CR-14``."""

    def clean(self, value: Any) -> Any:
        matches = [_NUMBERS.fullmatch(item) for item in super().clean(value)]
        if not all(matches):
            raise forms.ValidationError(
                "Separate change requests with commas, such as CR-12, CR-14."
            )
        return tuple(int(item[1]) for item in matches if item) or None


class NewPackForm(forms.Form):
    """The scope of a pack."""

    project = forms.ChoiceField(label="Project", required=False)
    tier = forms.ChoiceField(
        label="Tier", required=False, choices=[("", "All tiers"), *Tier.choices]
    )
    model = forms.CharField(
        label="Model",
        required=False,
        max_length=500,
        help_text="Export one model's whole record. Enter its name in the inventory.",
    )
    environment = forms.CharField(
        label="Environment",
        required=False,
        max_length=63,
        help_text="Leave empty to include all environments.",
    )
    since = DayField(label="From", required=False)
    until = DayField(label="To", required=False)
    change_requests = _ChangeNumbersField(
        label="Change requests",
        required=False,
        max_length=20_000,
        help_text="Limit the pack to these change requests, such as CR-12, CR-14.",
    )
    control = forms.ChoiceField(
        label="Control",
        required=False,
        choices=_get_control_choices,
        help_text="Includes every record that the control's checks evaluate.",
    )
    mode = forms.ChoiceField(label="Audit log content", choices=_MODES, initial=PackMode.PART)
    samples = NumberField(
        label="Sample size",
        min_value=0,
        max_value=MAX_SAMPLES,
        initial=DEFAULT_SAMPLE_SIZE,
        help_text="The number of changes to include in full, with entries, proofs, names and attachments.",
    )
    sampled = _ChangeNumbersField(
        label="Specific samples",
        required=False,
        max_length=5_000,
        help_text="Change requests to use instead of a random sample.",
    )
    purpose = forms.CharField(
        label="Purpose",
        required=False,
        max_length=MAX_PURPOSE_LENGTH,
        help_text="Included in the pack.",
    )

    def __init__(self, reach: AuditScope, data: Any = None, **options: Any) -> None:
        super().__init__(data, **options)
        all_choice = [("", "All projects")] if reach.is_global else []
        project = self.fields["project"]
        if isinstance(project, forms.ChoiceField):
            project.choices = [*all_choice, *((slug, slug) for slug in reach.projects)]
        if not reach.is_global:
            del self.fields["mode"]

    @property
    def main_fields(self) -> list[forms.BoundField]:
        return [self[name] for name in _MAIN_FIELDS]

    @property
    def optional_fields(self) -> list[forms.BoundField]:
        return [field for field in self if field.name not in _MAIN_FIELDS]

    @property
    def shows_optional_fields(self) -> bool:
        """Whether one of them has an error, or a value other than its default."""
        return any(
            field.errors or str(field.value() or "") != str(field.field.initial or "")
            for field in self.optional_fields
        )

    @property
    def scope(self) -> PackScope:
        cleaned = self.cleaned_data
        until = cleaned["until"]
        return PackScope(
            project=cleaned["project"] or None,
            tier=cleaned["tier"] or None,
            model=cleaned["model"] or None,
            environment=cleaned["environment"] or None,
            change_requests=cleaned["change_requests"],
            control=cleaned["control"] or None,
            since=start_of_day(cleaned["since"]) if cleaned["since"] else None,
            until=end_of_day(until) if until else None,
            mode=PackMode(cleaned.get("mode") or PackMode.PART),
            samples=cleaned["samples"],
            sampled=cleaned["sampled"],
            purpose=cleaned["purpose"],
        )
