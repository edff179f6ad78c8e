"""The filters that the change report's page, CSV file and API share."""

from typing import Any

from django import forms
from django.utils.html import format_html_join
from django.utils.safestring import SafeString

from assurance.change_report.scope import ReportScope
from audit.days import PeriodBoundField, PeriodFilterForm
from catalog.access.audit_log_readers import AuditScope
from catalog.models import Tier
from common.forms.lists import ListField


class ProjectCheckboxes(forms.CheckboxSelectMultiple):
    """Django renders three templates for each option, which is slow with hundreds of projects."""

    def render(self, name: str, value: Any, attrs: Any = None, renderer: Any = None) -> SafeString:
        selected = set(",".join(value or ()).split(","))
        return format_html_join(
            "",
            '<label><input type="checkbox" name="{0}" value="{1}"{2}> {1}</label>',
            ((name, slug, " checked" if slug in selected else "") for slug, _ in self.choices),
        )


class ProjectsField(ListField):
    """Slugs, in repeated parameters or separated by commas."""

    widget = ProjectCheckboxes

    def clean(self, value: Any) -> tuple[str, ...]:
        return tuple(sorted(super().clean(",".join(value or ()))))


class ChangeReportForm(PeriodFilterForm):
    """Selects the period, tier and projects."""

    since = PeriodBoundField(label="From", subject="Deployed")
    until = PeriodBoundField(label="To", subject="Deployed", is_end=True)
    tier = forms.ChoiceField(label="Tier", required=False, choices=[("", "All"), *Tier.choices])
    project = ProjectsField(
        label="Projects",
        required=False,
        help_text="Slugs, separated by commas. Defaults to all projects that you can audit.",
    )

    def __init__(self, audit_scope: AuditScope, data: Any) -> None:
        super().__init__(data)
        self.audit_scope = audit_scope
        self.fields["project"].widget.choices = [(slug, slug) for slug in audit_scope.projects]

    def clean_project(self) -> tuple[str, ...]:
        slugs: tuple[str, ...] = self.cleaned_data["project"]
        if others := set(slugs) - set(self.audit_scope.projects):
            message = f"Project {min(others)!r:.80} does not exist, or you cannot audit it."
            raise forms.ValidationError(message, code="not_found")
        return slugs

    def get_scope(self) -> ReportScope:
        """Return the scope of a valid form."""
        data, allowed = self.cleaned_data, self.audit_scope
        return ReportScope(
            projects=data["project"] or (None if allowed.is_global else tuple(allowed.projects)),
            tier=data["tier"] or None,
            since=data["since"],
            until=data["until"],
        )
