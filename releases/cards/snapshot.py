"""Prefill a new model card from MLflow metadata and from another version's card."""

from typing import Any

from catalog.models import ArtifactVersion
from models_registry.models import ModelVersion
from releases.cards.content import Content
from releases.cards.found import Found
from releases.models import CardRevision, CardSource


def begun(version: ArtifactVersion) -> tuple[Content, CardSource, CardRevision | None]:
    """Return the first revision's content, its source, and the revision it was copied from, if any.

    Descriptive fields come from the latest card of the model's other versions. Datasets and metrics
    are specific to a version and are never copied.
    """
    previous = _newest_other(version)
    content: Content = {}
    if previous is not None:
        version_specific = {"datasets", "metrics"}
        content = {
            name: value for name, value in previous.content.items() if name not in version_specific
        }
    content |= content_of(ModelVersion.objects.filter(artifact_version=version).first())
    source = CardSource.COPIED if previous else CardSource.SNAPSHOT
    return content, source if content else CardSource.EDITED, previous


def content_of(record: ModelVersion | None) -> Content:
    """Return the datasets, metrics, inputs and outputs recorded when the version was synced."""
    if record is None:
        return {}
    card = Found(CardSource.SNAPSHOT, "snapshot")
    card.take("overview", record.description, "description")
    card.take_rows("datasets", [("datasets", _dataset(dataset)) for dataset in record.datasets])
    # Card rows do not record their source, so metrics from other runs are left out.
    own_metrics = [metric for metric in record.metrics if not metric.get("run")]
    card.take_rows("metrics", [("metrics", _metric(metric)) for metric in own_metrics])
    for name in ("inputs", "outputs"):
        columns = record.signature.get(name, [])
        card.take_rows(name, [(name, _column(column)) for column in columns])
    return card.content


def _dataset(dataset: dict[str, Any]) -> dict[str, str]:
    return {
        "name": dataset["name"],
        "description": dataset["context"],
        "digest": dataset["digest"],
        "link": dataset["source"].replace(" ", "%20"),
    }


def _metric(metric: dict[str, Any]) -> dict[str, str]:
    name, _, slice_name = str(metric["key"]).partition("__")
    is_slice = bool(name) and "=" in slice_name
    value = metric.get("said") if metric["value"] is None else repr(metric["value"])
    kind = name if is_slice else str(metric["key"])
    return {"type": kind, "value": value or "", "slice": slice_name if is_slice else ""}


def _column(column: dict[str, Any]) -> str:
    return ": ".join(filter(None, (str(column.get("name") or ""), str(column.get("type") or ""))))


def _newest_other(version: ArtifactVersion) -> CardRevision | None:
    rows = CardRevision.objects.filter(card__artifact_version__artifact=version.artifact_id)
    others = rows.exclude(card__artifact_version=version).select_related(
        "card__artifact_version__artifact", "owner"
    )
    return others.order_by("-card__artifact_version", "-number").first()
