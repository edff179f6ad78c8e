"""Import a model card from the machine learning model component of a CycloneDX 1.5 to 1.7 document."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from releases.cards.fields import REFERENCE_KINDS
from releases.cards.found import Found, Reader, at
from releases.cards.licences import licence_of
from releases.cards.names import DIGEST, OF_THE_CARD, OUT_OF_SCOPE, OWNER, RISK_TIER
from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected

VERSIONS: Final = ("1.5", "1.6", "1.7")
_DEEPEST: Final = 8
_MODEL: Final = "machine-learning-model"
_TEXTS: Final = {
    "task": "task", "architectureFamily": "architecture_family", "modelArchitecture": "architecture",
}  # fmt: skip
_POINTS: Final = {
    "useCases": "intended_use", "users": "users", "technicalLimitations": "limitations",
    "performanceTradeoffs": "tradeoffs",
}  # fmt: skip
_OURS: Final = OF_THE_CARD | {OUT_OF_SCOPE, OWNER, RISK_TIER}
_PARTIES: Final = {"owners": "owner", "stewards": "steward", "custodians": "custodian"}


def read_cyclonedx(document: Mapping[str, Any], *, digest: str = "") -> Found:
    """Parse the card. ``digest`` is the digest of the target artifact version.

    Raises:
        EvidenceRejected: The version is unsupported, or the document does not have exactly one
            card.
    """
    spec_version = document.get("specVersion")
    if spec_version not in VERSIONS:
        raise EvidenceRejected(
            f"CycloneDX {clip(str(spec_version), 20)} is not supported for model cards. Use one "
            f"of: {', '.join(VERSIONS)}."
        )
    path, component = _the_model(document)
    result = Found("cyclonedx", f"CycloneDX {spec_version}")
    reader = Reader(component)
    _component(reader, result, digest)
    _parameters(reader, result)
    _analysis(reader, result)
    _considerations(reader, result)
    _properties(reader, result)
    for item_path in reader.left():
        result.leave(f"{path}.{item_path}")
    return result


def _the_model(document: Mapping[str, Any]) -> tuple[str, Mapping[str, Any]]:
    models = [
        (path, component)
        for path, component in _components(document)
        if component.get("type") == _MODEL and isinstance(component.get("modelCard"), Mapping)
    ]
    if not models:
        raise EvidenceRejected(
            f"This CycloneDX document has no component of type {_MODEL} with a modelCard."
        )
    if len(models) > 1:
        names = ", ".join(clip(str(component.get("name")), 60) for _, component in models[:5])
        raise EvidenceRejected(
            f"This CycloneDX document has {len(models)} model cards ({names}). Upload a document "
            "with only this version's card."
        )
    return models[0]


def _components(document: Mapping[str, Any]) -> Iterator[tuple[str, Mapping[str, Any]]]:
    metadata = document.get("metadata")
    root = metadata.get("component") if isinstance(metadata, Mapping) else None
    queue: list[tuple[str, Any, int]] = [("metadata.component", root, 0)]
    queue += _children(document, "", 0)
    while queue:
        path, component, depth = queue.pop(0)
        if isinstance(component, Mapping) and depth < _DEEPEST:
            yield path, component
            queue += _children(component, f"{path}.", depth + 1)


def _children(parent: Mapping[str, Any], prefix: str, depth: int) -> list[tuple[str, Any, int]]:
    children = parent.get("components")
    children = children if isinstance(children, list) else []
    return [
        (f"{prefix}components[{index}]", child, depth)
        for index, child in enumerate(children[:10_000])
    ]


def _component(reader: Reader, result: Found, digest: str) -> None:
    for identity in ("type", "bom-ref", "name", "version", "group", "mime-type"):
        reader.text(identity)
    reader.text("modelCard", "bom-ref")
    result.take("overview", reader.text("description"), "description")
    hashes = reader.pop("hashes")
    if digest and _says_another(hashes, digest):
        result.leave(
            "hashes",
            "The hashes do not match this version's digest. Check that every imported field applies.",
        )
    licenses = [
        reader.text("licenses", index, *step)
        for index in range(reader.count("licenses"))
        for step in (("license", "id"), ("license", "name"), ("expression",))
    ]
    result.take("licence", " AND ".join(filter(None, map(licence_of, licenses))), "licenses")
    rows = []
    for index in range(reader.count("externalReferences")):
        path = ("externalReferences", index)
        row = {name: reader.text(*path, name) for name in ("url", "type", "comment")}
        if row["type"] not in REFERENCE_KINDS:
            row["type"] = "other"
        rows.append((at(*path), row))
    result.take_rows("references", rows)


def _says_another(hashes: Any, digest: str) -> bool:
    digests = [
        str(entry.get("content", "")).lower()
        for entry in (hashes if isinstance(hashes, list) else ())
        if isinstance(entry, Mapping) and entry.get("alg") == "SHA-256"
    ]
    return bool(digests) and digest.removeprefix("sha256:") not in digests


def _parameters(reader: Reader, result: Found) -> None:
    path = ("modelCard", "modelParameters")
    for source_name, field_name in _TEXTS.items():
        result.take(field_name, reader.text(*path, source_name), at(*path, source_name))
    result.take("approach", reader.text(*path, "approach", "type"), at(*path, "approach"))
    for name in ("inputs", "outputs"):
        count = reader.count(*path, name)
        rows = [
            (at(*path, name, index), reader.text(*path, name, index, "format"))
            for index in range(count)
        ]
        result.take_rows(name, rows)
    datasets = [
        (at(*path, "datasets", index), _dataset(reader, (*path, "datasets", index)))
        for index in range(reader.count(*path, "datasets"))
    ]
    result.take_rows("datasets", [(item_path, row) for item_path, row in datasets if row])


def _dataset(reader: Reader, path: tuple[str | int, ...]) -> dict[str, str]:
    """Return the dataset row. References to other components have no name and are not imported."""
    if not reader.see(*path, "name"):
        return {}
    row = {name: reader.text(*path, name) for name in ("name", "description", "classification")}
    if reader.see(*path, "type") == "dataset":
        reader.text(*path, "type")
    reader.text(*path, "bom-ref")
    row["link"] = reader.text(*path, "contents", "url")
    row["sensitive"] = "; ".join(text for _, text in reader.texts(*path, "sensitiveData"))
    for source_name, field_name in _PARTIES.items():
        row[field_name] = reader.text(*path, "governance", source_name, 0, "organization", "name")
    for index in range(reader.count(*path, "contents", "properties")):
        item_path = (*path, "contents", "properties", index)
        if reader.see(*item_path, "name") == DIGEST:
            row["digest"] = reader.text(*item_path, "value")
            reader.pop(*item_path)
    return row


def _analysis(reader: Reader, result: Found) -> None:
    path = ("modelCard", "quantitativeAnalysis", "performanceMetrics")
    interval = ("confidenceInterval", "lowerBound", "upperBound")
    result.take_metrics(reader, path, interval=interval)


def _considerations(reader: Reader, result: Found) -> None:
    path = ("modelCard", "considerations")
    for source_name, field_name in _POINTS.items():
        result.take_rows(field_name, list(reader.texts(*path, source_name)))
    ethics = (*path, "ethicalConsiderations")
    rows: list[tuple[str, Any]] = []
    for index in range(reader.count(*ethics)):
        item_path = (*ethics, index)
        mitigation = reader.text(*item_path, "mitigationStrategy")
        rows.append(
            (at(*item_path), {"name": reader.text(*item_path, "name"), "mitigation": mitigation})
        )
    result.take_rows("ethics", rows)
    fairness = (*path, "fairnessAssessments")
    rows = []
    for index in range(reader.count(*fairness)):
        item_path = (*fairness, index)
        row = {name: reader.text(*item_path, name) for name in ("benefits", "harms")}
        row["group"] = reader.text(*item_path, "groupAtRisk")
        row["mitigation"] = reader.text(*item_path, "mitigationStrategy")
        rows.append((at(*item_path), row))
    result.take_rows("fairness", rows)


def _properties(reader: Reader, result: Found) -> None:
    """Import Gatehouse's own properties, except the revision and review data of the exported card."""
    path = ("modelCard", "properties")
    items: list[tuple[str, Any]] = []
    for index in range(reader.count(*path)):
        name, value = reader.see(*path, index, "name"), reader.see(*path, index, "value")
        if not isinstance(value, str) or name not in _OURS:
            continue
        reader.pop(*path, index)
        if name == OUT_OF_SCOPE:
            items.append((at(*path, index), value))
        elif name == OWNER:
            result.owner = value
        elif name == RISK_TIER:
            result.risk_tier = value
    result.take_rows("out_of_scope", items)
