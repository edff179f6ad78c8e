"""Parser for `gatehouse.datasets/v1`, which identifies datasets by digest or Delta table version.

A Delta table version pins its content: the table's log lists the version's files, which never
change and are only removed by VACUUM. The digest includes the table ID because versions restart at
0 when a table is dropped and recreated.
"""

import re
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.dataset_kind import DatasetKind
from report_formats.errors import EvidenceRejected
from report_formats.facts.dataset_versions import (
    DIGEST_ALGORITHMS,
    DIGEST_STRENGTHS,
    format_dataset_digest,
    get_weakest_strength,
)
from report_formats.kind import AdverseFact
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.strict_json import read_json
from report_formats.port import Parsed
from report_formats.sniffing import ReportPreview

REPORT_SCHEMA_ID: Final = "gatehouse.datasets/v1"
MAX_REPORT_BYTES: Final = 1024 * 1024
MAX_DATASETS: Final = 500
MAX_NAME_LENGTH: Final = 200
MAX_SOURCE_LENGTH: Final = 1000
_REPORT_FIELDS: Final = frozenset({"schema", "datasets"})
_DATASET_FIELDS: Final = frozenset({"name", "context", "source", "digest", "delta", "rows"})
_DELTA_FIELDS: Final = frozenset({"id", "version", "timestamp", "operation"})
_TABLE_ID_PATTERN: Final = re.compile(r"[A-Za-z0-9_-]{1,64}")
_HEX_DIGEST_LENGTHS: Final = {"sha256": 64, "sha512": 128, "md5": 32, "git": 40}
_SUPPORTED_ALGORITHMS: Final = (*_HEX_DIGEST_LENGTHS, "version-id", "etag")
_DIGEST_VALUE_PATTERN: Final = re.compile(r"[\x21-\x7e]{1,200}")
_MAX_NAMES_IN_SUMMARY: Final = 5


class DatasetsParser(DatasetKind):
    """The `datasets` evidence kind.

    Each entry of the `datasets` fact has `name`, `context`, `source`, `digest`, `algorithm`,
    `strength`, `cryptographic` and `role` (always `source`). It also has `rows` and `delta` (`id`,
    `version`, `timestamp`, `operation`) if the report provides them.
    """

    kind = "datasets"
    version = "1"
    title = "Datasets"
    report = "dataset report"
    hint = "Datasets: training data, identified by digest or Delta version"
    facts = {
        "datasets": "the datasets, each with name, digest and strength",
        "total": "number of datasets",
        "strong": "number of datasets with a strong digest",
        "weak": "number of datasets with a weak digest",
        "none": "number of datasets without a digest",
        "weakest": "the lowest digest strength",
        "schema": "the report's schema",
    }
    adverse_facts = (AdverseFact("none", "Datasets without a digest"),)

    def looks_like(self, look: ReportPreview) -> bool:
        return look.members.get("schema") == REPORT_SCHEMA_ID

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_json(stream, limit=min(limit, MAX_REPORT_BYTES))
        if not isinstance(document, Mapping) or document.get("schema") != REPORT_SCHEMA_ID:
            raise EvidenceRejected(
                f'A dataset report must be a JSON object with "schema": "{REPORT_SCHEMA_ID}".'
            )
        _reject_unknown_fields(document, _REPORT_FIELDS, "The dataset report")
        datasets = _parse_datasets(document.get("datasets"))
        strengths = [str(dataset["strength"]) for dataset in datasets]
        facts: dict[str, Json] = {
            "datasets": list(datasets),
            "total": len(datasets),
            **{strength: strengths.count(strength) for strength in DIGEST_STRENGTHS},
            "weakest": get_weakest_strength(strengths),
        }
        outcome = EvidenceOutcome.PASS if datasets else EvidenceOutcome.INCONCLUSIVE
        return Parsed(outcome, facts, _format_summary(datasets))


def _format_summary(datasets: Sequence[Mapping[str, Json]]) -> str:
    if not datasets:
        return "The report lists no datasets."
    names = [
        truncate_line(str(dataset["name"]), 60) for dataset in datasets[:_MAX_NAMES_IN_SUMMARY]
    ]
    more = f" and {len(datasets) - len(names)} more" if len(datasets) > len(names) else ""
    count = "1 dataset" if len(datasets) == 1 else f"{len(datasets)} datasets"
    strong = sum(dataset["strength"] == "strong" for dataset in datasets)
    strong_count = "all" if strong == len(datasets) else f"{strong}"
    return f"{count}: {', '.join(names)}{more}; {strong_count} with a strong digest."


def _parse_datasets(entries: Json) -> list[dict[str, Json]]:
    if not isinstance(entries, list):
        raise EvidenceRejected("A dataset report must have a list named datasets.")
    if len(entries) > MAX_DATASETS:
        raise EvidenceRejected(f"The report has more than {MAX_DATASETS} datasets.")
    datasets = [
        _parse_dataset(dataset, f"datasets[{index}]") for index, dataset in enumerate(entries)
    ]
    seen: set[tuple[Json, Json]] = set()
    for dataset in datasets:
        key = dataset["name"], dataset["context"]
        if key in seen:
            context = f" for {truncate_line(str(key[1]), 60)}" if key[1] else ""
            raise EvidenceRejected(
                f"The dataset {truncate_line(str(key[0]), 60)}{context} is listed twice."
            )
        seen.add(key)
    return datasets


def _parse_dataset(entry: Json, path: str) -> dict[str, Json]:
    if not isinstance(entry, Mapping):
        raise EvidenceRejected(
            f"{path} must be an object with a name and a digest or Delta version."
        )
    _reject_unknown_fields(entry, _DATASET_FIELDS, path)
    if "digest" in entry and "delta" in entry:
        raise EvidenceRejected(f"{path} has both digest and delta. Specify only one.")
    delta = _parse_delta(entry["delta"], path) if "delta" in entry else None
    algorithm, value = _parse_digest(entry, delta, path)
    digest_algorithm = DIGEST_ALGORITHMS[algorithm]
    facts: dict[str, Json] = {
        "name": _require_string(entry, "name", path, MAX_NAME_LENGTH, required=True),
        "context": _require_string(entry, "context", path, MAX_NAME_LENGTH),
        "source": _require_string(entry, "source", path, MAX_SOURCE_LENGTH),
        "digest": format_dataset_digest(algorithm, value),
        "algorithm": algorithm,
        "strength": digest_algorithm.strength,
        "cryptographic": digest_algorithm.is_cryptographic,
        "role": "source",
    }
    if delta:
        facts["delta"] = delta
    if "rows" in entry:
        facts["rows"] = _require_non_negative_int(entry["rows"], f"{path}.rows")
    return facts


def _parse_digest(
    entry: Mapping[str, Json], delta: Mapping[str, Json] | None, path: str
) -> tuple[str, str]:
    """Return the algorithm and value that identify the dataset version, or two empty strings."""
    if delta:
        return "delta", f"{delta['id']}@{delta['version']}"
    digest = entry.get("digest", "")
    if digest == "":
        return "", ""
    name, separator, value = digest.partition(":") if isinstance(digest, str) else ("", "", "")
    if not separator or name not in _SUPPORTED_ALGORITHMS:
        raise EvidenceRejected(
            f"{path}.digest must start with an algorithm and a colon. Supported algorithms: "
            f"{', '.join(_SUPPORTED_ALGORITHMS)}."
        )
    digits = _HEX_DIGEST_LENGTHS.get(name)
    if digits and not re.fullmatch(rf"[0-9a-f]{{{digits}}}", value):
        raise EvidenceRejected(
            f"{path}.digest is not a valid {name} digest. Expected {digits} lowercase hexadecimal digits."
        )
    if not _DIGEST_VALUE_PATTERN.fullmatch(value):
        raise EvidenceRejected(f"{path}.digest must have a value of 1 to 200 printable characters.")
    return name, value


def _parse_delta(entry: Json, path: str) -> dict[str, Json]:
    if not isinstance(entry, Mapping):
        raise EvidenceRejected(
            f"{path}.delta must be an object with id, version, timestamp and operation."
        )
    _reject_unknown_fields(entry, _DELTA_FIELDS, f"{path}.delta")
    table = entry.get("id")
    if not isinstance(table, str) or not _TABLE_ID_PATTERN.fullmatch(table):
        raise EvidenceRejected(
            f"{path}.delta.id must be the table ID (metaData.id in the table's log, or id in "
            "DESCRIBE DETAIL)."
        )
    return {
        "id": table,
        "version": _require_non_negative_int(entry.get("version"), f"{path}.delta.version"),
        "timestamp": _normalize_timestamp(entry.get("timestamp", ""), f"{path}.delta.timestamp"),
        "operation": _require_string(entry, "operation", f"{path}.delta", MAX_NAME_LENGTH),
    }


def _normalize_timestamp(value: Json, path: str) -> str:
    """Convert an ISO 8601 string or epoch milliseconds (as in the Delta log) to ISO 8601 in UTC."""
    if value == "":
        return ""
    timestamp = _parse_timestamp(value)
    if timestamp is None:
        raise EvidenceRejected(
            f"{path} is not a valid timestamp. Use ISO 8601 or milliseconds since the Unix epoch."
        )
    if timestamp.tzinfo is None:
        raise EvidenceRejected(f"{path} has no time zone. Append Z for UTC.")
    return timestamp.astimezone(UTC).isoformat().replace("+00:00", "Z")


def _parse_timestamp(value: Json) -> datetime | None:
    try:
        if isinstance(value, int) and not isinstance(value, bool):
            return datetime.fromtimestamp(value / 1000, UTC)
        return datetime.fromisoformat(value) if isinstance(value, str) else None
    except ValueError, OverflowError, OSError:
        return None


def _require_non_negative_int(value: Json, path: str) -> int:
    if isinstance(value, bool) or not isinstance(value, int) or value < 0:
        raise EvidenceRejected(f"{path} must be a non-negative integer.")
    return value


def _require_string(
    entry: Mapping[str, Json], name: str, path: str, max_length: int, *, required: bool = False
) -> str:
    value = entry.get(name, "")
    if not isinstance(value, str) or len(value) > max_length or (required and not value.strip()):
        bound = "1 to" if required else "at most"
        raise EvidenceRejected(
            f"{path}.{name} must be a string of {bound} {max_length} characters."
        )
    return value


def _reject_unknown_fields(entry: Mapping[str, Json], allowed: frozenset[str], path: str) -> None:
    unknown = sorted(set(entry) - allowed)
    if unknown:
        names = ", ".join(truncate_line(name, 40) for name in unknown[:_MAX_NAMES_IN_SUMMARY])
        raise EvidenceRejected(
            f"{path} has fields that {REPORT_SCHEMA_ID} does not define: {names}."
        )
