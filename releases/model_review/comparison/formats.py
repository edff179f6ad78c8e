"""How the numbers, digests and results of a comparison are written."""

from collections import Counter
from collections.abc import Iterable
from decimal import Decimal
from typing import Final

from releases.gates.comparison import format_decimal
from releases.gates.measurements import MetricMeasurement
from releases.model_review.comparison.comparison import (
    MetricChange,
    MetricComparisonRow,
)

EMPTY_CELL: Final = "–"  # noqa: RUF001 -- intentional en dash
_HASH_ALGORITHMS: Final = frozenset({"sha256", "sha512", "md5", "md5-dos2unix"})
_SHORT_DIGEST_LENGTH: Final = 12
TONES: Final = {MetricChange.BETTER: "good", MetricChange.WORSE: "bad"}
_NOT_COMPARABLE: Final = "not comparable"
_CHANGE_LABELS: Final = {
    MetricChange.BETTER: "better",
    MetricChange.WORSE: "worse",
    MetricChange.SAME: "unchanged",
    MetricChange.DIFFERENT: "different",
    MetricChange.ONLY_CHALLENGER: "only in this version",
    MetricChange.ONLY_CHAMPION: "not in this version",
}


def get_change_label(line: MetricComparisonRow) -> str:
    return _NOT_COMPARABLE if line.on_other_data else _CHANGE_LABELS[line.change]


def summarize_metrics(lines: Iterable[MetricComparisonRow]) -> str:
    labels = Counter(map(get_change_label, lines))
    in_order = (*_CHANGE_LABELS.values(), _NOT_COMPARABLE)
    return ", ".join(f"{labels[label]} {label}" for label in in_order if labels[label])


def shorten_digest(digest: str, source: str) -> str:
    """Shorten a digest for display. The report and the API contain the full value."""
    if digest.startswith("delta:"):
        table, _, version = digest.removeprefix("delta:").rpartition("@")
        return f"version {version} of table {table[:8]}…"
    if digest.partition(":")[0] in _HASH_ALGORITHMS:
        name, _, value = digest.partition(":")
        return f"{name}:{value[:_SHORT_DIGEST_LENGTH]}…"
    return digest or ("no digest" if source else "")


def format_measure(measure: MetricMeasurement | None) -> str:
    if measure is None:
        return EMPTY_CELL
    return (
        (measure.raw_value or "not a number")
        if measure.value is None
        else format_value(measure.value)
    )


def format_value(value: Decimal | None) -> str:
    return EMPTY_CELL if value is None else format_decimal(value)


def format_signed(value: Decimal | None) -> str:
    if value is None:
        return ""
    text = format_decimal(abs(value))
    # A minus sign as wide as the plus, so that columns line up.
    return f"+{text}" if value > 0 else f"−{text}" if value < 0 else "0"  # noqa: RUF001 -- minus sign


def format_percent(value: Decimal) -> str:
    return f"{value:.2f}%"
