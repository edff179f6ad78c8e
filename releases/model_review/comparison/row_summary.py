"""A changed model's leading score beside the champion's, as stored for lists."""

from collections.abc import Iterator, Sequence
from decimal import Decimal
from typing import Final, TypedDict

from releases.gates.comparison import format_decimal
from releases.gates.measurements import MetricMeasurement
from releases.model_review.comparison.comparison import ModelVersionComparison

_SIGNIFICANT_DIGITS: Final = 5


class ScoreSummary(TypedDict):
    """``champion`` is empty without its value, and ``champion_dataset`` if it is the same."""

    version: str
    metric: str
    value: str
    dataset: str
    champion: str
    champion_dataset: str


def summarize_scores(comparisons: Sequence[ModelVersionComparison]) -> Iterator[ScoreSummary]:
    for comparison in (row for row in comparisons if not row.is_same):
        row = next((row for row in comparison.scores if row.challenger), None)
        if row is None or row.challenger is None:
            continue
        yield ScoreSummary(
            version=str(comparison.challenger.version),
            metric=row.challenger.metric,
            value=format_score(row.challenger),
            dataset=row.challenger.data_label,
            champion=format_score(row.champion) if row.champion else "",
            champion_dataset=row.champion.data_label if row.champion and row.on_other_data else "",
        )


def format_score(score: MetricMeasurement) -> str:
    """Shorten the decimals, but never the whole part."""
    if score.value is None:
        return score.raw_value or "not a number"
    decimals = max(_SIGNIFICANT_DIGITS - 1 - score.value.adjusted(), 0)
    return format_decimal(Decimal(f"{score.value:.{decimals}f}"))
