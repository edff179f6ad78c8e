"""The metric values of a model version, from all sources."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from decimal import Decimal
from typing import Final, NamedTuple

from common.canonical import canonical_digest
from models_registry.display.metric_names import is_cross_validation_score, is_training_metric

_SHORT_DIGEST_LENGTH: Final = 8
SYNONYMS: Final = {"accuracy": "accuracy_score", "accuracy_score": "accuracy"}
"""``mlflow.models.evaluate`` logs scikit-learn's name."""

type MetricKey = tuple[str, str]
"""A metric and a slice; the slice is empty for the overall value."""


@dataclass(frozen=True, slots=True)
class MetricMeasurement:
    """One value of one metric.

    Attributes:
        slice: empty for the overall value, otherwise ``attribute=value``.
        value: None if the tool reported no number; ``raw_value`` then has its text.
        source: a description of the report or system that it came from.
        n: the number of cases, if known.
        dataset: the digest or name of the evaluation data, if known.
        report: the report's name, which distinguishes reports of the same source.
        environment: where it was measured, if the report says so.
        dataset_name: the data's name, if ``dataset`` is its digest.
        earlier: the lowest and the highest result that this value replaced.
    """

    metric: str
    slice: str
    value: Decimal | None
    source: str
    raw_value: str = ""
    n: int | None = None
    dataset: str = ""
    report: str = ""
    environment: str = ""
    dataset_name: str = ""
    is_from_registry: bool = False
    has_training_context: bool = False
    measured_at: datetime | None = None
    earlier: tuple[Decimal, ...] = ()

    @property
    def key(self) -> MetricKey:
        return self.metric, self.slice

    @property
    def name(self) -> str:
        return f"{self.metric} for {self.slice}" if self.slice else self.metric

    @property
    def dataset_label(self) -> str:
        """The dataset for display, such as ``holdout (c4cf349b)``."""
        if not self.dataset_name:
            return self.dataset
        return f"{self.dataset_name} ({self.dataset.rpartition(':')[2][:_SHORT_DIGEST_LENGTH]})"

    @property
    def data_label(self) -> str:
        """Like ``dataset_label``, but never empty."""
        return self.dataset_label or "unnamed data"

    @property
    def label(self) -> str:
        """The name with the dataset."""
        return f"{self.name} on {self.dataset_label}" if self.dataset else self.name

    @property
    def is_on_training_data(self) -> bool:
        return self.has_training_context or (self.dataset_name or self.dataset).lower().startswith(
            "train"
        )

    @property
    def is_held_out(self) -> bool:
        """Whether neither its name nor its dataset says that it was measured on the training data."""
        if is_cross_validation_score(self.metric):
            return True
        return not (is_training_metric(self.metric) or self.is_on_training_data)

    def has_same_data(self, other: MetricMeasurement) -> bool:
        """Compare the digests or, if a value has none, the names.

        Two values without a dataset match. So do two uploaded reports unless both state one.
        """
        if not (self.dataset and other.dataset):
            return self.dataset == other.dataset or not (
                self.is_from_registry or other.is_from_registry
            )
        return (
            self.dataset in {other.dataset, other.dataset_name}
            or other.dataset == self.dataset_name
        )


class ReplacedFailure(NamedTuple):
    """A value that passes a gate, and the one that it replaced, which does not."""

    measurement: MetricMeasurement
    value: Decimal
    champion: str = ""
    """Set if the values are the champion's."""


def digest_values(measurements: Iterable[MetricMeasurement]) -> str:
    """Return a digest of the values alone, without their sources and times."""
    values = sorted([row.name, str(row.value)] for row in measurements)
    return canonical_digest({"measurements": values})


def float_to_decimal(value: float) -> Decimal:
    """Convert a float to its shortest decimal form, so that 0.1 is exactly 0.1."""
    return Decimal(repr(value))


@dataclass(frozen=True)
class MetricMeasurementSet:
    """The measurements of one version; for each key, in order of source priority."""

    by_key: Mapping[MetricKey, Sequence[MetricMeasurement]] = field(default_factory=dict)

    @classmethod
    def of(cls, measurements: Iterable[MetricMeasurement]) -> MetricMeasurementSet:
        by_key: dict[MetricKey, list[MetricMeasurement]] = {}
        for measurement in measurements:
            by_key.setdefault(measurement.key, []).append(measurement)
        return cls(by_key)

    def __iter__(self) -> Iterator[MetricKey]:
        return iter(self.by_key)

    def get(self, key: MetricKey, dataset: str = "") -> Sequence[MetricMeasurement]:
        """Return the key's measurements, optionally on the dataset with this name or digest."""
        rows = self.by_key.get(key, ())
        return [row for row in rows if not dataset or dataset in {row.dataset, row.dataset_name}]

    def find(self, key: MetricKey, dataset: str = "") -> Sequence[MetricMeasurement]:
        """Like ``get``, but without a held-out value, also return those under the metric's other name."""
        rows, (metric, slice_) = self.get(key, dataset), key
        if metric not in SYNONYMS or any(row.is_held_out for row in rows):
            return rows
        return [*rows, *self.get((SYNONYMS[metric], slice_), dataset)]


def pair_measurements(
    challenger: Sequence[MetricMeasurement],
    champion: Sequence[MetricMeasurement],
    *,
    has_manual_reports: bool = False,
) -> list[tuple[MetricMeasurement, MetricMeasurement | None]]:
    """Return each value of one metric that counts, with the champion's value on the same data, if any.

    The values of the first source that both versions have count, and so does every value with a dataset.
    Only a report from CI replaces a registry value without one.
    """
    sources = {_get_source_kind(row) for row in champion}
    kinds = [_get_source_kind(row) for row in challenger]
    source = next((kind for kind in kinds if kind in sources), kinds[0] if kinds else "")
    counted = [
        row
        for row in challenger
        if _get_source_kind(row) == source
        or row.dataset
        or (row.is_from_registry and has_manual_reports)
    ]
    hidden = [row.value for row in challenger if row.is_from_registry and row not in counted]
    replaced = tuple(value for value in hidden if value is not None)
    return [
        (
            row if row.is_from_registry else replace(row, earlier=(*row.earlier, *replaced)),
            _find_counterpart(row, champion),
        )
        for row in counted
    ]


def find_unmatched(
    champion: Sequence[MetricMeasurement], challenger: Sequence[MetricMeasurement]
) -> list[MetricMeasurement]:
    """Return the champion's values on evaluation data that the challenger was not measured on."""
    return [
        row
        for row in champion
        if not row.is_on_training_data and not any(map(row.has_same_data, challenger))
    ]


def _get_source_kind(measurement: MetricMeasurement) -> str:
    return "registry" if measurement.is_from_registry else measurement.source


def _find_counterpart(
    row: MetricMeasurement, champion: Sequence[MetricMeasurement]
) -> MetricMeasurement | None:
    return max(
        filter(row.has_same_data, champion),
        key=lambda other: (
            bool(other.dataset) == bool(row.dataset),
            _get_source_kind(other) == _get_source_kind(row),
            other.report == row.report,
        ),
        default=None,
    )
