"""Generate example values and type descriptions from OpenAPI schemas."""

from collections.abc import Mapping
from typing import Any, Final

_EXAMPLES_BY_FORMAT: Final = {
    "date-time": "2026-01-31T12:00:00Z",
    "date": "2026-01-31",
    "email": "mary@example.org",
    "uri": "https://example.org/",
    "uuid": "00000000-0000-4000-8000-000000000000",
    "binary": "(file content)",
}
_EXAMPLES_BY_TYPE: Final[dict[str, Any]] = {
    "integer": 1,
    "number": 1.5,
    "boolean": True,
    "string": "text",
}
_MAX_DEPTH: Final = 6


def resolve_schema(schema: Mapping[str, Any], components: Mapping[str, Any]) -> Mapping[str, Any]:
    """Follow ``$ref``, and take the first alternative of ``allOf``, ``oneOf`` or ``anyOf``."""
    while True:
        if "$ref" in schema:
            schema = components[schema["$ref"].rpartition("/")[2]]
        elif wrapped := schema.get("allOf") or schema.get("oneOf") or schema.get("anyOf"):
            schema = wrapped[0]
        else:
            return schema


def build_example(schema: Mapping[str, Any], components: Mapping[str, Any], depth: int = 0) -> Any:
    """Return the schema's own example, or generate one."""
    schema = resolve_schema(schema, components)
    for key in ("example", "default"):
        if key in schema:
            return schema[key]
    if schema.get("enum"):
        return schema["enum"][0]
    kind = _get_type(schema)
    if kind == "object":
        return _build_object_example(schema, components, depth)
    if kind == "array":
        return (
            []
            if depth > _MAX_DEPTH
            else [build_example(schema.get("items", {}), components, depth + 1)]
        )
    if schema.get("pattern", "").startswith("^sha256:"):
        return f"sha256:{'0' * 64}"
    value = _EXAMPLES_BY_FORMAT.get(schema.get("format", ""), _EXAMPLES_BY_TYPE.get(kind))
    return value.ljust(schema.get("minLength", 0), "x") if isinstance(value, str) else value


def _build_object_example(
    schema: Mapping[str, Any], components: Mapping[str, Any], depth: int
) -> dict[str, Any]:
    if depth > _MAX_DEPTH:
        return {}
    return {
        name: build_example(property_schema, components, depth + 1)
        for name, property_schema in schema.get("properties", {}).items()
    }


def _get_type(schema: Mapping[str, Any]) -> str:
    kind = schema.get("type", "object" if "properties" in schema else "")
    if isinstance(kind, list):
        return next(str(name) for name in kind if name != "null")
    return str(kind)


def describe_type(schema: Mapping[str, Any], components: Mapping[str, Any]) -> str:
    """Return a short type description for the API reference page."""
    schema = resolve_schema(schema, components)
    if schema.get("enum"):
        return " · ".join(str(value) for value in schema["enum"] if value not in {None, ""})
    kind = _get_type(schema) or "any"
    if kind == "array":
        return f"list of {describe_type(schema.get('items', {}), components)}"
    type_name = schema.get("format") or kind
    limits = [
        f"{label} {schema[key]}"
        for key, label in (("maxLength", "at most"), ("minimum", "from"), ("maximum", "to"))
        if key in schema and abs(schema[key]) < 2**31
    ]
    return " ".join([type_name, *limits])
