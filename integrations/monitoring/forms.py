"""The form for a monitoring rule. The actions validate the values."""

from functools import cached_property
from typing import Any

from django import forms

from catalog.models import Artifact, Project
from common.forms.numbers import NumberField, Percent
from common.text_lists import join_first
from deployments.executors.fields import PLAIN_TEXT_ATTRS
from integrations.monitoring.evaluation import load_recent_numbers
from integrations.monitoring.models import (
    MAX_METRIC_LENGTH,
    MAX_NAME_LENGTH,
    REACTIONS,
    ReportKind,
)
from models_registry.models import Severity
from releases.forms.policy_rules.fields import check_scale
from releases.models.evidence import MAX_REPORT_NAME_LENGTH
from releases.policy_names.result import suggest_spelling

_PLAIN_TEXT = forms.TextInput(attrs=PLAIN_TEXT_ATTRS)


class _LimitField(NumberField):
    def __init__(self, label: str) -> None:
        super().__init__(label=label, required=False, decimals=True, percent=Percent.FRACTION)

    def clean(self, value: Any) -> float | None:
        number = super().clean(value)
        return None if number is None else float(number)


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
    minimum = _LimitField(label="Minimum")
    maximum = _LimitField(label="Maximum")
    max_silence_hours = NumberField(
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
        self.project = project
        names = [(row.name, row.display_name) for row in Artifact.objects.filter(project=project)]
        self.fields["artifact"].choices = names  # type: ignore[attr-defined]  # a ChoiceField
        self.fields["name"].disabled = initial is not None

    def clean(self) -> None:
        if metric := self.cleaned_data.get("metric"):
            for name in ("minimum", "maximum"):
                check_scale(self, name, metric, [self._recent_numbers.get(metric)])

    @property
    def metric_note(self) -> str:
        """The metric's latest value, which shows the scale that its limits need."""
        metric = self._get_value("metric")
        value = self._recent_numbers.get(metric)
        return "" if value is None else f"The latest {metric} is {value:.6g}."

    @property
    def metric_warning(self) -> str:
        metric, known = self._get_value("metric"), self._recent_numbers
        if not metric or not known or metric in known:
            return ""
        advice = suggest_spelling(metric, known) or f" They have {join_first(sorted(known))}."
        return f"No recent report has the metric {metric}.{advice}"

    @cached_property
    def _recent_numbers(self) -> dict[str, float]:
        source = map(self._get_value, ("artifact", "evidence", "report"))
        return load_recent_numbers(self.project.pk, *source) if self._get_value("metric") else {}

    def _get_value(self, name: str) -> str:
        return str(self[name].value() or "").strip().replace("\0", "")
