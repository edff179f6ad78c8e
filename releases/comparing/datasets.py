"""Collect a version's training datasets from its MLflow run, dvc.lock and dataset reports."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import orjson

from models_registry.models import ModelVersion
from releases.models import Evidence
from releases.parsers.pins import ALGORITHMS, NONE, STRENGTHS, WEAK, algorithm_of

MLFLOW: Final = "MLflow run"
SAID_BY: Final[Mapping[str, str]] = {"datasets": "dataset report", "dvc": "dvc.lock"}
SOURCE: Final = "source"
MADE: Final = "made"


@dataclass(frozen=True, slots=True, kw_only=True)
class Pin:
    """A digest that identifies the state of a dataset.

    Attributes:
        algorithm: A key of ``ALGORITHMS``, or an empty string if there is no digest.
        strength: How reliably the digest identifies the content: strong, weak or none.
        reported_by: The display name of the source: the MLflow run, dvc.lock or report.
    """

    digest: str
    algorithm: str
    strength: str
    said_by: str

    @property
    def proves(self) -> str:
        """A short description of what equal digests prove."""
        return ALGORITHMS[self.algorithm].proves

    @property
    def rank(self) -> tuple[int, bool]:
        """A sort key that is higher for more reliable digests."""
        return STRENGTHS.index(self.strength), ALGORITHMS[self.algorithm].is_cryptographic


@dataclass(frozen=True, slots=True, kw_only=True)
class Dataset:
    """A dataset reported by at least one source.

    Attributes:
        context: Its purpose, such as training. Empty if unknown.
        role: Whether it is an external input or the output of a pipeline stage.
        pins: Its digests, strongest first.
        path: Its path in dvc.lock, if any.
        details: Further information, such as the operation that created a table version.
    """

    name: str
    pins: tuple[Pin, ...]
    context: str = ""
    source: str = ""
    role: str = SOURCE
    path: str = ""
    details: str = ""

    @property
    def best(self) -> Pin:
        """The strongest digest."""
        return self.pins[0]

    @property
    def key(self) -> tuple[str, str]:
        """Identifies the dataset across versions."""
        return self.name, self.context


def datasets_of(record: ModelVersion | None, reports: Sequence[Evidence]) -> list[Dataset]:
    """Return the datasets, MLflow's first, merging those that several sources report."""
    index = _Found()
    for dataset in _of_run(record) if record else ():
        index.add(dataset)
    for report in reports:
        for dataset in _of_report(report):
            index.add(dataset)
    return index.datasets


class _Found:
    """Merge datasets. They are indexed by name and last URI segment, as there can be thousands."""

    def __init__(self) -> None:
        self.datasets: list[Dataset] = []
        self._near: dict[str, list[int]] = defaultdict(list)

    def add(self, new: Dataset) -> None:
        """Add a dataset, or merge its digest into the one it matches."""
        candidates = self._near[new.name] + self._near[_last_of(new.name)]
        matches = {index for index in candidates if _is_named_otherwise(self.datasets[index], new)}
        if len(matches) == 1:
            index = matches.pop()
            self.datasets[index] = _joined(self.datasets[index], new)
            return
        for key in {new.name, _last_of(new.source)} - {""}:
            self._near[key].append(len(self.datasets))
        self.datasets.append(new)


def _of_run(record: ModelVersion) -> Iterator[Dataset]:
    # MLflow names every unnamed dataset "dataset", so equal names do not imply equal data.
    rows: Mapping[tuple[str, str, str], Mapping[str, Any]] = {
        (dataset["name"], dataset.get("context", ""), dataset.get("digest", "")): dataset
        for dataset in record.datasets
    }
    for (name, context, digest), row in rows.items():
        pins = [_pin_of_run(digest, row.get("strength", NONE))]
        if row.get("said"):
            pins.append(_pin_of_run(row["said"], WEAK))
        yield Dataset(
            name=name, context=context, source=_address(row.get("source", "")), pins=tuple(pins)
        )


def _pin_of_run(digest: str, strength: str) -> Pin:
    algorithm = algorithm_of(digest, strength=strength)
    return Pin(digest=digest, algorithm=algorithm, strength=strength, said_by=MLFLOW)


def _of_report(report: Evidence) -> Iterator[Dataset]:
    for entry in report.facts["datasets"]:
        pin = Pin(
            digest=entry["digest"],
            algorithm=entry["algorithm"],
            strength=entry["strength"],
            said_by=SAID_BY[report.kind],
        )
        yield Dataset(
            name=entry["name"],
            context=entry.get("context", ""),
            source=entry.get("source", ""),
            role=entry["role"],
            path=entry["name"] if report.kind == "dvc" else "",
            pins=(pin,),
            details=_details(entry),
        )


def _details(entry: Mapping[str, Any]) -> str:
    delta = entry.get("delta")
    if delta:
        parts = [f"version {delta['version']}", delta["operation"], delta["timestamp"][:10]]
        return ", ".join(part for part in parts if part)
    made_by = entry.get("made_by")
    return f"created by {', '.join(made_by)}" if made_by else ""


def _joined(old: Dataset, new: Dataset) -> Dataset:
    pins = sorted((*old.pins, *new.pins), key=lambda pin: pin.rank, reverse=True)
    return replace(
        old,
        pins=tuple(pins),
        role=new.role if old.role == SOURCE else old.role,
        path=old.path or new.path,
        details=old.details or new.details,
        source=old.source or new.source,
    )


def _is_named_otherwise(old: Dataset, new: Dataset) -> bool:
    """Return whether two different sources report the same dataset. One source's entries never merge."""
    sources = {pin.said_by for pin in old.pins}
    return _is_same(old, new) and not any(pin.said_by in sources for pin in new.pins)


def _is_same(old: Dataset, new: Dataset) -> bool:
    """Match by name and context, or by a DVC path that is a suffix of the MLflow URI."""
    if old.name == new.name:
        return not (old.context and new.context) or old.context == new.context
    return old.source == new.name or old.source.endswith(f"/{new.name}")


def _last_of(uri: str) -> str:
    return uri.rpartition("/")[2]


def _address(source: str) -> str:
    """Extract the URI from an MLflow dataset source, which is either JSON or plain text."""
    if not source.startswith("{"):
        return source
    try:
        document = orjson.loads(source)
    except orjson.JSONDecodeError:
        return source
    values = [document.get(name) for name in ("uri", "url", "path", "delta_table_name")]
    return next((value for value in values if isinstance(value, str) and value), source)
