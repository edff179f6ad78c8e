"""Parser for `gatehouse.fairness/v1`: aggregated model metrics per group, never individual rows.

Gatehouse compares the groups itself instead of trusting uploaded ratios. For each attribute and
metric it computes the lowest and highest value, their ratio and their difference.
"""

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from decimal import ROUND_FLOOR, Decimal
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.facts.metric_names import METRIC_NAME_PATTERN
from report_formats.kind import Kind, as_mapping
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.strict_json import read_json
from report_formats.port import Facts, Parsed
from report_formats.sniffing import ReportPreview

REPORT_SCHEMA_ID: Final = "gatehouse.fairness/v1"
MAX_REPORT_BYTES: Final = 1024 * 1024
MAX_SLICES: Final = 500
MAX_METRICS: Final = 50
MAX_STRING_LENGTH: Final = 100
# Metrics that must be between 0 and 1.
RATE_METRICS: Final = frozenset(
    {"selection_rate", "tpr", "fpr", "tnr", "fnr", "accuracy", "precision", "recall", "prevalence"}
)
_REPORT_FIELDS: Final = frozenset({"schema", "model", "dataset", "slices", "reference"})
_SLICE_FIELDS: Final = frozenset({"attribute", "value", "n", "metrics"})
_DECIMAL_PLACES: Final = 6
_MAX_NAMES_IN_SUMMARY: Final = 5


@dataclass(frozen=True, slots=True)
class _Slice:
    attribute: str
    value: str
    n: int
    metrics: Mapping[str, float]

    def facts(self) -> dict[str, Json]:
        return {
            "attribute": self.attribute,
            "value": self.value,
            "n": self.n,
            "metrics": dict(self.metrics),
        }


class FairnessParser(Kind):
    """The `fairness` evidence kind.

    For each attribute, the `attributes` fact has `slices`, `lowest_n` and `metrics`. Each metric
    has `lowest`, `highest`, `ratio`, `difference`, `lowest_slice` and `highest_slice`.
    """

    kind = "fairness"
    version = "1"
    title = "Fairness metrics"
    report = "fairness report"
    hint = "Fairness: model metrics for each group"
    facts = {
        "slices": "the slices, as uploaded",
        "attributes": "by attribute: slices, lowest_n and metrics",
        "lowest_n": "sample count of the smallest slice",
        "model": "the model name, as uploaded",
        "dataset": "the dataset, as uploaded",
        "reference": "the reference group, as uploaded",
        "undefined": "metrics without a value",
    }
    facts_for_rules = frozenset({"attributes"})

    def looks_like(self, look: ReportPreview) -> bool:
        return look.members.get("schema") == REPORT_SCHEMA_ID

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_json(stream, limit=min(limit, MAX_REPORT_BYTES), finite=False)
        if not isinstance(document, Mapping) or document.get("schema") != REPORT_SCHEMA_ID:
            raise EvidenceRejected(
                f'A fairness report must be a JSON object with "schema": "{REPORT_SCHEMA_ID}".'
            )
        _reject_unknown_fields(document, _REPORT_FIELDS, "The fairness report")
        undefined: list[str] = []
        slices = _parse_slices(document.get("slices"), undefined)
        attributes = _summarize_attributes(slices)
        facts: dict[str, Json] = {
            "model": _require_string(document.get("model", ""), "model"),
            "dataset": _parse_string_fields(document.get("dataset"), "dataset", ("name", "digest")),
            "reference": _parse_string_fields(
                document.get("reference"), "reference", ("attribute", "value")
            ),
            "slices": [group.facts() for group in slices],
            "attributes": attributes,
            "undefined": list(undefined),
        }
        if slices:
            facts["lowest_n"] = min(group.n for group in slices)
        return Parsed(
            _evaluate_outcome(slices, attributes), facts, _format_summary(slices, attributes)
        )

    def speaks_of(self, facts: Facts) -> frozenset[str]:
        """Return the attribute names."""
        return frozenset(as_mapping(facts["attributes"]))


def _evaluate_outcome(slices: Sequence[_Slice], attributes: Mapping[str, Json]) -> EvidenceOutcome:
    """Pass if the report has slices to compare. Policies decide which differences are acceptable."""
    compared = any(len(_filter_by_attribute(slices, name)) > 1 for name in attributes)
    measured = any(group.metrics for group in slices)
    return EvidenceOutcome.PASS if compared and measured else EvidenceOutcome.INCONCLUSIVE


def _format_summary(slices: Sequence[_Slice], attributes: Mapping[str, Json]) -> str:
    if not slices:
        return "The report has no slices, so nothing was measured."
    count = "1 slice" if len(slices) == 1 else f"{len(slices)} slices"
    names = list(attributes)
    name_list = ", ".join(truncate_line(name, 40) for name in names[:_MAX_NAMES_IN_SUMMARY])
    more = (
        f" and {len(names) - _MAX_NAMES_IN_SUMMARY} more"
        if len(names) > _MAX_NAMES_IN_SUMMARY
        else ""
    )
    min_samples = min(group.n for group in slices)
    summary = f"{count} by {name_list}{more}; the smallest has {min_samples} samples."
    if not any(group.metrics for group in slices):
        return f"{summary} No slice has a metric value."
    if all(len(_filter_by_attribute(slices, name)) == 1 for name in attributes):
        return f"{summary} Each attribute has only one slice, so there is nothing to compare."
    return summary


def _parse_slices(entries: Json, undefined: list[str]) -> list[_Slice]:
    if not isinstance(entries, list):
        raise EvidenceRejected("A fairness report must have a list named slices.")
    if len(entries) > MAX_SLICES:
        raise EvidenceRejected(f"The report has more than {MAX_SLICES} slices.")
    slices = [_parse_slice(group, index, undefined) for index, group in enumerate(entries)]
    seen: set[tuple[str, str]] = set()
    for group in slices:
        if (group.attribute, group.value) in seen:
            raise EvidenceRejected(
                "The slice "
                f"{truncate_line(group.attribute, 60)}={truncate_line(group.value, 60)} is "
                "listed twice."
            )
        seen.add((group.attribute, group.value))
    return slices


def _parse_slice(entry: Json, index: int, undefined: list[str]) -> _Slice:
    path = f"slices[{index}]"
    if not isinstance(entry, Mapping):
        raise EvidenceRejected(f"{path} must be an object with attribute, value, n and metrics.")
    _reject_unknown_fields(entry, _SLICE_FIELDS, path)
    attribute = _require_string(entry.get("attribute"), f"{path}.attribute", required=True)
    value = _require_string(entry.get("value"), f"{path}.value", required=True)
    n = entry.get("n")
    if isinstance(n, bool) or not isinstance(n, int) or n < 0:
        raise EvidenceRejected(f"{path}.n must be the sample count, as a non-negative integer.")
    metrics = entry.get("metrics")
    if not isinstance(metrics, Mapping) or len(metrics) > MAX_METRICS:
        raise EvidenceRejected(
            f"{path}.metrics must be an object with at most {MAX_METRICS} numeric values."
        )
    numbers: dict[str, float] = {}
    for name, number in metrics.items():
        parsed = _parse_metric(name, number, path)
        if parsed is None:
            undefined.append(f"{name} of {attribute}={value}")
        else:
            numbers[name] = parsed
    return _Slice(attribute, value, n, numbers)


def _parse_metric(name: str, number: Json, path: str) -> float | None:
    """Validate a metric and return its value, or None if it is null or NaN."""
    if not METRIC_NAME_PATTERN.fullmatch(name):
        raise EvidenceRejected(
            f"{path} has the invalid metric name {truncate_line(ascii(name), 60)}. Use letters, digits and "
            "underscores, and do not start with a digit."
        )
    if number is None or (isinstance(number, float) and math.isnan(number)):
        return None
    if isinstance(number, bool) or not isinstance(number, int | float):
        raise EvidenceRejected(f"{path}.metrics.{name} must be a number.")
    if math.isinf(number) or (name in RATE_METRICS and not 0 <= number <= 1):
        raise EvidenceRejected(
            f"{path}.metrics.{name} is {number}. Values must be finite, and rates must be between 0 and 1."
        )
    return float(number)


def _summarize_attributes(slices: Sequence[_Slice]) -> dict[str, Json]:
    names = dict.fromkeys(group.attribute for group in slices)
    return {name: _summarize_attribute(_filter_by_attribute(slices, name)) for name in names}


def _summarize_attribute(slices: Sequence[_Slice]) -> dict[str, Json]:
    values: dict[str, list[tuple[float, str]]] = defaultdict(list)
    for group in slices:
        for name, number in group.metrics.items():
            values[name].append((number, group.value))
    spreads = {
        name: _compute_spread(measurements)
        for name, measurements in values.items()
        if len(measurements) > 1
    }
    return {
        "slices": len(slices),
        "lowest_n": min(group.n for group in slices),
        "metrics": spreads,
    }


def _compute_spread(measurements: Iterable[tuple[float, str]]) -> dict[str, Json]:
    """Return the lowest and highest value, their difference and, if defined, their ratio."""
    ordered = sorted(measurements)
    (lowest, lowest_slice), (highest, highest_slice) = ordered[0], ordered[-1]
    spread: dict[str, Json] = {
        "lowest": lowest,
        "highest": highest,
        "difference": round(highest - lowest, _DECIMAL_PLACES),
        "lowest_slice": lowest_slice,
        "highest_slice": highest_slice,
    }
    if highest > 0:
        # Round down so that 0.7999999 fails the four-fifths rule. Use Decimal so that 0.56 / 0.7 is
        # exactly 0.8.
        ratio = Decimal(repr(lowest)) / Decimal(repr(highest))
        spread["ratio"] = float(ratio.quantize(Decimal("1e-6"), ROUND_FLOOR))
    return spread


def _filter_by_attribute(slices: Iterable[_Slice], attribute: str) -> list[_Slice]:
    return [group for group in slices if group.attribute == attribute]


def _reject_unknown_fields(fields: Mapping[str, Json], allowed: frozenset[str], label: str) -> None:
    """Reject unknown fields. This also prevents uploads of row-level personal data."""
    for name in fields:
        if name not in allowed:
            raise EvidenceRejected(
                f"{label} has the unknown field {truncate_line(ascii(name), 60)}. Allowed fields: "
                f"{', '.join(sorted(allowed))}."
            )


def _parse_string_fields(value: Json, path: str, names: tuple[str, ...]) -> dict[str, Json]:
    if value is None:
        return {}
    if not isinstance(value, Mapping):
        raise EvidenceRejected(f"{path} must be an object with {' and '.join(names)}.")
    _reject_unknown_fields(value, frozenset(names), path)
    return {name: _require_string(value[name], f"{path}.{name}") for name in names if name in value}


def _require_string(value: Json, path: str, *, required: bool = False) -> str:
    if (
        not isinstance(value, str)
        or len(value) > MAX_STRING_LENGTH
        or (required and not value.strip())
    ):
        raise EvidenceRejected(
            f"{path} must be a string of at most {MAX_STRING_LENGTH} characters."
        )
    return value
