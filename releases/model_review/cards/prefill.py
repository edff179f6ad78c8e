"""Prefill a new model card from registry metadata and from another version's card."""

from typing import Any

import orjson

from catalog.models import ArtifactVersion
from models_registry.models import ModelVersion
from releases.model_review.cards.content import CardContent
from releases.model_review.cards.import_result import ParsedCard
from releases.models import CardRevision, CardSource


def get_initial_card_content(
    version: ArtifactVersion,
) -> tuple[CardContent, CardSource, CardRevision | None]:
    """Return the first revision's content, its source, and the revision it was copied from, if any.

    Descriptive fields come from the latest card of the model's other versions. Datasets and metrics
    are specific to a version and are never copied.
    """
    previous = _get_latest_other_revision(version)
    content: CardContent = {}
    if previous is not None:
        version_specific = {"datasets", "metrics"}
        content = {
            name: value for name, value in previous.content.items() if name not in version_specific
        }
    content |= get_registry_content(ModelVersion.objects.filter(artifact_version=version).first())
    source = CardSource.COPIED if previous else CardSource.SNAPSHOT
    return content, source if content else CardSource.EDITED, previous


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
    dataset = f"dataset={metric['dataset']}" if metric.get("dataset") else ""
    slices = filter(None, (slice_name if is_slice else "", dataset))
    return {"type": kind, "value": value or "", "slice": ", ".join(slices)}


def _format_column(column: dict[str, Any]) -> str:
    return ": ".join(filter(None, (str(column.get("name") or ""), str(column.get("type") or ""))))


def _get_latest_other_revision(version: ArtifactVersion) -> CardRevision | None:
    rows = CardRevision.objects.filter(card__artifact_version__artifact=version.artifact_id)
    others = rows.exclude(card__artifact_version=version).select_related(
        "card__artifact_version__artifact", "owner"
    )
    return others.order_by("-card__artifact_version", "-number").first()
