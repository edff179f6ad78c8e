"""The metric values of a model version, from all sources."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from typing import TypeAlias

Key: TypeAlias = tuple[str, str]
"""A metric and a slice; the slice is empty for the overall value."""


@dataclass(frozen=True, slots=True)
class Measure:
    """One value of one metric.

    Attributes:
        slice: empty for the overall value, otherwise ``attribute=value``.
        value: None if the tool reported no number; ``raw_value`` then has its text.
        source: a description of the report or system that it came from.
        n: the number of cases, if known.
        dataset: the digest or name of the evaluation data, if known.
        report: the report's name, which distinguishes reports of the same source.
    """

    metric: str
    slice: str
    value: Decimal | None
    source: str
    said: str = ""
    n: int | None = None
    dataset: str = ""
    report: str = ""

    @property
    def key(self) -> Key:
        return self.metric, self.slice

    @property
    def name(self) -> str:
        return f"{self.metric} for {self.slice}" if self.slice else self.metric


def number_of(value: float) -> Decimal:
    """Convert a float to its shortest decimal form, so that 0.1 is exactly 0.1."""
    return Decimal(repr(value))


@dataclass(frozen=True)
class Measures:
    """The measurements of one version; for each key, in order of source priority."""

    by_key: Mapping[Key, Sequence[Measure]] = field(default_factory=dict)

    @classmethod
    def of(cls, measurements: Iterable[Measure]) -> "Measures":
        by_key: dict[Key, list[Measure]] = {}
        for measurement in measurements:
            by_key.setdefault(measurement.key, []).append(measurement)
        return cls(by_key)

    def __iter__(self) -> Iterator[Key]:
        return iter(self.by_key)

    def get(self, key: Key) -> Sequence[Measure]:
        return self.by_key.get(key, ())


def pair_of(
    challenger: Measures, champion: Measures, key: Key
) -> tuple[Measure | None, Measure | None]:
    """Return the two measurements to compare: from the first source that has both, else the first of each."""
    others = {measurement.source: measurement for measurement in reversed(champion.get(key))}
    for measurement in challenger.get(key):
        if measurement.source in others:
            return measurement, others[measurement.source]
    return next(iter(challenger.get(key)), None), next(iter(champion.get(key)), None)


def pairs_of(
    challenger: Measures, champion: Measures, key: Key
) -> list[tuple[Measure | None, Measure | None]]:
    """Return all pairs to compare. If several reports measure the same metric, each one counts."""
    measure, other = pair_of(challenger, champion, key)
    if measure is None:
        return [(None, other)]
    by_report = {
        measurement.report: measurement
        for measurement in champion.get(key)
        if other and measurement.source == other.source
    }
    return [
        (measurement, by_report.get(measurement.report, other))
        for measurement in challenger.get(key)
        if measurement.source == measure.source
    ]
