"""Validate custom resources against their published CRD schemas."""

import json
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

from jsonschema import Draft202012Validator

from devkit.sandbox_cluster.errors import StatusCause

KubernetesObject = dict[str, Any]
SchemaError = Any
"""A ``jsonschema.ValidationError``, whose instance can have any type."""
_RULES = {"required", "type", "enum", "minimum", "maximum"}


def find_violations(plural: str, body: KubernetesObject) -> list[StatusCause]:
    """Return an object's schema violations, worded as the API server words them."""
    return [
        _build_cause(error) for error in _iter_errors(plural, body) if error.validator in _RULES
    ]


def find_undeclared_field(plural: str, body: KubernetesObject) -> str:
    """Return an error for the first field that the schema does not declare, or "". It fails an apply."""
    for error in _iter_errors(plural, body):
        if error.validator == "additionalProperties":
            unknown = sorted(set(error.instance) - set(error.schema["properties"]))
            return f".{_format_path(error, unknown[0])}: field not declared in schema"
    return ""


def _iter_errors(plural: str, body: KubernetesObject) -> Iterator[SchemaError]:
    spec = {"spec": body["spec"]} if "spec" in body else {}
    return Draft202012Validator(load_strict_schema(plural)).iter_errors(spec)


@cache
def load_strict_schema(plural: str) -> KubernetesObject:
    """Return a resource's schema, modified to reject undeclared fields."""
    schema = load_published_schema(plural)
    _forbid_unknown_fields(schema)
    return schema


def load_published_schema(plural: str) -> KubernetesObject:
    """Return a resource's published schema, or an empty dict if none is bundled."""
    path = Path(__file__).with_name(f"{plural}.json")
    schema: KubernetesObject = json.loads(path.read_text()) if path.exists() else {}
    return schema


def _forbid_unknown_fields(schema: KubernetesObject) -> None:
    if "properties" in schema:
        schema["additionalProperties"] = False
        for inner in schema["properties"].values():
            _forbid_unknown_fields(inner)
    if "items" in schema:
        _forbid_unknown_fields(schema["items"])
    if isinstance(schema.get("additionalProperties"), dict):
        _forbid_unknown_fields(schema["additionalProperties"])


def _build_cause(error: SchemaError) -> StatusCause:
    if error.validator == "required":
        missing = next(name for name in error.validator_value if name not in error.instance)
        return StatusCause("FieldValueRequired", "Required value", _format_path(error, missing))
    field = _format_path(error)
    if error.validator == "type":
        rule = f'{field} in body must be of type {error.validator_value}: "{_json_type(error.instance)}"'
        return StatusCause(
            "FieldValueTypeInvalid", f'Invalid value: "{_json_type(error.instance)}": {rule}', field
        )
    value = json.dumps(error.instance)
    return StatusCause("FieldValueInvalid", f"Invalid value: {value}: {error.message}", field)


def _format_path(error: SchemaError, *extra: str) -> str:
    path = ""
    for step in (*error.absolute_path, *extra):
        path += f"[{step}]" if isinstance(step, int) else f".{step}"
    return path.lstrip(".")


def _json_type(value: Any) -> str:
    names = {str: "string", bool: "boolean", int: "integer", dict: "object", list: "array"}
    return names.get(type(value), "null")
