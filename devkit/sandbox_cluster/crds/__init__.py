"""Validate custom resources against their published CRD schemas."""

import json
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

from jsonschema import Draft202012Validator

from devkit.sandbox_cluster.errors import Cause

Object = dict[str, Any]
Problem = Any
"""A ``jsonschema.ValidationError``, whose instance can have any type."""
_RULES = {"required", "type", "enum", "minimum", "maximum"}


def complaints(plural: str, body: Object) -> list[Cause]:
    """Return an object's schema violations, worded as the API server words them."""
    return [_cause(error) for error in _errors(plural, body) if error.validator in _RULES]


def undeclared(plural: str, body: Object) -> str:
    """Return an error for the first field that the schema does not declare, or "". It fails an apply."""
    for error in _errors(plural, body):
        if error.validator == "additionalProperties":
            unknown = sorted(set(error.instance) - set(error.schema["properties"]))
            return f".{_path(error, unknown[0])}: field not declared in schema"
    return ""


def _errors(plural: str, body: Object) -> Iterator[Problem]:
    spec = {"spec": body["spec"]} if "spec" in body else {}
    return Draft202012Validator(definition(plural)).iter_errors(spec)


@cache
def definition(plural: str) -> Object:
    """Return a resource's schema, modified to reject undeclared fields."""
    schema = published(plural)
    _close(schema)
    return schema


def published(plural: str) -> Object:
    """Return a resource's published schema, or an empty dict if none is bundled."""
    path = Path(__file__).with_name(f"{plural}.json")
    schema: Object = json.loads(path.read_text()) if path.exists() else {}
    return schema


def _close(schema: Object) -> None:
    if "properties" in schema:
        schema["additionalProperties"] = False
        for inner in schema["properties"].values():
            _close(inner)
    if "items" in schema:
        _close(schema["items"])
    if isinstance(schema.get("additionalProperties"), dict):
        _close(schema["additionalProperties"])


def _cause(error: Problem) -> Cause:
    if error.validator == "required":
        missing = next(name for name in error.validator_value if name not in error.instance)
        return Cause("FieldValueRequired", "Required value", _path(error, missing))
    field = _path(error)
    if error.validator == "type":
        rule = f'{field} in body must be of type {error.validator_value}: "{_type(error.instance)}"'
        return Cause(
            "FieldValueTypeInvalid", f'Invalid value: "{_type(error.instance)}": {rule}', field
        )
    value = json.dumps(error.instance)
    return Cause("FieldValueInvalid", f"Invalid value: {value}: {error.message}", field)


def _path(error: Problem, *extra: str) -> str:
    path = ""
    for step in (*error.absolute_path, *extra):
        path += f"[{step}]" if isinstance(step, int) else f".{step}"
    return path.lstrip(".")


def _type(value: Any) -> str:
    names = {str: "string", bool: "boolean", int: "integer", dict: "object", list: "array"}
    return names.get(type(value), "null")
