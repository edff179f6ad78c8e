"""Prefill a new model card from registry metadata and from another version's card."""

from collections.abc import Mapping, Sequence
from typing import Any

import orjson

from catalog.models import ArtifactVersion, User, UserKind
from models_registry.inventory.models import InventoryModel
from models_registry.models import ModelVersion
from releases.model_review.cards.content import CardContent, CardTableRow
from releases.model_review.cards.fields import MAX_TABLE_ROWS
from releases.model_review.cards.import_result import ParsedCard
from releases.model_review.cards.revisions import can_own_card
from releases.model_review.comparison.version_data import ModelVersionData, load_version_data
from releases.models import CardRevision, CardSource


def get_initial_card_content(
    version: ArtifactVersion,
) -> tuple[CardContent, CardSource, CardRevision | None]:
    """Return the first revision's content, its source, and the revision it was copied from, if any.

    The text comes from the model's latest card. Metrics and dataset digests are never copied.
    """
    previous = _get_latest_other_revision(version)
    versions = [version, *([previous.card.artifact_version] if previous else ())]
    data = load_version_data(versions, at=None)
    content = _get_recorded_content(data[version.pk])
    if previous is None:
        card = ParsedCard(CardSource.SNAPSHOT, "snapshot")
        purposes = InventoryModel.objects.filter(artifact=version.artifact_id).exclude(purpose="")
        card.add_rows("intended_use", [("purpose", row.purpose) for row in purposes])
        content |= card.content
        return content, CardSource.SNAPSHOT if content else CardSource.EDITED, None
    recorded = _get_recorded_content(data[versions[1].pk])
    return _merge(previous.content, recorded, content), CardSource.COPIED, previous


def get_initial_ownership(
    version: ArtifactVersion, previous: CardRevision | None
) -> tuple[User | None, str]:
    """Return the owner and risk tier in the inventory, unless a card has named others since."""
    record = InventoryModel.objects.filter(
        artifact=version.artifact_id, edited_at__isnull=False
    ).first()
    is_newer = previous and record and record.edited_at and record.edited_at < previous.saved_at
    sources = [row for row in ((previous, record) if is_newer else (record, previous)) if row]
    owner = next(
        (row.owner for row in sources if row.owner and can_own_card(row.owner, version)), None
    )
    return owner, next((row.risk_tier for row in sources if row.risk_tier), "")


def _merge(
    written: Mapping[str, Any], old: Mapping[str, Any], new: Mapping[str, Any]
) -> CardContent:
    """Apply to the written card what differs between its version's recorded data and the new one's."""
    content = {**written, **{name: value for name, value in new.items() if value != old.get(name)}}
    if written.get("overview") != old.get("overview"):  # the card does not follow the description
        content["overview"] = written.get("overview")
    content["metrics"] = new.get("metrics")
    content["datasets"] = _merge_datasets(
        *(side.get("datasets", ()) for side in (written, old, new))
    )
    return {name: value for name, value in content.items() if value}


def _merge_datasets(
    written: Sequence[CardTableRow], old: Sequence[CardTableRow], new: Sequence[CardTableRow]
) -> list[CardTableRow]:
    """Keep what people wrote about each recorded dataset, and the datasets that only they named."""
    recorded = {(row["name"], *cell) for row in old for cell in row.items()}
    notes = {
        row["name"]: {
            key: text
            for key, text in row.items()
            if key != "digest" and (row["name"], key, text) not in recorded
        }
        for row in written
    }
    names = {row["name"] for row in (*old, *new)}
    rows = [row | notes.get(row["name"], {}) for row in new]
    return [*rows, *(row for name, row in notes.items() if name not in names)][:MAX_TABLE_ROWS]


def _get_recorded_content(data: ModelVersionData) -> CardContent:
    """Return the registry's data or, where it has none, that of the uploaded reports."""
    card = ParsedCard(CardSource.SNAPSHOT, "snapshot")
    card.add_rows(
        "datasets",
        [("datasets", {"name": row.name, "digest": row.strongest.digest}) for row in data.datasets],
    )
    values = [
        row for rows in data.measures.by_key.values() for row in rows if row.value is not None
    ]
    card.add_rows(
        "metrics",
        [
            (
                "metrics",
                {
                    "type": row.metric,
                    "value": str(row.value),
                    "slice": _name_slice(row.slice, row.dataset_name or row.dataset),
                },
            )
            for row in values
        ],
    )
    return card.content | get_registry_content(data.record)


def get_registry_content(record: ModelVersion | None) -> CardContent:
    """Return the datasets, metrics, inputs and outputs recorded when the version was synced."""
    if record is None:
        return {}
    card = ParsedCard(CardSource.SNAPSHOT, "snapshot")
    card.set_field("overview", record.description, "description")
    card.set_field("licence", record.license, "license")
    card.add_rows(
        "datasets", [("datasets", _build_dataset_row(dataset)) for dataset in record.datasets]
    )
    card.add_rows("metrics", [("metrics", _build_metric_row(metric)) for metric in record.metrics])
    for name in ("inputs", "outputs"):
        columns = record.signature.get(name, [])
        card.add_rows(name, [(name, _format_column(column)) for column in columns])
    return card.content


def _build_dataset_row(dataset: dict[str, Any]) -> dict[str, str]:
    return {
        "name": dataset["name"],
        "description": dataset["context"],
        "digest": dataset["digest"],
        "link": _get_link(dataset["source"]).replace(" ", "%20"),
    }


def _get_link(source: str) -> str:
    """MLflow describes a source in JSON, which has no location for data that was created in code."""
    if not source.startswith("{"):
        return source
    try:
        fields = orjson.loads(source)
    except orjson.JSONDecodeError:  # truncated at import
        return ""
    return str(fields.get("uri") or fields.get("url") or fields.get("path") or "")


def _build_metric_row(metric: dict[str, Any]) -> dict[str, str]:
    name, _, slice_name = str(metric["key"]).partition("__")
    is_slice = bool(name) and "=" in slice_name
    value = metric.get("said") if metric["value"] is None else repr(metric["value"])
    kind = name if is_slice else str(metric["key"])
    slices = _name_slice(slice_name if is_slice else "", metric.get("dataset", ""))
    return {"type": kind, "value": value or "", "slice": slices}


def _name_slice(slice_name: str, dataset: str) -> str:
    """A card's metric has no field for its dataset."""
    return ", ".join(filter(None, (slice_name, dataset and f"dataset={dataset}")))


def _format_column(column: dict[str, Any]) -> str:
    return ": ".join(filter(None, (str(column.get("name") or ""), str(column.get("type") or ""))))


def _get_latest_other_revision(version: ArtifactVersion) -> CardRevision | None:
    """Return the text that was written last. Automatic cards are only copies."""
    rows = CardRevision.objects.filter(card__artifact_version__artifact=version.artifact_id)
    others = rows.exclude(card__artifact_version=version).exclude(saved_by__kind=UserKind.SYSTEM)
    return others.select_related("card__artifact_version__artifact", "owner").order_by("pk").last()
