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
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip
from releases.parsers.data_kind import DataKind
from releases.parsers.errors import EvidenceRejected
from releases.parsers.look import Look
from releases.parsers.pins import ALGORITHMS, STRENGTHS, digest_in, weakest
from releases.parsers.port import Parsed
from releases.parsers.strict_json import read_json

SCHEMA: Final = "gatehouse.datasets/v1"
LARGEST: Final = 1024 * 1024
MOST_DATASETS: Final = 500
LONGEST_NAME: Final = 200
LONGEST_SOURCE: Final = 1000
_MEMBERS: Final = frozenset({"schema", "datasets"})
_OF_DATASET: Final = frozenset({"name", "context", "source", "digest", "delta", "rows"})
_OF_DELTA: Final = frozenset({"id", "version", "timestamp", "operation"})
_ID: Final = re.compile(r"[A-Za-z0-9_-]{1,64}")
_HEXADECIMAL: Final = {"sha256": 64, "sha512": 128, "md5": 32, "git": 40}
_TAKEN: Final = (*_HEXADECIMAL, "version-id", "etag")
_OPAQUE: Final = re.compile(r"[\x21-\x7e]{1,200}")
_NAMED_IN_SUMMARY: Final = 5


class DatasetsParser(DataKind):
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

    def looks_like(self, look: Look) -> bool:
        return look.members.get("schema") == SCHEMA

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_json(stream, limit=min(limit, LARGEST))
        if not isinstance(document, Mapping) or document.get("schema") != SCHEMA:
            raise EvidenceRejected(
                f'A dataset report must be a JSON object with "schema": "{SCHEMA}".'
            )
        _no_others(document, _MEMBERS, "The dataset report")
        datasets = _datasets(document.get("datasets"))
        strengths = [str(dataset["strength"]) for dataset in datasets]
        facts: dict[str, Json] = {
            "datasets": list(datasets),
            "total": len(datasets),
            **{strength: strengths.count(strength) for strength in STRENGTHS},
            "weakest": weakest(strengths),
        }
        outcome = EvidenceOutcome.PASS if datasets else EvidenceOutcome.INCONCLUSIVE
        return Parsed(outcome, facts, _summary(datasets))


def _summary(datasets: Sequence[Mapping[str, Json]]) -> str:
    if not datasets:
        return "The report lists no datasets."
    names = [clip(str(dataset["name"]), 60) for dataset in datasets[:_NAMED_IN_SUMMARY]]
    more = f" and {len(datasets) - len(names)} more" if len(datasets) > len(names) else ""
    count = "1 dataset" if len(datasets) == 1 else f"{len(datasets)} datasets"
    strong = sum(dataset["strength"] == "strong" for dataset in datasets)
    strong_count = "all" if strong == len(datasets) else f"{strong}"
    return f"{count}: {', '.join(names)}{more}; {strong_count} with a strong digest."


def _datasets(entries: Json) -> list[dict[str, Json]]:
    if not isinstance(entries, list):
        raise EvidenceRejected("A dataset report must have a list named datasets.")
    if len(entries) > MOST_DATASETS:
        raise EvidenceRejected(f"The report has more than {MOST_DATASETS} datasets.")
    datasets = [_dataset(dataset, f"datasets[{index}]") for index, dataset in enumerate(entries)]
    seen: set[tuple[Json, Json]] = set()
    for dataset in datasets:
        key = dataset["name"], dataset["context"]
        if key in seen:
            context = f" for {clip(str(key[1]), 60)}" if key[1] else ""
            raise EvidenceRejected(f"The dataset {clip(str(key[0]), 60)}{context} is listed twice.")
        seen.add(key)
    return datasets


def _dataset(entry: Json, path: str) -> dict[str, Json]:
    if not isinstance(entry, Mapping):
        raise EvidenceRejected(
            f"{path} must be an object with a name and a digest or Delta version."
        )
    _no_others(entry, _OF_DATASET, path)
    if "digest" in entry and "delta" in entry:
        raise EvidenceRejected(f"{path} has both digest and delta. Specify only one.")
    delta = _delta(entry["delta"], path) if "delta" in entry else None
    algorithm, value = _state(entry, delta, path)
    digest_algorithm = ALGORITHMS[algorithm]
    facts: dict[str, Json] = {
        "name": _text(entry, "name", path, LONGEST_NAME, required=True),
        "context": _text(entry, "context", path, LONGEST_NAME),
        "source": _text(entry, "source", path, LONGEST_SOURCE),
        "digest": digest_in(algorithm, value),
        "algorithm": algorithm,
        "strength": digest_algorithm.strength,
        "cryptographic": digest_algorithm.is_cryptographic,
        "role": "source",
    }
    if delta:
        facts["delta"] = delta
    if "rows" in entry:
        facts["rows"] = _whole(entry["rows"], f"{path}.rows")
    return facts


def _state(
    entry: Mapping[str, Json], delta: Mapping[str, Json] | None, path: str
) -> tuple[str, str]:
    """Return the algorithm and value that identify the dataset version, or two empty strings."""
    if delta:
        return "delta", f"{delta['id']}@{delta['version']}"
    digest = entry.get("digest", "")
    if digest == "":
        return "", ""
    name, separator, value = digest.partition(":") if isinstance(digest, str) else ("", "", "")
    if not separator or name not in _TAKEN:
        raise EvidenceRejected(
            f"{path}.digest must start with an algorithm and a colon. Supported algorithms: "
            f"{', '.join(_TAKEN)}."
        )
    digits = _HEXADECIMAL.get(name)
    if digits and not re.fullmatch(rf"[0-9a-f]{{{digits}}}", value):
        raise EvidenceRejected(
            f"{path}.digest is not a valid {name} digest. Expected {digits} lowercase hexadecimal digits."
        )
    if not _OPAQUE.fullmatch(value):
        raise EvidenceRejected(f"{path}.digest must have a value of 1 to 200 printable characters.")
    return name, value


def _delta(entry: Json, path: str) -> dict[str, Json]:
    if not isinstance(entry, Mapping):
        raise EvidenceRejected(
            f"{path}.delta must be an object with id, version, timestamp and operation."
        )
    _no_others(entry, _OF_DELTA, f"{path}.delta")
    table = entry.get("id")
    if not isinstance(table, str) or not _ID.fullmatch(table):
        raise EvidenceRejected(
            f"{path}.delta.id must be the table ID (metaData.id in the table's log, or id in "
            "DESCRIBE DETAIL)."
        )
    return {
        "id": table,
        "version": _whole(entry.get("version"), f"{path}.delta.version"),
        "timestamp": _moment(entry.get("timestamp", ""), f"{path}.delta.timestamp"),
        "operation": _text(entry, "operation", f"{path}.delta", LONGEST_NAME),
    }


def _moment(value: Json, path: str) -> str:
    """Convert an ISO 8601 string or epoch milliseconds (as in the Delta log) to ISO 8601 in UTC."""
    if value == "":
        return ""
    timestamp = _read_moment(value)
    if timestamp is None:
        raise EvidenceRejected(
            f"{path} is not a valid timestamp. Use ISO 8601 or milliseconds since the Unix epoch."
        )
    if timestamp.tzinfo is None:
        raise EvidenceRejected(f"{path} has no time zone. Append Z for UTC.")
    return timestamp.astimezone(UTC).isoformat().replace("+00:00", "Z")


def _read_moment(value: Json) -> datetime | None:
    try:
        if isinstance(value, int) and not isinstance(value, bool):
            return datetime.fromtimestamp(value / 1000, UTC)
        return datetime.fromisoformat(value) if isinstance(value, str) else None
    except (ValueError, OverflowError, OSError):
        return None


def _whole(value: Json, path: str) -> int:
    if isinstance(value, bool) or not isinstance(value, int) or value < 0:
        raise EvidenceRejected(f"{path} must be a non-negative integer.")
    return value


def _text(
    entry: Mapping[str, Json], name: str, path: str, max_length: int, *, required: bool = False
) -> str:
    value = entry.get(name, "")
    if not isinstance(value, str) or len(value) > max_length or (required and not value.strip()):
        bound = "1 to" if required else "at most"
        raise EvidenceRejected(
            f"{path}.{name} must be a string of {bound} {max_length} characters."
        )
    return value


def _no_others(entry: Mapping[str, Json], allowed: frozenset[str], path: str) -> None:
    unknown = sorted(set(entry) - allowed)
    if unknown:
        names = ", ".join(clip(name, 40) for name in unknown[:_NAMED_IN_SUMMARY])
        raise EvidenceRejected(f"{path} has fields that {SCHEMA} does not define: {names}.")
