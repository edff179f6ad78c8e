"""Forms for freezes, change windows and locks."""

from collections.abc import Iterable, Mapping
from datetime import date, datetime, time, timedelta
from typing import Any, Final

from django import forms
from django.utils import timezone

from audit.days import DayField
from catalog.forms.conditional_fields import show_field_when
from catalog.forms.model_fields import build_form_fields
from catalog.forms.moments import MomentField
from catalog.models import Project, Tier
from catalog.zones import get_selectable_zones
from releases.models import ChangeKind, InProgressAction, Lock, Period, PeriodKind

CUSTOM_RECURRENCE_CHOICE: Final = "rule"
_COPIED_FIELDS: Final = (
    "name", "reason", "starts_at", "ends_at", "tiers", "allows", "under_way", "time_zone",
)  # fmt: skip
REPEAT_CHOICES: Final = (
    ("", "Never"),
    ("FREQ=DAILY", "Every day"),
    ("FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR", "Monday to Friday"),
    ("FREQ=WEEKLY", "Every week"),
    ("FREQ=MONTHLY", "Every month, on the same date"),
    (CUSTOM_RECURRENCE_CHOICE, "Custom rule"),
)


class CalendarFilter(forms.Form):
    """Filter the calendar by project, team or tier."""

    project = forms.ChoiceField(required=False)
    team = forms.TypedChoiceField(required=False, coerce=int, empty_value=None)
    tier = forms.ChoiceField(required=False, choices=[("all", "All tiers"), *Tier.choices])
    view = forms.CharField(required=False, widget=forms.HiddenInput)
    on = DayField(label="Date", required=False, widget=forms.HiddenInput)

    def __init__(self, data: Any, *, projects: Iterable[Project], teams: Mapping[int, str]) -> None:
        super().__init__(data, auto_id="filter_%s")
        _set_choices(self, "project", [("", "All projects"), *((p.slug, p.name) for p in projects)])
        _set_choices(
            self, "team", [("", "All teams"), *sorted(teams.items(), key=lambda team: team[1])]
        )


class CalendarPeriodForm(forms.Form):
    """Create or edit a freeze or change window."""

    def __init__(
        self,
        data: Any = None,
        *,
        kind: str,
        projects: Iterable[Project],
        everywhere: bool,
        **options: Any,
    ) -> None:
        super().__init__(data, **options)
        self.fields |= build_form_fields(Period, ("name", "reason"))
        is_freeze = kind == PeriodKind.FREEZE
        self.fields["starts_at"] = MomentField(
            label="Start", required=False, help_text="Leave empty to start immediately."
        )
        self.fields["ends_at"] = MomentField(
            label="End",
            required=not is_freeze,
            help_text="Leave empty to keep the freeze until it is removed." if is_freeze else "",
        )
        self.fields |= _build_scope_fields(projects, everywhere=everywhere)
        if is_freeze:
            self.fields["allows"] = _build_exemptions_field()
            self.fields["under_way"] = forms.ChoiceField(
                label="Deployments in progress when the freeze starts",
                choices=InProgressAction.choices,
            )
        self.fields["repeats"] = forms.ChoiceField(choices=REPEAT_CHOICES, required=False)
        self.fields["recurrence"] = forms.CharField(
            label="Custom rule",
            max_length=200,
            required=False,
            help_text="An RFC 5545 RRULE, such as FREQ=MONTHLY;BYDAY=-1FR for the last Friday of each month.",
        )
        self.fields["time_zone"] = forms.ChoiceField(
            choices=[(name, name.replace("_", " ")) for name in get_selectable_zones()],
            help_text="The time zone in which the schedule repeats.",
        )
        recurring_values = [value for value, _ in REPEAT_CHOICES if value]
        show_field_when(
            self.fields["recurrence"], "repeats", [CUSTOM_RECURRENCE_CHOICE], is_needed=True
        )
        show_field_when(self.fields["time_zone"], "repeats", recurring_values)

    def clean(self) -> dict[str, Any]:
        """Merge ``repeats`` into ``recurrence``, which is what the action accepts."""
        fields = dict(super().clean() or {})
        repeats = fields.pop("repeats", "")
        if repeats != CUSTOM_RECURRENCE_CHOICE:  # the custom rule field is hidden in this case
            fields["recurrence"] = repeats
        elif not fields.get("recurrence") and "recurrence" not in self.errors:
            self.add_error("recurrence", "Enter a recurrence rule.")
        return fields


def get_initial_period_values(
    period: Period | None = None, *, on: date | None = None
) -> dict[str, Any]:
    """Return the form's initial values.

    A new period lasts one day and starts on the date ``on``, or now.
    """
    if period is None:
        starts = timezone.make_aware(datetime.combine(on, time())) if on else timezone.now()
        zone = timezone.get_current_timezone_name()
        return {"starts_at": starts, "ends_at": starts + timedelta(days=1), "time_zone": zone}
    standard_rules = {value for value, _ in REPEAT_CHOICES}
    values = {name: getattr(period, name) for name in _COPIED_FIELDS}
    rule = period.recurrence
    repeats = rule if rule in standard_rules else CUSTOM_RECURRENCE_CHOICE
    custom_rule = rule if repeats == CUSTOM_RECURRENCE_CHOICE else ""
    return {**values, "projects": period.project_ids, "repeats": repeats, "recurrence": custom_rule}


class RemovePeriodForm(forms.Form):
    """Remove a freeze or change window."""

    reason = forms.CharField(
        max_length=2000,
        label="Reason",
        widget=forms.Textarea(attrs={"rows": 3}),
    )
    together = forms.BooleanField(required=False)

    def __init__(self, data: Any = None, *, others: int) -> None:
        """Offer to remove the other freezes from the same import, if there are any."""
        super().__init__(data)
        if others:
            description = f"the {others} other freezes" if others > 1 else "the other freeze"
            self.fields["together"].label = f"Also remove {description} from the same import"
        else:
            del self.fields["together"]


class OverrideForm(forms.Form):
    """Override the current restrictions for one change request."""

    reason = forms.CharField(
        max_length=2000,
        label="Reason",
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="Explain why the change cannot wait. Shown to all approvers.",
    )
    reviewed = forms.JSONField(required=False, widget=forms.HiddenInput)

    def clean_reviewed(self) -> list[str]:
        """Return the restrictions that the page showed. The override covers no others."""
        reviewed = self.cleaned_data["reviewed"]
        return [str(text) for text in reviewed] if isinstance(reviewed, list) else []


class LockForm(forms.Form):
    """Lock an environment."""

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        self.fields |= build_form_fields(Lock, ("reason", "until"))


def _set_choices(form: forms.Form, name: str, choices: list[tuple[Any, str]]) -> None:
    field = form.fields[name]
    if isinstance(field, forms.ChoiceField):
        field.choices = choices


class FreezeImportForm(forms.Form):
    """Import freezes from an iCalendar file."""

    file = forms.FileField(
        label="Calendar file",
        help_text=(
            "An iCalendar file (.ics). Each event becomes a freeze. Importing the file again for "
            "the same projects and tiers updates the freezes."
        ),
    )

    def __init__(
        self, data: Any = None, files: Any = None, *, projects: Iterable[Project], everywhere: bool
    ) -> None:
        super().__init__(data, files)
        self.fields |= _build_scope_fields(projects, everywhere=everywhere)
        self.fields["allows"] = _build_exemptions_field()


def _build_exemptions_field() -> forms.Field:
    return forms.MultipleChoiceField(
        label="Exempt from the freeze",
        choices=[(ChangeKind.ROLLBACK, "Rollbacks"), (ChangeKind.EMERGENCY, "Emergency changes")],
        initial=[ChangeKind.ROLLBACK],
        required=False,
        widget=forms.CheckboxSelectMultiple,
    )


def _build_scope_fields(projects: Iterable[Project], *, everywhere: bool) -> dict[str, forms.Field]:
    return {
        "projects": forms.ModelMultipleChoiceField(
            queryset=Project.objects.filter(pk__in=[project.pk for project in projects]),
            required=not everywhere,
            widget=forms.CheckboxSelectMultiple,
            help_text="Select none to include all projects." if everywhere else "",
        ),
        "tiers": forms.MultipleChoiceField(
            choices=Tier.choices,
            required=False,
            widget=forms.CheckboxSelectMultiple,
            help_text="Select none to include all environments.",
        ),
    }
