"""Forms for alert sources. The actions validate the values."""

from typing import Any

from django import forms
from django.db.models import QuerySet

from catalog.models import Project
from deployments.executors.fields import PLAIN_TEXT_ATTRS
from integrations.alerts.base import AlertSourceType
from integrations.alerts.models import Reaction
from integrations.alerts.registry import get_source_types

_SETTING_LABELS = {"closed": "Resolved states", "repeats": "Repeats firing alerts"}


class AlertSourceForm(forms.Form):
    """A new alert source, followed by the mapping fields of its type."""

    name = forms.CharField(
        max_length=63, label="Name", widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS)
    )
    project = forms.ModelChoiceField(
        Project.objects.none(), required=False, empty_label="All projects", label="Project"
    )
    reaction = forms.ChoiceField(
        choices=Reaction.choices, initial=Reaction.FINDING, label="Reaction"
    )

    def __init__(
        self, source: AlertSourceType, projects: QuerySet[Project], data: Any = None
    ) -> None:
        super().__init__(data)
        self.fields["project"].queryset = projects  # type: ignore[attr-defined]  # a ModelChoiceField
        self.mapping_fields = {**source.required_paths, **source.optional_paths}
        for name, help_text in self.mapping_fields.items():
            self.fields[f"mapping_{name}"] = forms.CharField(
                required=name in source.required_paths,
                max_length=200,
                label=_SETTING_LABELS.get(name, f"Path to {name}"),
                help_text=f"{help_text[:1].upper()}{help_text[1:]}.",
                widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
            )

    @property
    def mapping(self) -> dict[str, str]:
        """The submitted field mapping."""
        return {name: self.cleaned_data.get(f"mapping_{name}", "") for name in self.mapping_fields}


def list_source_types() -> list[AlertSourceType]:
    """Return the source types in display order."""
    return list(get_source_types().values())
