"""Forms for alert sources. The actions validate the values."""

from typing import Any

from django import forms
from django.db.models import QuerySet

from catalog.models import Project
from deployments.executors.fields import PLAIN_TEXT
from integrations.signals.models import Reaction
from integrations.signals.registry import known_sources
from integrations.signals.source import Source


class SourceForm(forms.Form):
    """A new alert source, followed by the mapping fields of its type."""

    name = forms.CharField(max_length=63, label="Name", widget=forms.TextInput(attrs=PLAIN_TEXT))
    project = forms.ModelChoiceField(
        Project.objects.none(), required=False, empty_label="All projects", label="Project"
    )
    reaction = forms.ChoiceField(
        choices=Reaction.choices, initial=Reaction.FINDING, label="Reaction"
    )

    def __init__(self, source: Source, projects: "QuerySet[Project]", data: Any = None) -> None:
        super().__init__(data)
        self.fields["project"].queryset = projects  # type: ignore[attr-defined]  # a ModelChoiceField
        self.ways = {**source.needs, **source.takes}
        for name, help_text in self.ways.items():
            self.fields[f"mapping_{name}"] = forms.CharField(
                required=name in source.needs,
                max_length=200,
                label=f"Path to {name}" if name != "closed" else "Resolved states",
                help_text=f"{help_text[:1].upper()}{help_text[1:]}.",
                widget=forms.TextInput(attrs=PLAIN_TEXT),
            )

    @property
    def mapping(self) -> dict[str, str]:
        """The submitted field mapping."""
        return {name: self.cleaned_data.get(f"mapping_{name}", "") for name in self.ways}


def titles() -> list[Source]:
    """Return the source types in display order."""
    return list(known_sources().values())
