"""Import the JSON of Google's Model Card Toolkit, schema versions 0.0.1 and 0.0.2."""

from collections.abc import Mapping
from typing import Any, Final

from releases.model_review.cards.import_result import (
    NO_MATCHING_FIELD,
    DocumentReader,
    ParsedCard,
    format_path,
)
from releases.model_review.cards.licenses import normalize_license
from report_formats.errors import EvidenceRejected
from report_formats.parsing.bounded_read import truncate_line

GOOGLE_CARD_SECTIONS: Final = frozenset(
    {"model_details", "model_parameters", "quantitative_analysis", "considerations"}
)
_VERSIONS: Final = frozenset({"", "0.0.1", "0.0.2"})
_LIST_FIELDS: Final = {
    "use_cases": "intended_use", "users": "users", "limitations": "limitations",
    "tradeoffs": "tradeoffs",
}  # fmt: skip
_OWNER_SKIP_REASON: Final = (
    "Owners are not imported. Edit the card to select a Gatehouse user as its owner."
)


def read_google_model_card(document: Mapping[str, Any]) -> ParsedCard:
    """Parse the card.

    Raises:
        EvidenceRejected: The schema version is not supported.
    """
    schema_version = str(document.get("schema_version") or "")
    if schema_version not in _VERSIONS:
        raise EvidenceRejected(
            f"Google Model Card Toolkit schema {truncate_line(schema_version, 20)} is not supported. Use "
            "0.0.1 or 0.0.2."
        )
    result = ParsedCard("google", f"Google model card {schema_version}".strip())
    reader = DocumentReader(document)
    reader.pop_text("schema_version")
    _read_details(reader, result)
    _read_parameters(reader, result)
    _read_analysis(reader, result)
    _read_considerations(reader, result)
    for path in reader.iter_unread_paths():
        result.skip(
            path,
            _OWNER_SKIP_REASON if path.startswith("model_details.owners") else NO_MATCHING_FIELD,
        )
    return result


def _read_details(reader: DocumentReader, result: ParsedCard) -> None:
    reader.pop_text("model_details", "name")
    texts = [reader.pop_text("model_details", name) for name in ("overview", "documentation")]
    overview = "\n\n".join(filter(None, texts))
    result.set_field("overview", overview, "model_details.overview")
    licenses = [
        reader.pop_text("model_details", "licenses", index, name)
        for index in range(reader.count("model_details", "licenses"))
        for name in ("identifier", "custom_text")
    ]
    expression = " AND ".join(filter(None, map(normalize_license, licenses)))
    result.set_field("licence", expression, "model_details.licenses")
    path = ("model_details", "references")
    rows = [
        (
            format_path(*path, index),
            {"url": reader.pop_text(*path, index, "reference"), "type": "other"},
        )
        for index in range(reader.count(*path))
    ]
    result.add_rows("references", rows)


def _read_parameters(reader: DocumentReader, result: ParsedCard) -> None:
    path = ("model_parameters",)
    name = "model_architecture"
    result.set_field("architecture", reader.pop_text(*path, name), format_path(*path, name))
    for source_name, field_name in (("input_format", "inputs"), ("output_format", "outputs")):
        formats: list[tuple[str, Any]] = []
        if text := reader.pop_text(*path, source_name):
            formats.append((format_path(*path, source_name), text))
        pairs = (*path, f"{source_name}_map")
        for index in range(reader.count(*pairs)):
            key, value = (
                reader.pop_text(*pairs, index, "key"),
                reader.pop_text(*pairs, index, "value"),
            )
            formats.append((format_path(*pairs, index), f"{key}: {value}"))
        result.add_rows(field_name, formats)
    rows = []
    for index in range(reader.count(*path, "data")):
        item_path = (*path, "data", index)
        row = {name: reader.pop_text(*item_path, name) for name in ("name", "description", "link")}
        sensitive = reader.pop_texts(*item_path, "sensitive", "sensitive_data")
        row["sensitive"] = "; ".join(text for _, text in sensitive)
        rows.append((format_path(*item_path), row))
    result.add_rows("datasets", rows)


def _read_analysis(reader: DocumentReader, result: ParsedCard) -> None:
    path = ("quantitative_analysis", "performance_metrics")
    interval = ("confidence_interval", "lower_bound", "upper_bound")
    result.add_metrics(reader, path, interval=interval)


def _read_considerations(reader: DocumentReader, result: ParsedCard) -> None:
    for source_name, field_name in _LIST_FIELDS.items():
        path = ("considerations", source_name)
        items = [
            (format_path(*path, index), reader.pop_text(*path, index, "description"))
            for index in range(reader.count(*path))
        ]
        result.add_rows(field_name, list(items))
    path = ("considerations", "ethical_considerations")
    rows: list[tuple[str, Any]] = []
    for index in range(reader.count(*path)):
        item_path = (*path, index)
        row = {"name": reader.pop_text(*item_path, "name")}
        row["mitigation"] = reader.pop_text(*item_path, "mitigation_strategy")
        rows.append((format_path(*item_path), row))
    result.add_rows("ethics", rows)
