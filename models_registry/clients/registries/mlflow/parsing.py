"""Parse MLflow's JSON responses into plain data.

MLflow omits empty values and encodes NaN and version numbers as strings. Responses are untrusted:
values of the wrong type are dropped or rejected.
"""

import math
import re
from collections.abc import Mapping
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any, Final

import orjson

from models_registry.clients.base import RegistryUnavailable, RemoteModel, RemoteRun, RemoteVersion
from models_registry.clients.values import (
    compute_fingerprint,
    get_object,
    get_object_list,
    to_int,
    to_text,
)

MLFLOW_INFINITY: Final = 1.7976931348623157e308
"""The value that MLflow's SQL store uses for infinity (mlflow/store/tracking/sqlalchemy_store.py)."""
MAX_NAME_LENGTH: Final = 500
MAX_VERSION_NUMBER: Final = 2**31 - 1
"""MLflow and Gatehouse both store version numbers as 32-bit integers."""
_MAX_WEAK_DIGEST_LENGTH: Final = 16
"""MLflow's own dataset digests have 8 hexadecimal digits, over the first 10,000 rows."""
_WEAK_ALGORITHMS: Final = frozenset({"etag", "checksum", "md5-dos2unix"})
_MAX_SOURCE_LENGTH: Final = 2000
_COMMIT: Final = re.compile(r"[0-9a-f]{40}|[0-9a-f]{64}")


def parse_json_object(raw: bytes, endpoint: str) -> dict[str, Any]:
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


def is_safe_id(name: str) -> bool:
    """Return whether an ID can be used in a URL or filter without escaping."""
    return bool(name) and name.replace("-", "").replace("_", "").isalnum()


def parse_model(row: Mapping[str, Any]) -> RemoteModel:
    """Parse a registered model.

    Raises:
        RegistryUnavailable: The name is missing or too long.
    """
    name = to_text(row.get("name"))
    if not 0 < len(name) <= MAX_NAME_LENGTH:
        raise RegistryUnavailable(
            "MLflow returned a registered model whose name is empty or too long."
        )
    aliases = {
        to_text(alias.get("alias")): number
        for alias in get_object_list(row, "aliases")
        if (number := to_int(alias.get("version"))) is not None
    }
    model = RemoteModel(
        name=name,
        created_at=parse_epoch_millis(row.get("creation_timestamp")),
        description=to_text(row.get("description")),
        tags=parse_key_values(row, "tags"),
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
    return replace(model, fingerprint=compute_fingerprint(fields))


def parse_model_version(row: Mapping[str, Any]) -> RemoteVersion:
    """Parse a model version.

    Raises:
        RegistryUnavailable: The name or number is invalid.
    """
    name, number = to_text(row.get("name")), to_int(row.get("version"))
    if (
        not 0 < len(name) <= MAX_NAME_LENGTH
        or number is None
        or not 0 < number <= MAX_VERSION_NUMBER
    ):
        raise RegistryUnavailable("MLflow returned a model version without a valid name or number.")
    version = RemoteVersion(
        model=name,
        number=number,
        created_at=parse_epoch_millis(row.get("creation_timestamp")),
        status=to_text(row.get("status")),
        stage="" if row.get("current_stage") == "None" else to_text(row.get("current_stage")),
        description=to_text(row.get("description")),
        tags=parse_key_values(row, "tags"),
        source=to_text(row.get("source")),
        run_id=to_text(row.get("run_id")),
        run_link=to_text(row.get("run_link")),
        model_id=to_text(row.get("model_id")),
        registered_by=to_text(row.get("user_id")),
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
    return replace(version, fingerprint=compute_fingerprint(fields))


def parse_run(row: Mapping[str, Any]) -> RemoteRun:
    info, logged = get_object(row, "info"), get_object(row, "data")
    tags = parse_key_values(logged, "tags")
    return RemoteRun(
        run_id=to_text(info.get("run_id")) or to_text(info.get("run_uuid")),
        name=to_text(info.get("run_name")) or tags.get("mlflow.runName", ""),
        experiment_id=to_text(info.get("experiment_id")),
        status=to_text(info.get("status")),
        began_at=parse_epoch_millis(info.get("start_time")),
        ended_at=parse_epoch_millis(info.get("end_time")),
        user=tags.get("mlflow.user") or to_text(info.get("user_id")),
        original_user=to_text(info.get("user_id")),
        tags=tags,
        parameters=parse_key_values(logged, "params"),
        metrics=[parse_metric(metric) for metric in get_object_list(logged, "metrics")],
        datasets=[
            parse_dataset(dataset)
            for dataset in get_object_list(get_object(row, "inputs"), "dataset_inputs")
        ],
        is_deleted=info.get("lifecycle_stage") == "deleted",
        model_ids=[
            to_text(model.get("model_id"))
            for side in ("inputs", "outputs")
            for model in get_object_list(get_object(row, side), f"model_{side}")
        ],
    )


def parse_metric(row: Mapping[str, Any]) -> dict[str, Any]:
    """Parse a metric. A non-finite value becomes None, with the original in ``said``."""
    value, raw_value = parse_metric_value(row.get("value"))
    metric: dict[str, Any] = {
        "key": to_text(row.get("key")),
        "value": value,
        "step": to_int(row.get("step")) or 0,
        "at": to_int(row.get("timestamp")) or 0,
    }
    if raw_value:
        metric["said"] = raw_value
    for name in ("dataset_name", "dataset_digest"):
        if row.get(name):
            metric[name.replace("_name", "")] = to_text(row[name])
    return metric


def parse_metric_value(value: object) -> tuple[float | None, str]:
    """Return a finite value and an empty string, or None and a description of the value."""
    if isinstance(value, bool) or not isinstance(value, int | float | str):
        return None, "nothing"
    try:
        number = float(value)
    except ValueError, OverflowError:
        return None, to_text(value)[:40] or "nothing"
    if math.isnan(number):
        return None, "NaN"
    if abs(number) >= MLFLOW_INFINITY:
        return None, "Infinity" if number > 0 else "-Infinity"
    return number, ""


def parse_dataset(row: Mapping[str, Any]) -> dict[str, Any]:
    """Parse an input dataset of a run and rate the strength of its digest.

    MLflow's digest covers only the first rows. If the source identifies a revision of the data,
    that revision is the digest and MLflow's digest is kept in ``said``.
    """
    dataset = get_object(row, "dataset")
    mlflow_digest, source = to_text(dataset.get("digest")), to_text(dataset.get("source"))
    digest = _get_source_revision(to_text(dataset.get("source_type")), source) or mlflow_digest
    return {
        "name": to_text(dataset.get("name")),
        "digest": digest,
        "strength": get_digest_strength(digest),
        "source_type": to_text(dataset.get("source_type")),
        "source": source[:_MAX_SOURCE_LENGTH],
        "context": parse_key_values(row, "tags").get("mlflow.data.context", ""),
        "columns": parse_columns(dataset.get("schema")),
        **({"said": mlflow_digest} if mlflow_digest != digest else {}),
    }


def get_digest_strength(digest: str) -> str:
    """Return ``strong``, ``weak`` or ``none``: whether a dataset's digest identifies its content."""
    if not digest:
        return "none"
    algorithm, _, value = digest.rpartition(":")
    if algorithm in _WEAK_ALGORITHMS:
        return "weak"
    if algorithm == "delta":
        return "strong"
    bare = value.removesuffix(".dir")
    is_hexadecimal = all(char in "0123456789abcdefABCDEF" for char in bare)
    return "strong" if is_hexadecimal and len(bare) > _MAX_WEAK_DIGEST_LENGTH else "weak"


def _get_source_revision(source_type: str, source: str) -> str:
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
            to_text(document.get("delta_table_id")),
            to_int(document.get("delta_table_version")),
        )
        return f"delta:{table}@{version}" if table and version is not None else ""
    revision = to_text(document.get("revision"))
    is_commit = source_type == "hugging_face" and _COMMIT.fullmatch(revision)
    return f"git:{revision}" if is_commit else ""


def parse_columns(schema: object) -> list[list[str]]:
    """Return the name and type of each column in a dataset schema."""
    try:
        document = orjson.loads(schema) if isinstance(schema, str) else {}
    except orjson.JSONDecodeError:
        return []
    columns = get_object_list(document, "mlflow_colspec") if isinstance(document, dict) else []
    return [[to_text(column.get("name")), to_text(column.get("type"))] for column in columns[:1000]]


def parse_key_values(row: Mapping[str, Any], key: str) -> dict[str, str]:
    """Convert a list of ``{"key", "value"}`` objects to a dict."""
    return {
        to_text(pair.get("key")): to_text(pair.get("value")) for pair in get_object_list(row, key)
    }


def parse_epoch_millis(value: object) -> datetime | None:
    """Parse a Unix timestamp in milliseconds."""
    milliseconds = to_int(value)
    if not milliseconds:
        return None
    try:
        return datetime.fromtimestamp(milliseconds / 1000, UTC)
    except ValueError, OverflowError, OSError:
        return None
