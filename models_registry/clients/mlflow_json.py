"""Parse MLflow's JSON responses into plain data.

MLflow omits empty values and encodes NaN and version numbers as strings. Responses are untrusted:
values of the wrong type are dropped or rejected.
"""

import hashlib
import math
import re
from collections.abc import Mapping
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any, Final

import orjson

from models_registry.clients.port import ModelSeen, RegistryUnavailable, RunSeen, VersionSeen

INFINITE: Final = 1.7976931348623157e308
"""The value that MLflow's SQL store uses for infinity (mlflow/store/tracking/sqlalchemy_store.py)."""
ZERO: Final = "0 or NaN"
LONGEST_NAME: Final = 500
LARGEST_NUMBER: Final = 2**31 - 1
"""MLflow and Gatehouse both store version numbers as 32-bit integers."""
_WEAK_DIGITS: Final = 16
"""MLflow's own dataset digests have 8 hexadecimal digits, over the first 10,000 rows."""
_WEAK_MAKERS: Final = frozenset({"etag", "checksum", "md5-dos2unix"})
_LONGEST_SOURCE: Final = 2000
_COMMIT: Final = re.compile(r"[0-9a-f]{40}|[0-9a-f]{64}")


def document_of(raw: bytes, endpoint: str) -> dict[str, Any]:
    """Parse a response body as a JSON object.

    Raises:
        RegistryUnavailable: The body is not a JSON object.
    """
    try:
        document = orjson.loads(raw)
    except orjson.JSONDecodeError as error:
        prefix = raw[:60].decode("utf-8", "replace").strip()
        raise RegistryUnavailable(
            f"MLflow's response to {endpoint} is not JSON. It starts with {prefix!r}. Check that "
            "the URL points to the tracking server and not to a sign-in page."
        ) from error
    if not isinstance(document, dict):
        raise RegistryUnavailable(f"MLflow's response to {endpoint} is not a JSON object.")
    return document


def listed(document: Mapping[str, Any], key: str) -> list[dict[str, Any]]:
    """Return the list of objects under a key. MLflow omits the key if the list is empty."""
    rows = document.get(key)
    return [row for row in rows if isinstance(row, dict)] if isinstance(rows, list) else []


def is_plain(name: str) -> bool:
    """Return whether an ID can be used in a URL or filter without escaping."""
    return bool(name) and name.replace("-", "").replace("_", "").isalnum()


def model_of(row: Mapping[str, Any]) -> ModelSeen:
    """Parse a registered model.

    Raises:
        RegistryUnavailable: The name is missing or too long.
    """
    name = text(row.get("name"))
    if not 0 < len(name) <= LONGEST_NAME:
        raise RegistryUnavailable(
            "MLflow returned a registered model whose name is empty or too long."
        )
    aliases = {
        text(alias.get("alias")): number
        for alias in listed(row, "aliases")
        if (number := whole(alias.get("version"))) is not None
    }
    model = ModelSeen(
        name=name,
        created_at=moment(row.get("creation_timestamp")),
        description=text(row.get("description")),
        tags=pairs(row, "tags"),
        aliases=aliases,
    )
    # Exclude the embedded latest versions, which are compared separately.
    fields = [
        model.name,
        row.get("creation_timestamp"),
        model.description,
        model.tags,
        model.aliases,
    ]
    return replace(model, fingerprint=fingerprint(fields))


def version_of(row: Mapping[str, Any]) -> VersionSeen:
    """Parse a model version.

    Raises:
        RegistryUnavailable: The name or number is invalid.
    """
    name, number = text(row.get("name")), whole(row.get("version"))
    if not 0 < len(name) <= LONGEST_NAME or number is None or not 0 < number <= LARGEST_NUMBER:
        raise RegistryUnavailable("MLflow returned a model version without a valid name or number.")
    version = VersionSeen(
        model=name,
        number=number,
        created_at=moment(row.get("creation_timestamp")),
        status=text(row.get("status")),
        stage="" if row.get("current_stage") == "None" else text(row.get("current_stage")),
        description=text(row.get("description")),
        tags=pairs(row, "tags"),
        source=text(row.get("source")),
        run_id=text(row.get("run_id")),
        run_link=text(row.get("run_link")),
        model_id=text(row.get("model_id")),
        registered_by=text(row.get("user_id")),
    )
    # Exclude aliases, which list responses always leave empty, and the update time, which can
    # change without an edit and does not change when a tag is set.
    fields = [
        *(
            number,
            row.get("creation_timestamp"),
            version.status,
            version.stage,
            version.description,
        ),
        *(version.tags, version.source, version.run_id),
    ]
    return replace(version, fingerprint=fingerprint(fields))


def run_of(row: Mapping[str, Any]) -> RunSeen:
    info, logged = _inner(row, "info"), _inner(row, "data")
    tags = pairs(logged, "tags")
    return RunSeen(
        run_id=text(info.get("run_id")) or text(info.get("run_uuid")),
        name=text(info.get("run_name")) or tags.get("mlflow.runName", ""),
        experiment_id=text(info.get("experiment_id")),
        status=text(info.get("status")),
        began_at=moment(info.get("start_time")),
        ended_at=moment(info.get("end_time")),
        user=tags.get("mlflow.user") or text(info.get("user_id")),
        tags=tags,
        parameters=pairs(logged, "params"),
        metrics=[metric_of(metric) for metric in listed(logged, "metrics")],
        datasets=[
            dataset_of(dataset) for dataset in listed(_inner(row, "inputs"), "dataset_inputs")
        ],
    )


def metric_of(row: Mapping[str, Any]) -> dict[str, Any]:
    """Parse a metric. A non-finite value becomes None, with the original in ``said``."""
    value, raw_value = number_of(row.get("value"))
    metric: dict[str, Any] = {
        "key": text(row.get("key")),
        "value": value,
        "step": whole(row.get("step")) or 0,
        "at": whole(row.get("timestamp")) or 0,
    }
    if raw_value:
        metric["said"] = raw_value
    for name in ("dataset_name", "dataset_digest"):
        if row.get(name):
            metric[name.replace("_name", "")] = text(row[name])
    return metric


def logged_metrics_of(row: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Parse a logged model's metrics, each with the ID of the run that logged it.

    MLflow stores a logged model's NaN as 0 (mlflow/store/tracking/sqlalchemy_store.py), so 0 is
    treated as unknown.
    """
    metrics = []
    for raw_metric in listed(_inner(row, "data"), "metrics"):
        metric = metric_of(raw_metric) | {"run": text(raw_metric.get("run_id"))}
        if metric["value"] == 0:
            metric |= {"value": None, "said": ZERO}
        metrics.append(metric)
    return metrics


def number_of(value: object) -> tuple[float | None, str]:
    """Return a finite value and an empty string, or None and a description of the value."""
    if isinstance(value, bool) or not isinstance(value, int | float | str):
        return None, "nothing"
    try:
        number = float(value)
    except (ValueError, OverflowError):
        return None, text(value)[:40]
    if math.isnan(number):
        return None, "NaN"
    if abs(number) >= INFINITE:
        return None, "Infinity" if number > 0 else "-Infinity"
    return number, ""


def dataset_of(row: Mapping[str, Any]) -> dict[str, Any]:
    """Parse an input dataset of a run and rate the strength of its digest.

    MLflow's digest covers only the first rows. If the source identifies a revision of the data,
    that revision is the digest and MLflow's digest is kept in ``said``.
    """
    dataset = _inner(row, "dataset")
    mlflow_digest, source = text(dataset.get("digest")), text(dataset.get("source"))
    digest = _state_in(text(dataset.get("source_type")), source) or mlflow_digest
    return {
        "name": text(dataset.get("name")),
        "digest": digest,
        "strength": strength_of(digest),
        "source_type": text(dataset.get("source_type")),
        "source": source[:_LONGEST_SOURCE],
        "context": pairs(row, "tags").get("mlflow.data.context", ""),
        "columns": columns_of(dataset.get("schema")),
        **({"said": mlflow_digest} if mlflow_digest != digest else {}),
    }


def strength_of(digest: str) -> str:
    """Return ``strong``, ``weak`` or ``none``: whether a dataset's digest identifies its content."""
    if not digest:
        return "none"
    algorithm, _, value = digest.rpartition(":")
    if algorithm in _WEAK_MAKERS:
        return "weak"
    if algorithm == "delta":
        return "strong"
    bare = value.removesuffix(".dir")
    is_hexadecimal = all(char in "0123456789abcdefABCDEF" for char in bare)
    return "strong" if is_hexadecimal and len(bare) > _WEAK_DIGITS else "weak"


def _state_in(source_type: str, source: str) -> str:
    """Return the revision of a dataset source as a digest, or an empty string.

    A Delta version needs the table ID, because a recreated table restarts at version 0. A Hugging
    Face revision must be a commit, because branches move.
    """
    try:
        document = orjson.loads(source)
    except orjson.JSONDecodeError:
        return ""
    if not isinstance(document, dict):
        return ""
    if source_type == "delta_table":
        table, version = (
            text(document.get("delta_table_id")),
            whole(document.get("delta_table_version")),
        )
        return f"delta:{table}@{version}" if table and version is not None else ""
    revision = text(document.get("revision"))
    is_commit = source_type == "hugging_face" and _COMMIT.fullmatch(revision)
    return f"git:{revision}" if is_commit else ""


def columns_of(schema: object) -> list[list[str]]:
    """Return the name and type of each column in a dataset schema."""
    try:
        document = orjson.loads(schema) if isinstance(schema, str) else {}
    except orjson.JSONDecodeError:
        return []
    columns = listed(document, "mlflow_colspec") if isinstance(document, dict) else []
    return [[text(column.get("name")), text(column.get("type"))] for column in columns[:1000]]


def pairs(row: Mapping[str, Any], key: str) -> dict[str, str]:
    """Convert a list of ``{"key", "value"}`` objects to a dict."""
    return {text(pair.get("key")): text(pair.get("value")) for pair in listed(row, key)}


def text(value: object) -> str:
    """Convert a value to a string that PostgreSQL can store. None becomes empty, other types JSON."""
    if value is None:
        return ""
    string = value if isinstance(value, str) else orjson.dumps(value).decode()
    return string.replace("\x00", "�")


def whole(value: object) -> int | None:
    """Parse an integer that MLflow encodes as a number or string."""
    if isinstance(value, bool):
        return None
    try:
        number = int(value) if isinstance(value, int | str | float) else None
    except (ValueError, OverflowError):
        return None
    return number if number is not None and abs(number) < 2**63 else None


def moment(value: object) -> datetime | None:
    """Parse a Unix timestamp in milliseconds."""
    milliseconds = whole(value)
    if not milliseconds:
        return None
    try:
        return datetime.fromtimestamp(milliseconds / 1000, UTC)
    except (ValueError, OverflowError, OSError):
        return None


def fingerprint(value: object) -> str:
    """Return a digest of a JSON value."""
    options = orjson.OPT_SORT_KEYS | orjson.OPT_NON_STR_KEYS
    return hashlib.blake2b(orjson.dumps(value, option=options), digest_size=16).hexdigest()


def _inner(row: Mapping[str, Any], key: str) -> Mapping[str, Any]:
    inner = row.get(key)
    return inner if isinstance(inner, dict) else {}
