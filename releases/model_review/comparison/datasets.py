"""Collect a version's training datasets from its MLflow run, dvc.lock and dataset reports."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import orjson

from models_registry.models import ModelVersion
from releases.models import Evidence
from report_formats.facts.dataset_versions import (
    DIGEST_ALGORITHMS,
    DIGEST_STRENGTHS,
    NONE,
    WEAK,
    detect_digest_algorithm,
)

MLFLOW_SOURCE: Final = "MLflow run"
SOURCE_LABELS: Final[Mapping[str, str]] = {"datasets": "dataset report", "dvc": "dvc.lock"}
SOURCE: Final = "source"
DERIVED_ROLE: Final = "made"


@dataclass(frozen=True, slots=True, kw_only=True)
class DatasetDigest:
    """A digest that identifies the state of a dataset.

    Attributes:
        algorithm: A key of ``DIGEST_ALGORITHMS``, or an empty string if there is no digest.
        strength: How reliably the digest identifies the content: strong, weak or none.
        reported_by: The display name of the source: the MLflow run, dvc.lock or report.
    """

    digest: str
    algorithm: str
    strength: str
    reported_by: str

    @property
    def proves(self) -> str:
        """A short description of what equal digests prove."""
        return DIGEST_ALGORITHMS[self.algorithm].guarantee

    @property
    def rank(self) -> tuple[int, bool]:
        """A sort key that is higher for more reliable digests."""
        return DIGEST_STRENGTHS.index(self.strength), DIGEST_ALGORITHMS[
            self.algorithm
        ].is_cryptographic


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
    pins: tuple[DatasetDigest, ...]
    context: str = ""
    source: str = ""
    role: str = SOURCE
    path: str = ""
    details: str = ""

    @property
    def strongest(self) -> DatasetDigest:
        return self.pins[0]

    @property
    def key(self) -> tuple[str, str]:
        """Identifies the dataset across versions."""
        return self.name, self.context


def collect_datasets(record: ModelVersion | None, reports: Sequence[Evidence]) -> list[Dataset]:
    """Return the datasets, MLflow's first, merging those that several sources report."""
    index = _DatasetIndex()
    for dataset in _read_run_datasets(record) if record else ():
        index.add(dataset)
    for report in reports:
        for dataset in _read_report_datasets(report):
            index.add(dataset)
    return index.datasets


class _DatasetIndex:
    """Merge datasets. They are indexed by name and last URI segment, as there can be thousands."""

    def __init__(self) -> None:
        self.datasets: list[Dataset] = []
        self._indexes_by_key: dict[str, list[int]] = defaultdict(list)

    def add(self, new: Dataset) -> None:
        """Add a dataset, or merge its digest into the one it matches."""
        candidates = (
            self._indexes_by_key[new.name] + self._indexes_by_key[_get_last_segment(new.name)]
        )
        matches = {index for index in candidates if _can_merge(self.datasets[index], new)}
        if len(matches) == 1:
            index = matches.pop()
            self.datasets[index] = _merge(self.datasets[index], new)
            return
        for key in {new.name, _get_last_segment(new.source)} - {""}:
            self._indexes_by_key[key].append(len(self.datasets))
        self.datasets.append(new)


def _read_run_datasets(record: ModelVersion) -> Iterator[Dataset]:
    # MLflow names every unnamed dataset "dataset", so equal names do not imply equal data.
    rows: Mapping[tuple[str, str, str], Mapping[str, Any]] = {
        (dataset["name"], dataset.get("context", ""), dataset.get("digest", "")): dataset
        for dataset in record.datasets
    }
    for (name, context, digest), row in rows.items():
        pins = [_build_run_digest(digest, row.get("strength", NONE))]
        if row.get("said"):
            pins.append(_build_run_digest(row["said"], WEAK))
        yield Dataset(
            name=name, context=context, source=_extract_uri(row.get("source", "")), pins=tuple(pins)
        )


def _build_run_digest(digest: str, strength: str) -> DatasetDigest:
    algorithm = detect_digest_algorithm(digest, strength=strength)
    return DatasetDigest(
        digest=digest, algorithm=algorithm, strength=strength, reported_by=MLFLOW_SOURCE
    )


def _read_report_datasets(report: Evidence) -> Iterator[Dataset]:
    for entry in report.facts["datasets"]:
        pin = DatasetDigest(
            digest=entry["digest"],
            algorithm=entry["algorithm"],
            strength=entry["strength"],
            reported_by=SOURCE_LABELS[report.kind],
        )
        yield Dataset(
            name=entry["name"],
            context=entry.get("context", ""),
            source=entry.get("source", ""),
            role=entry["role"],
            path=entry["name"] if report.kind == "dvc" else "",
            pins=(pin,),
            details=_format_details(entry),
        )


def _format_details(entry: Mapping[str, Any]) -> str:
    delta = entry.get("delta")
    if delta:
        parts = [f"version {delta['version']}", delta["operation"], delta["timestamp"][:10]]
        return ", ".join(part for part in parts if part)
    made_by = entry.get("made_by")
    return f"created by {', '.join(made_by)}" if made_by else ""


def _merge(old: Dataset, new: Dataset) -> Dataset:
    pins = sorted((*old.pins, *new.pins), key=lambda pin: pin.rank, reverse=True)
    return replace(
        old,
        pins=tuple(pins),
        role=new.role if old.role == SOURCE else old.role,
        path=old.path or new.path,
        details=old.details or new.details,
        source=old.source or new.source,
    )


def _can_merge(old: Dataset, new: Dataset) -> bool:
    """Return whether two different sources report the same dataset. One source's entries never merge."""
    sources = {pin.reported_by for pin in old.pins}
    return _is_same(old, new) and not any(pin.reported_by in sources for pin in new.pins)


def _is_same(old: Dataset, new: Dataset) -> bool:
    """Match by name and context, or by a DVC path that is a suffix of the MLflow URI."""
    if old.name == new.name:
        return not (old.context and new.context) or old.context == new.context
    return old.source == new.name or old.source.endswith(f"/{new.name}")


def _get_last_segment(uri: str) -> str:
    return uri.rpartition("/")[2]


def _extract_uri(source: str) -> str:
    """Extract the URI from an MLflow dataset source, which is either JSON or plain text."""
    if not source.startswith("{"):
        return source
    try:
        document = orjson.loads(source)
    except orjson.JSONDecodeError:
        return source
    values = [document.get(name) for name in ("uri", "url", "path", "delta_table_name")]
    return next((value for value in values if isinstance(value, str) and value), source)
