"""Classify each dataset as unchanged, changed, added, removed or unknown compared with the champion.

Only digests of the same algorithm are compared. Equal weak digests prove nothing, so the result is
unknown. Different digests always mean different content, even if the algorithm is weak.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from releases.model_review.comparison.datasets import Dataset, DatasetDigest
from report_formats.facts.dataset_versions import DIGEST_ALGORITHMS, STRONG

DATASET_CHANGE_TYPES: Final = ("changed", "unknown", "added", "removed", "unchanged")
"""In display order."""
_CHANGE_LABELS: Final = {
    "changed": "changed",
    "unknown": "unknown",
    "added": "added",
    "removed": "removed",
    "unchanged": "unchanged",
}


@dataclass(frozen=True, kw_only=True)
class DatasetChange:
    """A dataset used by one or both versions. ``sentence`` explains the classification."""

    name: str
    context: str
    change: str
    old_digest: str
    old_strength: str
    new_digest: str
    new_strength: str
    sentence: str = ""
    old_said_by: str = ""
    new_said_by: str = ""


def compare_datasets(new: Sequence[Dataset], old: Sequence[Dataset] | None) -> list[DatasetChange]:
    """Return one line per dataset of either version. ``old`` is None if nothing is deployed."""
    lines = list(_iter_changes(new, old))
    return sorted(lines, key=lambda line: DATASET_CHANGE_TYPES.index(line.change))


def summarize_dataset_changes(lines: Sequence[DatasetChange]) -> str:
    """Summarize the changes, such as ``1 changed, 2 unchanged``."""
    changes = [line.change for line in lines]
    return ", ".join(
        f"{changes.count(change)} {_CHANGE_LABELS[change]}"
        for change in DATASET_CHANGE_TYPES
        if change in changes
    )


def _iter_changes(new: Sequence[Dataset], old: Sequence[Dataset] | None) -> Iterator[DatasetChange]:
    if old is None:
        yield from (_build_change(None, dataset, "added", "") for dataset in new)
        return
    unmatched: dict[str, list[Dataset]] = defaultdict(list)
    for dataset in old:
        unmatched[dataset.name].append(dataset)
    new_sources, old_sources = _get_sources(new), _get_sources(old)
    for current in sorted(
        new, key=lambda dataset: not _has_same_digest(dataset, unmatched[dataset.name])
    ):
        previous = _find_counterpart(current, unmatched[current.name])
        if previous is not None:
            unmatched[current.name].remove(previous)
            yield _build_change(previous, current, *_compare_dataset(previous, current))
        else:
            yield _build_change(
                None, current, *_classify_unmatched(current, old_sources, "added", "The champion's")
            )
    for dataset in (dataset for group in unmatched.values() for dataset in group):
        yield _build_change(
            dataset, None, *_classify_unmatched(dataset, new_sources, "removed", "This version's")
        )


def _find_counterpart(current: Dataset, unmatched: Sequence[Dataset]) -> Dataset | None:
    """Find the matching dataset of the other version, preferring one with the same digest."""
    matches = [dataset for dataset in unmatched if _is_same(current, dataset)]
    return next(
        (dataset for dataset in matches if _has_same_digest(current, [dataset])),
        next(iter(matches), None),
    )


def _has_same_digest(current: Dataset, others: Sequence[Dataset]) -> bool:
    digests = {pin.digest for pin in current.pins if pin.digest}
    return any(
        _is_same(current, dataset) and digests & {pin.digest for pin in dataset.pins}
        for dataset in others
    )


def _get_sources(datasets: Sequence[Dataset]) -> set[str]:
    """Return the sources that report at least one dataset."""
    return {pin.reported_by for dataset in datasets for pin in dataset.pins}


def _is_same(current: Dataset, previous: Dataset) -> bool:
    if current.key == previous.key:
        return True
    return current.name == previous.name and not (current.context and previous.context)


def _compare_dataset(old: Dataset, new: Dataset) -> tuple[str, str]:
    """Return the change type and explanation for a dataset that both versions use."""
    for current in new.pins:
        for previous in old.pins:
            if current.digest and previous.digest and current.algorithm == previous.algorithm:
                return _compare_digests(previous, current)
    for dataset, owner_label in ((old, "the champion"), (new, "this version")):
        if not dataset.strongest.digest:
            return "unknown", f"No digest is recorded for {owner_label}."
    algorithm_names = [
        DIGEST_ALGORITHMS[dataset.strongest.algorithm].label for dataset in (old, new)
    ]
    return (
        "unknown",
        f"Cannot compare the champion's {algorithm_names[0]} with this version's {algorithm_names[1]}.",
    )


def _compare_digests(old: DatasetDigest, new: DatasetDigest) -> tuple[str, str]:
    """Return the change type and explanation for two digests of the same algorithm."""
    algorithm_name = DIGEST_ALGORITHMS[new.algorithm].label
    if old.digest != new.digest:
        return "changed", f"Different {algorithm_name}{_describe_delta_versions(old, new)}."
    if STRONG in {old.strength, new.strength}:
        return "unchanged", f"Same {algorithm_name}."
    return "unknown", f"Same {algorithm_name} ({DIGEST_ALGORITHMS[new.algorithm].guarantee})."


def _describe_delta_versions(old: DatasetDigest, new: DatasetDigest) -> str:
    if new.algorithm != "delta":
        return ""
    (table, _, before), (other, _, after) = (
        pin.digest.removeprefix("delta:").rpartition("@") for pin in (old, new)
    )
    return f": changed from {before} to {after}" if table == other else ", from a different table"


def _classify_unmatched(
    dataset: Dataset, others: set[str], change: str, owner_label: str
) -> tuple[str, str]:
    """Classify a dataset that only one version lists. The other's source may not report datasets."""
    missing_sources = [pin.reported_by for pin in dataset.pins if pin.reported_by not in others]
    if len(missing_sources) == len(dataset.pins):
        return "unknown", f"{owner_label} {missing_sources[0]} is missing or lists no datasets."
    return change, ""


def _build_change(
    old: Dataset | None, new: Dataset | None, change: str, explanation: str
) -> DatasetChange:
    pins = _select_digests(old, new)
    dataset = new or old
    if dataset is None:
        raise ValueError("At least one of the two datasets is required.")
    return DatasetChange(
        name=dataset.name,
        context=dataset.context,
        change=change,
        sentence=explanation,
        old_digest=pins[0].digest if pins[0] else "",
        old_strength=pins[0].strength if pins[0] else "",
        old_said_by=pins[0].reported_by if pins[0] else "",
        new_digest=pins[1].digest if pins[1] else "",
        new_strength=pins[1].strength if pins[1] else "",
        new_said_by=pins[1].reported_by if pins[1] else "",
    )


def _select_digests(
    old: Dataset | None, new: Dataset | None
) -> tuple[DatasetDigest | None, DatasetDigest | None]:
    """Return the two digests to display: of the same algorithm if possible, otherwise the strongest."""
    if old is None or new is None:
        return (old.strongest if old else None), (new.strongest if new else None)
    for current in new.pins:
        for previous in old.pins:
            if current.digest and current.algorithm == previous.algorithm:
                return previous, current
    return old.strongest, new.strongest
