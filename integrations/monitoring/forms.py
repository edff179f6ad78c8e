"""The form for a monitoring rule. The actions validate the values."""

from typing import Any

from django import forms

from catalog.models import Artifact, Project
from deployments.executors.fields import PLAIN_TEXT_ATTRS
from integrations.monitoring.models import (
    MAX_METRIC_LENGTH,
    MAX_NAME_LENGTH,
    REACTIONS,
    ReportKind,
)
from models_registry.models import Severity
from releases.models.evidence import MAX_REPORT_NAME_LENGTH

_PLAIN_TEXT = forms.TextInput(attrs=PLAIN_TEXT_ATTRS)


class RuleForm(forms.Form):
    name = forms.CharField(
        label="Name", max_length=MAX_NAME_LENGTH, help_text="Such as auc-floor.", widget=_PLAIN_TEXT
    )
    artifact = forms.ChoiceField(label="Artifact")
    evidence = forms.ChoiceField(label="Report kind", choices=ReportKind.choices)
    report = forms.CharField(
        label="Report name",
        required=False,
        max_length=MAX_REPORT_NAME_LENGTH,
        help_text="Set this if several jobs or environments report on the same version.",
        widget=_PLAIN_TEXT,
    )
    metric = forms.CharField(
        label="Metric",
        required=False,
        max_length=MAX_METRIC_LENGTH,
        help_text="Such as auc, or drift.share in an Evidently report.",
        widget=_PLAIN_TEXT,
    )
    minimum = forms.FloatField(label="Minimum", required=False)
    maximum = forms.FloatField(label="Maximum", required=False)
    max_silence_hours = forms.IntegerField(
        label="Maximum silence in hours",
        required=False,
        help_text="Opens a finding if no report arrives for this long.",
    )
    severity = forms.ChoiceField(label="Severity", choices=Severity.choices, initial=Severity.HIGH)
    reaction = forms.ChoiceField(label="Reaction to a breach", choices=REACTIONS)
    open_change_request = forms.BooleanField(
        label="Open a change request for the retrained version", required=False
    )

    def __init__(self, project: Project, data: Any = None, initial: Any = None) -> None:
        super().__init__(data, initial=initial)
        names = [(row.name, row.display_name) for row in Artifact.objects.filter(project=project)]
        self.fields["artifact"].choices = names  # type: ignore[attr-defined]  # a ChoiceField
        self.fields["name"].disabled = initial is not None
