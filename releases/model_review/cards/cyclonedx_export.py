"""Export a model card as a CycloneDX 1.7 document with a single model component.

The serial number and timestamp come from the revision, and the document version counts its reviews.
The export is therefore byte-identical until the next review.
"""

import uuid
from collections.abc import Mapping
from typing import Any, Final

from audit.entries.timestamps import format_utc
from releases.model_review.cards.cyclonedx_properties import (
    COMPLETE,
    DIGEST,
    NEXT_REVIEW_AT_PROPERTY,
    OUT_OF_SCOPE_PROPERTY,
    OWNER_PROPERTY,
    REVIEWED_AT_PROPERTY,
    REVISION_DIGEST_PROPERTY,
    REVISION_PROPERTY,
    RISK_TIER_PROPERTY,
)
from releases.model_review.cards.licenses import SPDX_IDENTIFIERS
from releases.models import CardRevision

SPEC_VERSION: Final = "1.7"
MEDIA_TYPE: Final = f"application/vnd.cyclonedx+json; version={SPEC_VERSION}"
_NAMESPACE: Final = uuid.uuid5(uuid.NAMESPACE_DNS, "model-card.gatehouse")
_LIST_FIELDS: Final = {
    "users": "users", "useCases": "intended_use", "technicalLimitations": "limitations",
    "performanceTradeoffs": "tradeoffs",
}  # fmt: skip
_GOVERNANCE_COLUMNS: Final = {"custodians": "custodian", "stewards": "steward", "owners": "owner"}
_RISK_COLUMNS: Final = {"name": "name", "mitigationStrategy": "mitigation"}
_FAIRNESS_COLUMNS: Final = {
    "groupAtRisk": "group", "benefits": "benefits", "harms": "harms", "mitigationStrategy": "mitigation",
}  # fmt: skip


def to_cyclonedx(revision: CardRevision) -> dict[str, Any]:
    """Build the document. Expects the revision's owner, card, version and artifact to be loaded."""
    model = _drop_empty(_build_component(revision))
    return {
        "$schema": "http://cyclonedx.org/schema/bom-1.7.schema.json",
        "bomFormat": "CycloneDX",
        "specVersion": SPEC_VERSION,
        "serialNumber": f"urn:uuid:{uuid.uuid5(_NAMESPACE, revision.digest)}",
        "version": 1 + revision.reviews.count(),
        "metadata": {
            "timestamp": format_utc(revision.saved_at),
            "tools": {"components": [{"type": "application", "name": "Gatehouse"}]},
        },
        "components": [model],
    }


def _build_component(revision: CardRevision) -> dict[str, Any]:
    version, content = revision.card.artifact_version, revision.content
    return {
        "type": "machine-learning-model",
        "bom-ref": f"{version.artifact.name}@{version.version}",
        "name": version.artifact.name,
        "version": version.version,
        "description": content.get("overview"),
        "hashes": [{"alg": "SHA-256", "content": version.digest.removeprefix("sha256:")}],
        "licenses": _build_licenses(content.get("licence", "")),
        "externalReferences": [{"type": "other", **row} for row in content.get("references", ())],
        "modelCard": {
            "modelParameters": _build_parameters(content),
            "quantitativeAnalysis": {
                "performanceMetrics": [_build_metric(row) for row in content.get("metrics", ())]
            },
            "considerations": _build_considerations(content),
            "properties": _build_properties(revision),
        },
    }


def _build_licenses(license_name: str) -> list[dict[str, Any]]:
    if not license_name:
        return []
    kind = "id" if license_name in SPDX_IDENTIFIERS.values() else "name"
    return [{"license": {kind: license_name}}]


def _build_parameters(content: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "approach": {"type": content.get("approach")},
        "task": content.get("task"),
        "architectureFamily": content.get("architecture_family"),
        "modelArchitecture": content.get("architecture"),
        "datasets": [_build_dataset(row) for row in content.get("datasets", ())],
        "inputs": [{"format": text} for text in content.get("inputs", ())],
        "outputs": [{"format": text} for text in content.get("outputs", ())],
    }


def _build_dataset(row: Mapping[str, str]) -> dict[str, Any]:
    digest = [{"name": DIGEST, "value": row["digest"]}] if row.get("digest") else []
    sensitive = row.get("sensitive", "").split(";")
    return {
        "type": "dataset",
        "name": row["name"],
        "description": row.get("description"),
        "contents": {"url": row.get("link"), "properties": digest},
        "classification": row.get("classification"),
        "sensitiveData": [text.strip() for text in sensitive if text.strip()],
        "governance": {
            cyclonedx_name: [{"organization": {"name": row[card_name]}}]
            for cyclonedx_name, card_name in _GOVERNANCE_COLUMNS.items()
            if row.get(card_name)
        },
    }


def _build_metric(row: Mapping[str, str]) -> dict[str, Any]:
    return {
        "type": row["type"],
        "value": row.get("value"),
        "slice": row.get("slice"),
        "confidenceInterval": {"lowerBound": row.get("low"), "upperBound": row.get("high")},
    }


def _build_considerations(content: Mapping[str, Any]) -> dict[str, Any]:
    lists = {
        cyclonedx_name: content.get(card_name) for cyclonedx_name, card_name in _LIST_FIELDS.items()
    }
    return {
        **lists,
        "ethicalConsiderations": [
            _rename_columns(row, _RISK_COLUMNS) for row in content.get("ethics", ())
        ],
        "fairnessAssessments": [
            _rename_columns(row, _FAIRNESS_COLUMNS) for row in content.get("fairness", ())
        ],
    }


def _rename_columns(row: Mapping[str, str], names: Mapping[str, str]) -> dict[str, Any]:
    return {cyclonedx_name: row.get(card_name) for cyclonedx_name, card_name in names.items()}


def _build_properties(revision: CardRevision) -> list[dict[str, str]]:
    card = revision.card
    is_reviewed = card.revision == revision.number and card.is_reviewed
    properties = [
        (OUT_OF_SCOPE_PROPERTY, text) for text in revision.content.get("out_of_scope", ())
    ]
    properties += [
        (RISK_TIER_PROPERTY, revision.risk_tier),
        (OWNER_PROPERTY, revision.owner.username if revision.owner else ""),
        (REVISION_PROPERTY, str(revision.number)),
        (REVISION_DIGEST_PROPERTY, revision.digest),
        (COMPLETE, "yes" if revision.is_complete else "no"),
        (REVIEWED_AT_PROPERTY, format_utc(card.reviewed_at) or "" if is_reviewed else ""),
        (NEXT_REVIEW_AT_PROPERTY, format_utc(card.next_review_at) or ""),
    ]
    return [{"name": name, "value": value} for name, value in properties if value]


def _drop_empty(value: Any) -> Any:
    """Remove empty values recursively, because the schema does not allow null fields."""
    if isinstance(value, dict):
        pruned = {name: _drop_empty(child) for name, child in value.items()}
        return {name: child for name, child in pruned.items() if child not in (None, "", [], {})}
    if isinstance(value, list):
        return [_drop_empty(child) for child in value]
    return value
