"""Import the JSON of Google's Model Card Toolkit, schema versions 0.0.1 and 0.0.2."""

from collections.abc import Mapping
from typing import Any, Final

from releases.cards.found import NO_FIELD, Found, Reader, at
from releases.cards.licences import licence_of
from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected

PARTS: Final = frozenset(
    {"model_details", "model_parameters", "quantitative_analysis", "considerations"}
)
_VERSIONS: Final = frozenset({"", "0.0.1", "0.0.2"})
_POINTS: Final = {
    "use_cases": "intended_use", "users": "users", "limitations": "limitations",
    "tradeoffs": "tradeoffs",
}  # fmt: skip
_PERSON: Final = "Owners are not imported. Edit the card to select a Gatehouse user as its owner."


def read_google(document: Mapping[str, Any]) -> Found:
    """Parse the card.

    Raises:
        EvidenceRejected: The schema version is not supported.
    """
    schema_version = str(document.get("schema_version") or "")
    if schema_version not in _VERSIONS:
        raise EvidenceRejected(
            f"Google Model Card Toolkit schema {clip(schema_version, 20)} is not supported. Use "
            "0.0.1 or 0.0.2."
        )
    result = Found("google", f"Google model card {schema_version}".strip())
    reader = Reader(document)
    reader.text("schema_version")
    _details(reader, result)
    _parameters(reader, result)
    _analysis(reader, result)
    _considerations(reader, result)
    for path in reader.left():
        result.leave(path, _PERSON if path.startswith("model_details.owners") else NO_FIELD)
    return result


def _details(reader: Reader, result: Found) -> None:
    reader.text("model_details", "name")
    texts = [reader.text("model_details", name) for name in ("overview", "documentation")]
    overview = "\n\n".join(filter(None, texts))
    result.take("overview", overview, "model_details.overview")
    licenses = [
        reader.text("model_details", "licenses", index, name)
        for index in range(reader.count("model_details", "licenses"))
        for name in ("identifier", "custom_text")
    ]
    expression = " AND ".join(filter(None, map(licence_of, licenses)))
    result.take("licence", expression, "model_details.licenses")
    path = ("model_details", "references")
    rows = [
        (at(*path, index), {"url": reader.text(*path, index, "reference"), "type": "other"})
        for index in range(reader.count(*path))
    ]
    result.take_rows("references", rows)


def _parameters(reader: Reader, result: Found) -> None:
    path = ("model_parameters",)
    name = "model_architecture"
    result.take("architecture", reader.text(*path, name), at(*path, name))
    for source_name, field_name in (("input_format", "inputs"), ("output_format", "outputs")):
        formats: list[tuple[str, Any]] = []
        if text := reader.text(*path, source_name):
            formats.append((at(*path, source_name), text))
        pairs = (*path, f"{source_name}_map")
        for index in range(reader.count(*pairs)):
            key, value = reader.text(*pairs, index, "key"), reader.text(*pairs, index, "value")
            formats.append((at(*pairs, index), f"{key}: {value}"))
        result.take_rows(field_name, formats)
    rows = []
    for index in range(reader.count(*path, "data")):
        item_path = (*path, "data", index)
        row = {name: reader.text(*item_path, name) for name in ("name", "description", "link")}
        sensitive = reader.texts(*item_path, "sensitive", "sensitive_data")
        row["sensitive"] = "; ".join(text for _, text in sensitive)
        rows.append((at(*item_path), row))
    result.take_rows("datasets", rows)


def _analysis(reader: Reader, result: Found) -> None:
    path = ("quantitative_analysis", "performance_metrics")
    interval = ("confidence_interval", "lower_bound", "upper_bound")
    result.take_metrics(reader, path, interval=interval)


def _considerations(reader: Reader, result: Found) -> None:
    for source_name, field_name in _POINTS.items():
        path = ("considerations", source_name)
        items = [
            (at(*path, index), reader.text(*path, index, "description"))
            for index in range(reader.count(*path))
        ]
        result.take_rows(field_name, list(items))
    path = ("considerations", "ethical_considerations")
    rows: list[tuple[str, Any]] = []
    for index in range(reader.count(*path)):
        item_path = (*path, index)
        row = {"name": reader.text(*item_path, "name")}
        row["mitigation"] = reader.text(*item_path, "mitigation_strategy")
        rows.append((at(*item_path), row))
    result.take_rows("ethics", rows)
