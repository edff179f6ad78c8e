"""Let an expression gate on the kind ``metrics`` read the values in the model's registry.

The expression must be true for each dataset. A metric that was not measured on that dataset has its value
from a report or another dataset, so that one expression can combine accuracy and latency.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from functools import cached_property
from typing import Any

from releases.gates.evaluate import combine_outcomes
from releases.gates.gate import METRICS_KIND, Gate, GateItem, GateOutcome, GateReport
from releases.gates.measurements import (
    MetricMeasurement,
    MetricMeasurementSet,
    ReplacedFailure,
    float_to_decimal,
)
from releases.gates.messages import suggest_logging
from releases.gates.references import get_referenced_fields
from releases.states import GateVerdict
from report_formats.errors import EvidenceRejected
from report_formats.facts.metric_names import normalize_metric_name
from report_formats.outcomes import EvidenceOutcome

Evaluate = Callable[[Sequence[GateReport]], GateOutcome]
_Values = dict[str, MetricMeasurement]


@dataclass(frozen=True)
class RegistryMetricCheck:
    """One expression gate, with an item's uploaded metrics reports and its registry values."""

    gate: Gate
    item: GateItem
    reports: Sequence[GateReport]
    measures: MetricMeasurementSet
    has_manual_reports: bool = False

    @property
    def measurements(self) -> list[MetricMeasurement]:
        """The registry values that the gate reads."""
        return [row for values in self._by_dataset for row in values.values()]

    def evaluate(self, evaluate: Evaluate) -> GateOutcome:
        """Return the worst result of the reports and of each dataset."""
        if invalid := next((row for row in self.measurements if row.value is None), None):
            message = f"{invalid.label} is {invalid.raw_value} in the {invalid.source}."
            return GateOutcome.for_item(
                self.item, GateVerdict.INCONCLUSIVE, message, suggest_logging(invalid.name)
            )
        outcomes = [evaluate(self._build_reports({}))] if self.reports else []
        for values in self._by_dataset:
            outcome = evaluate(self._build_reports(values))
            if dataset := next(iter(values.values())).dataset_label:
                noted = outcome.with_note(after=f"Dataset: {dataset}.")
                outcome = replace(outcome, explanation=noted.description, layout=noted.layout)
            if outcome.outcome == self.gate.failure_verdict and not self.gate.satisfied_by:
                outcome = replace(outcome, satisfied_by="Use a version that meets the requirement.")
            outcomes.append(outcome)
        return combine_outcomes(outcomes)

    def find_replaced_failures(self, evaluate: Evaluate) -> Iterator[ReplacedFailure]:
        """Yield the earlier values with which the gate, which passes now, would fail."""
        if self.reports:
            yield from self._find_failures_in_replaced_reports(evaluate)
        for values in replace(self, has_manual_reports=True)._by_dataset:  # noqa: SLF001 -- the same class
            for name, row in values.items():
                current = self._get_replacement(name, row) or row
                for value in current.earlier:
                    reports = self._build_reports({**values, name: replace(row, value=value)})
                    if evaluate(reports).outcome == self.gate.failure_verdict:
                        yield ReplacedFailure(current, value)

    def _find_failures_in_replaced_reports(self, evaluate: Evaluate) -> Iterator[ReplacedFailure]:
        read = get_referenced_fields(self.gate.expression, "evidence")
        for key in self.measures:
            path = key[0].split(".")
            if read is not None and path[0] not in read:
                continue
            for row in self.measures.get(key, self.gate.dataset):
                if row.is_from_registry:
                    continue
                for value in row.earlier:
                    reports = [
                        replace(report, facts=_replace_fact(report.facts, path, float(value)))
                        for report in self._build_reports({})
                    ]
                    if evaluate(reports).outcome == self.gate.failure_verdict:
                        yield ReplacedFailure(row, value)

    def _get_replacement(self, name: str, row: MetricMeasurement) -> MetricMeasurement | None:
        """Return the value of a report from CI, which replaces a registry value without a dataset."""
        reported = next(
            (report.facts[name] for report in self.reports if name in report.facts), None
        )
        if row.dataset or self.has_manual_reports or not isinstance(reported, int | float):
            return None
        earlier = () if row.value is None else (row.value,)
        return replace(row, value=float_to_decimal(float(reported)), earlier=earlier)

    @cached_property
    def _uploaded(self) -> set[str]:
        return {name for report in self.reports for name in report.facts}

    @cached_property
    def _by_dataset(self) -> list[_Values]:
        read = get_referenced_fields(self.gate.expression, "evidence")
        if (
            self.gate.needs_uploaded_report
        ):  # registry values can fail such a gate, but not satisfy it
            read = frozenset(self._uploaded if read is None else read & self._uploaded)
        groups: dict[tuple[str, int], _Values] = {}
        for key in self.measures:
            names = get_fact_names("__".join(filter(None, key)))
            for name in sorted(names if read is None else names & read):
                for row in self.measures.get(key, self.gate.dataset):
                    if row.is_from_registry and not self._get_replacement(name, row):
                        # val/loss and val_loss have the same name, and both must pass.
                        index = 0
                        while name in groups.setdefault((row.dataset_label, index), {}):
                            index += 1
                        groups[row.dataset_label, index][name] = row
        return list(groups.values())

    @cached_property
    def _defaults(self) -> _Values:
        return {
            name: row
            for values in reversed(self._by_dataset)
            for name, row in values.items()
            if name not in self._uploaded
        }

    def _build_reports(self, values: _Values) -> list[GateReport]:
        rows = self._defaults | values
        facts = {name: float(row.value or 0) for name, row in rows.items()}
        times = [row.measured_at or datetime.min.replace(tzinfo=UTC) for row in rows.values()]
        about = {"dataset": self.gate.dataset} if self.gate.dataset else {}
        reports = self.reports or [
            GateReport(METRICS_KIND, EvidenceOutcome.PASS, about, min(times))
        ]
        return [
            replace(
                report, facts={**report.facts, **facts}, added_at=min([report.added_at, *times])
            )
            for report in reports
        ]


def _replace_fact(facts: Mapping[str, Any], path: Sequence[str], value: float) -> Mapping[str, Any]:
    """Return the facts with another value at the path, if they have one there."""
    name, *rest = path
    if name not in facts or isinstance(facts[name], Mapping) != bool(rest):
        return facts
    return {**facts, name: _replace_fact(facts[name], rest, value) if rest else value}


def get_fact_names(metric: str) -> set[str]:
    """Return the registry's name, and the name that it would have in a report."""
    with suppress(EvidenceRejected):
        return {metric, normalize_metric_name(metric)}
    return {metric}
