"""The filter form of the compliance pages."""

from datetime import date
from typing import Any

from django import forms

from assurance.controls.errors import InvalidControlScope
from assurance.controls.scope import ControlScope, build_control_scope
from audit.days import DayField, end_of_day, start_of_day
from catalog.access.audit_log_readers import AuditScope
from catalog.models.project import Tier
from common.periods import Period


class ControlScopeForm(forms.Form):
    """Selects the project, tier, environment and period to evaluate."""

    project = forms.ChoiceField(label="Project", required=False)
    tier = forms.ChoiceField(label="Tier", required=False, choices=[("", "All"), *Tier.choices])
    environment = forms.CharField(
        label="Environment",
        required=False,
        max_length=63,
        widget=forms.TextInput(attrs={"placeholder": "All environments", "autocomplete": "off"}),
    )
    since = DayField(label="From", required=False)
    until = DayField(label="To", required=False)

    def __init__(self, reach: AuditScope, data: Any) -> None:
        super().__init__(data)
        self._reach = reach
        self.question: ControlScope | None = None
        project = self.fields["project"]
        if isinstance(project, forms.ChoiceField):
            all_label = "All" if reach.is_global else "All that you can audit"
            project.choices = [("", all_label), *((slug, slug) for slug in reach.projects)]

    @property
    def period(self) -> Period | None:
        """The period for the filter bar, or None if a filter is invalid."""
        scope = self.question if self.is_valid() else None
        return Period(scope.since, scope.until) if scope else None

    def clean(self) -> dict[str, Any]:
        """Build the evaluation scope from the fields."""
        cleaned: dict[str, Any] = super().clean() or self.cleaned_data
        since: date | None = cleaned.get("since")
        until: date | None = cleaned.get("until")
        try:
            self.question = build_control_scope(
                self._reach,
                project=cleaned.get("project") or None,
                environment=cleaned.get("environment") or None,
                tier=cleaned.get("tier"),
                since=start_of_day(since) if since else None,
                until=end_of_day(until) if until else None,
            )
        except InvalidControlScope as error:
            self.add_error(error.field, error.sentence)
        return cleaned
