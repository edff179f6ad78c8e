"""Import a model card from the machine learning model component of a CycloneDX 1.5 to 1.7 document."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from releases.model_review.cards.cyclonedx_properties import (
    DIGEST,
    EXPORT_ONLY_PROPERTIES,
    OUT_OF_SCOPE_PROPERTY,
    OWNER_PROPERTY,
    RISK_TIER_PROPERTY,
)
from releases.model_review.cards.fields import REFERENCE_KINDS
from releases.model_review.cards.import_result import DocumentReader, ParsedCard, format_path
from releases.model_review.cards.licenses import normalize_license
from report_formats.errors import EvidenceRejected
from report_formats.parsing.bounded_read import truncate_line

SUPPORTED_VERSIONS: Final = ("1.5", "1.6", "1.7")
_MAX_DEPTH: Final = 8
_MODEL_TYPE: Final = "machine-learning-model"
_TEXT_FIELDS: Final = {
    "task": "task", "architectureFamily": "architecture_family", "modelArchitecture": "architecture",
}  # fmt: skip
_LIST_FIELDS: Final = {
    "useCases": "intended_use", "users": "users", "technicalLimitations": "limitations",
    "performanceTradeoffs": "tradeoffs",
}  # fmt: skip
_GATEHOUSE_PROPERTIES: Final = EXPORT_ONLY_PROPERTIES | {
    OUT_OF_SCOPE_PROPERTY,
    OWNER_PROPERTY,
    RISK_TIER_PROPERTY,
}
_GOVERNANCE_COLUMNS: Final = {"owners": "owner", "stewards": "steward", "custodians": "custodian"}


def read_cyclonedx(document: Mapping[str, Any], *, digest: str = "") -> ParsedCard:
    """Parse the card. ``digest`` is the digest of the target artifact version.

    Raises:
        EvidenceRejected: The version is unsupported, or the document does not have exactly one
            card.
    """
    spec_version = document.get("specVersion")
    if spec_version not in SUPPORTED_VERSIONS:
        raise EvidenceRejected(
            f"CycloneDX {truncate_line(str(spec_version), 20)} is not supported for model cards. Use one "
            f"of: {', '.join(SUPPORTED_VERSIONS)}."
        )
    path, component = _find_model(document)
    result = ParsedCard("cyclonedx", f"CycloneDX {spec_version}")
    reader = DocumentReader(component)
    _read_component(reader, result, digest)
    _read_parameters(reader, result)
    _read_analysis(reader, result)
    _read_considerations(reader, result)
    _read_properties(reader, result)
    for item_path in reader.iter_unread_paths():
        result.skip(f"{path}.{item_path}")
    return result


def _find_model(document: Mapping[str, Any]) -> tuple[str, Mapping[str, Any]]:
    models = [
        (path, component)
        for path, component in _iter_components(document)
        if component.get("type") == _MODEL_TYPE and isinstance(component.get("modelCard"), Mapping)
    ]
    if not models:
        raise EvidenceRejected(
            f"This CycloneDX document has no component of type {_MODEL_TYPE} with a modelCard."
        )
    if len(models) > 1:
        names = ", ".join(
            truncate_line(str(component.get("name")), 60) for _, component in models[:5]
        )
        raise EvidenceRejected(
            f"This CycloneDX document has {len(models)} model cards ({names}). Upload a document "
            "with only this version's card."
        )
    return models[0]


def _iter_components(document: Mapping[str, Any]) -> Iterator[tuple[str, Mapping[str, Any]]]:
    metadata = document.get("metadata")
    root = metadata.get("component") if isinstance(metadata, Mapping) else None
    queue: list[tuple[str, Any, int]] = [("metadata.component", root, 0)]
    queue += _get_children(document, "", 0)
    while queue:
        path, component, depth = queue.pop(0)
        if isinstance(component, Mapping) and depth < _MAX_DEPTH:
            yield path, component
            queue += _get_children(component, f"{path}.", depth + 1)


def _get_children(parent: Mapping[str, Any], prefix: str, depth: int) -> list[tuple[str, Any, int]]:
    children = parent.get("components")
    children = children if isinstance(children, list) else []
    return [
        (f"{prefix}components[{index}]", child, depth)
        for index, child in enumerate(children[:10_000])
    ]


def _read_component(reader: DocumentReader, result: ParsedCard, digest: str) -> None:
    for identity in ("type", "bom-ref", "name", "version", "group", "mime-type"):
        reader.pop_text(identity)
    reader.pop_text("modelCard", "bom-ref")
    result.set_field("overview", reader.pop_text("description"), "description")
    hashes = reader.pop("hashes")
    if digest and _has_different_hash(hashes, digest):
        result.skip(
            "hashes",
            "The hashes do not match this version's digest. Check that every imported field applies.",
        )
    licenses = [
        reader.pop_text("licenses", index, *step)
        for index in range(reader.count("licenses"))
        for step in (("license", "id"), ("license", "name"), ("expression",))
    ]
    result.set_field(
        "licence", " AND ".join(filter(None, map(normalize_license, licenses))), "licenses"
    )
    rows = []
    for index in range(reader.count("externalReferences")):
        path = ("externalReferences", index)
        row = {name: reader.pop_text(*path, name) for name in ("url", "type", "comment")}
        if row["type"] not in REFERENCE_KINDS:
            row["type"] = "other"
        rows.append((format_path(*path), row))
    result.add_rows("references", rows)


def _has_different_hash(hashes: Any, digest: str) -> bool:
    digests = [
        str(entry.get("content", "")).lower()
        for entry in (hashes if isinstance(hashes, list) else ())
        if isinstance(entry, Mapping) and entry.get("alg") == "SHA-256"
    ]
    return bool(digests) and digest.removeprefix("sha256:") not in digests


def _read_parameters(reader: DocumentReader, result: ParsedCard) -> None:
    path = ("modelCard", "modelParameters")
    for source_name, field_name in _TEXT_FIELDS.items():
        result.set_field(
            field_name, reader.pop_text(*path, source_name), format_path(*path, source_name)
        )
    result.set_field(
        "approach", reader.pop_text(*path, "approach", "type"), format_path(*path, "approach")
    )
    for name in ("inputs", "outputs"):
        count = reader.count(*path, name)
        rows = [
            (format_path(*path, name, index), reader.pop_text(*path, name, index, "format"))
            for index in range(count)
        ]
        result.add_rows(name, rows)
    datasets = [
        (format_path(*path, "datasets", index), _read_dataset(reader, (*path, "datasets", index)))
        for index in range(reader.count(*path, "datasets"))
    ]
    result.add_rows("datasets", [(item_path, row) for item_path, row in datasets if row])


def _read_dataset(reader: DocumentReader, path: tuple[str | int, ...]) -> dict[str, str]:
    """Return the dataset row. References to other components have no name and are not imported."""
    if not reader.peek(*path, "name"):
        return {}
    row = {name: reader.pop_text(*path, name) for name in ("name", "description", "classification")}
    if reader.peek(*path, "type") == "dataset":
        reader.pop_text(*path, "type")
    reader.pop_text(*path, "bom-ref")
    row["link"] = reader.pop_text(*path, "contents", "url")
    row["sensitive"] = "; ".join(text for _, text in reader.pop_texts(*path, "sensitiveData"))
    for source_name, field_name in _GOVERNANCE_COLUMNS.items():
        row[field_name] = reader.pop_text(
            *path, "governance", source_name, 0, "organization", "name"
        )
    for index in range(reader.count(*path, "contents", "properties")):
        item_path = (*path, "contents", "properties", index)
        if reader.peek(*item_path, "name") == DIGEST:
            row["digest"] = reader.pop_text(*item_path, "value")
            reader.pop(*item_path)
    return row


def _read_analysis(reader: DocumentReader, result: ParsedCard) -> None:
    path = ("modelCard", "quantitativeAnalysis", "performanceMetrics")
    interval = ("confidenceInterval", "lowerBound", "upperBound")
    result.add_metrics(reader, path, interval=interval)


def _read_considerations(reader: DocumentReader, result: ParsedCard) -> None:
    path = ("modelCard", "considerations")
    for source_name, field_name in _LIST_FIELDS.items():
        result.add_rows(field_name, list(reader.pop_texts(*path, source_name)))
    ethics = (*path, "ethicalConsiderations")
    rows: list[tuple[str, Any]] = []
    for index in range(reader.count(*ethics)):
        item_path = (*ethics, index)
        mitigation = reader.pop_text(*item_path, "mitigationStrategy")
        rows.append(
            (
                format_path(*item_path),
                {"name": reader.pop_text(*item_path, "name"), "mitigation": mitigation},
            )
        )
    result.add_rows("ethics", rows)
    fairness = (*path, "fairnessAssessments")
    rows = []
    for index in range(reader.count(*fairness)):
        item_path = (*fairness, index)
        row = {name: reader.pop_text(*item_path, name) for name in ("benefits", "harms")}
        row["group"] = reader.pop_text(*item_path, "groupAtRisk")
        row["mitigation"] = reader.pop_text(*item_path, "mitigationStrategy")
        rows.append((format_path(*item_path), row))
    result.add_rows("fairness", rows)


def _read_properties(reader: DocumentReader, result: ParsedCard) -> None:
    """Import Gatehouse's own properties, except the revision and review data of the exported card."""
    path = ("modelCard", "properties")
    items: list[tuple[str, Any]] = []
    for index in range(reader.count(*path)):
        name, value = reader.peek(*path, index, "name"), reader.peek(*path, index, "value")
        if not isinstance(value, str) or name not in _GATEHOUSE_PROPERTIES:
            continue
        reader.pop(*path, index)
        if name == OUT_OF_SCOPE_PROPERTY:
            items.append((format_path(*path, index), value))
        elif name == OWNER_PROPERTY:
            result.owner = value
        elif name == RISK_TIER_PROPERTY:
            result.risk_tier = value
    result.add_rows("out_of_scope", items)
