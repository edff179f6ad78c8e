"""The form for a gate of any type."""

from collections.abc import Sequence
from decimal import Decimal
from typing import Any, Final

from django import forms

from catalog.forms.suggestions import DatalistInput
from catalog.models import ArtifactKind, RiskTier
from common.forms.lists import ListField
from common.forms.numbers import NumberField
from releases.forms.policy_draft import get_rule_title
from releases.forms.policy_rules.base import (
    Path,
    RuleForm,
    build_checkboxes,
)
from releases.forms.policy_rules.expressions import (
    build_expression_fields,
    list_limited_facts,
    update_expression,
    update_title,
)
from releases.forms.policy_rules.fields import (
    ArtifactsField,
    DecimalTextField,
    LicensesField,
    PercentField,
    RelativeToleranceField,
    ToleranceField,
    check_scale,
    is_fraction,
)
from releases.forms.policy_time_limits import MAX_HOURS
from releases.gates import Gate
from releases.gates.reproducibility import CHECK_TITLES
from releases.model_review.imported_metrics import sort_metric_names
from releases.policy.document import Policy
from releases.policy.document.document import DEFAULT_MIN_GROUP_SIZE
from releases.policy_names.recent_builds import RecentBuilds

DIRECTIONS: Final = [("True", "Higher is better"), ("False", "Lower is better")]
FLOOR_HELP: Final = "The worst acceptable value. If lower is better, this is the maximum."
TOLERANCE_HELP: Final = "How much worse than the deployed version it may be, in the metric's unit."
_NAMES_IN_HELP: Final = 8


class GateForm(RuleForm):
    def __init__(
        self, data: Any, document: dict[str, Any], path: Path, builds: RecentBuilds
    ) -> None:
        super().__init__(data, document, path, builds)
        self.heading = get_rule_title(self.rule)
        gate = Policy.from_document(document).gates[int(path[1])]
        self.add(
            forms.CharField(
                label="Title",
                required=False,
                help_text="Approvers see it, so keep it true to the limits.",
            ),
            "title",
        )
        self._selector = gate.applies_to
        simple = build_expression_fields(gate)
        for name, field in simple.items():
            self.add(field, name=name)
        if gate.compare:
            self._add_comparison(() if gate.evidence else self._list_metrics())
        elif gate.fairness:
            self._add_fairness()
        elif gate.reproducibility:
            self._add_reproducibility()
        elif gate.licenses:
            self._add_licenses()
        elif gate.expression:
            self.start_section("More options" if simple else "")
            self.add(_ExpressionField(label="Expression", help_text="In CEL."), "expression")
        self.start_section("")
        self._add_choice("If the gate fails", "on_fail", block="Block the change", warn="Only warn")
        self._add_options(gate)

    def _add_choice(self, label: str, *path: str, **choices: str) -> None:
        """The first choice is the document's default."""
        self.add(
            forms.ChoiceField(label=label, choices=choices.items(), initial=next(iter(choices))),
            *path,
        )

    def _list_metrics(self) -> list[str]:
        """Return the recent metrics of the artifacts that the gate checks, with the usual scores first."""
        rows = self.builds.iter_measurements(self._selector)
        return sort_metric_names(row.metric for row in rows if not row.slice)

    def _add_comparison(self, names: Sequence[str]) -> None:
        rows = self.rule["compare"]["metrics"]
        rows.append({"greater_is_better": True})
        for index, row in enumerate(rows):
            self._add_metric(index, row, names)
        self.start_section("More options")
        self._add_choice(
            "If no version is deployed yet",
            "compare",
            "no_champion",
            block="Block the change",
            **{"pass": "Check only the floor"},
        )
        self._add_choice(
            "If the scores cannot be compared",
            "compare",
            "not_comparable",
            block="Block the change",
            warn="Check the floor, and show a serious risk",
        )
        self._add_choice(
            "If an unchanged or restored version fails",
            "compare",
            "deployed_versions",
            block="Block the change",
            warn="Only warn",
        )

    def _add_metric(self, index: int, row: dict[str, Any], names: Sequence[str]) -> None:
        path = ("compare", "metrics", index)
        self.start_section(
            (f"Metric {index + 1}: {row['metric']}" if index else "")
            if "metric" in row
            else "Add a metric"
        )
        widget = DatalistInput()
        widget.suggestions = [(name, name) for name in names]
        hints = [f"Recent metrics include {', '.join(names[:_NAMES_IN_HELP])}."] if names else []
        hints += ["Clear the name to remove this metric."] if "metric" in row else []
        name = forms.CharField(
            label="Metric", required=False, widget=widget, help_text=" ".join(hints)
        )
        name.is_needed = True  # type: ignore[attr-defined]  # for components/field.html
        self.add(name, *path, "metric")
        direction = forms.TypedChoiceField(
            label="Direction", choices=DIRECTIONS, coerce=lambda value: str(value) == "True"
        )
        self.add(direction, *path, "greater_is_better")
        self.add(DecimalTextField(label="Floor", help_text=FLOOR_HELP), *path, "threshold")
        hint = f"{TOLERANCE_HELP} A negative number requires an improvement."
        self.add(ToleranceField(label="Tolerance", help_text=hint), *path, "min_absolute_change")
        if not index and not row.keys() & {"min_relative_change", "dataset", "slice"}:
            self.start_section("More options")
        hint = "As a share of the deployed version's value, such as 2% or 0.02."
        self.add(RelativeToleranceField(help_text=hint), *path, "min_relative_change")
        for key, hint in (
            ("dataset", "By default, every dataset must pass."),
            ("slice", "For example: region=*"),
        ):
            self.add(forms.CharField(label=key.title(), required=False, help_text=hint), *path, key)

    def _add_fairness(self) -> None:
        hint = (
            "For example: sex, age. If empty, all attributes in the fairness report are compared."
        )
        fields = {
            "attributes": ListField(label="Attributes", help_text=hint, allows_spaces=True),
            "metric": forms.CharField(label="Metric", initial="selection_rate"),
            "min_ratio": DecimalTextField(
                label="Minimum ratio between groups",
                min_value=0,
                max_value=1,
                help_text="0.8 if both limits are empty.",
            ),
            "max_difference": DecimalTextField(
                label="Maximum difference between groups", min_value=0
            ),
            "min_n": NumberField(
                label="Minimum group size", min_value=1, initial=DEFAULT_MIN_GROUP_SIZE
            ),
        }
        for name, field in fields.items():
            self.add(field, "fairness", name)
        self._add_choice(
            "Smaller groups",
            "fairness",
            "small_slices",
            block="Block the change",
            leave_out="Ignore them",
        )

    def _add_reproducibility(self) -> None:
        checks = build_checkboxes("Checks", CHECK_TITLES.items(), required=True)
        checks.initial = list(CHECK_TITLES)
        self.add(checks, "reproducibility", "checks")
        self._add_choice(
            "Dataset digests",
            "reproducibility",
            "dataset_strength",
            strong="Must cover all data",
            weak="Accept MLflow's default",
        )

    def _add_licenses(self) -> None:
        hint = "SPDX identifiers or names, such as AGPL-3.0, GPL-* or Apache License 2.0."
        self.add(LicensesField(label="Allowed licenses"), "licenses", "allow")
        self.add(LicensesField(label="Denied licenses", help_text=hint), "licenses", "deny")
        hint = "Package URLs without a version, such as pkg:npm/left-pad."
        self.add(ListField(label="Exempt packages", help_text=hint), "licenses", "except")
        self._add_choice(
            "Unknown licenses", "licenses", "unknown", block="Block the change", allow="Allow them"
        )

    def _add_options(self, gate: Gate) -> None:
        self.start_section("More options")
        if gate.reads_reports:
            self.add(
                forms.BooleanField(label="Require evidence from CI", required=False), "require_ci"
            )
        if gate.evidence:
            self.add(
                NumberField(
                    label="Maximum age of a report (hours)",
                    required=False,
                    min_value=1,
                    max_value=MAX_HOURS,
                ),
                "max_age_hours",
            )
        self.add(forms.CharField(label="Advice when it fails", required=False), "satisfied_by")
        self.start_section("Artifacts to check")
        hint = "Select none to include all."
        self.add(build_checkboxes("Kinds", ArtifactKind.choices, hint), "applies_to", "kinds")
        self.add(ArtifactsField(self.builds, label="Names"), "applies_to", "artifacts")
        self.add(
            build_checkboxes("Model risk tiers", RiskTier.choices, hint),
            "applies_to",
            "model_risk_tiers",
        )

    def clean(self) -> None:
        limits = dict(list_limited_facts(self.rule.get("expression", "")))
        for index in range(len(self.rule.get("compare", {}).get("metrics", ()))):
            prefix = f"compare_metrics_{index}"
            metric = self.cleaned_data.get(f"{prefix}_metric", "")
            limits |= {f"{prefix}_threshold": metric, f"{prefix}_min_absolute_change": metric}
        for name, metric in limits.items():
            if name in self.changed_data and not isinstance(self.fields[name], PercentField):
                rows = self.builds.iter_measurements(self._selector)
                values = (row.value for row in rows if row.metric == metric)
                check_scale(self, name, metric, values)
        difference = Decimal(self.cleaned_data.get("fairness_max_difference") or 0)
        if difference > 1 and is_fraction(self.cleaned_data.get("fairness_metric", "")):
            message = "Rates are between 0 and 1. Add a percent sign, or enter a fraction."
            self.add_error("fairness_max_difference", message)
        super().clean()

    def _update_title(self, changed: dict[str, Any]) -> None:
        """A title that the user typed is applied afterwards."""
        for name, limit in changed.items():
            if name.startswith("limit_") and "title" in self.rule:
                self.rule["title"] = update_title(self.rule["title"], self[name].initial, limit)

    def apply_changes(self) -> None:
        if original := self.rule.get("expression"):
            changed = {name: self.cleaned_data[name] for name in self.changed_data}
            self.rule["expression"] = update_expression(original, changed)
            self._update_title(changed)
            if "expression" in changed and self.rule["expression"] != original:
                raise forms.ValidationError("Change the expression or the fields above, not both.")
        super().apply_changes()
        if compare := self.rule.get("compare"):
            added = compare["metrics"][-1]
            rows = compare["metrics"] = [row for row in compare["metrics"] if "metric" in row]
            if not rows or (len(added) > 1 and "metric" not in added):
                raise forms.ValidationError("Enter the name of the metric.")
            for row in rows:
                if not row.keys() & {"threshold", "min_absolute_change", "min_relative_change"}:
                    raise forms.ValidationError(
                        f"Enter a floor or a tolerance for {row['metric']}."
                    )


class _ExpressionField(forms.CharField):
    widget = forms.Textarea({"rows": 3, "class": "gh-mono", "spellcheck": "false"})

    def to_python(self, value: Any) -> str:
        return (super().to_python(value) or "").replace("\r\n", "\n")

    def has_changed(self, initial: Any, data: Any) -> bool:
        return super().has_changed(self.to_python(initial), data)
