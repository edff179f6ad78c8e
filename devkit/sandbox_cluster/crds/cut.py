"""Trim a published CRD to the fields that Gatehouse reads and writes.

    python -m devkit.sandbox_cluster.crds.cut
        KSERVE/config/crd/full/serving.kserve.io_inferenceservices.yaml

The direct fields of predictors and containers keep their names, types and required flags. Deeper
structures (volumes, probes, resources) accept any value. The status is kept whole. The original
KServe file is 2 MB.
"""

import json
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import yaml

Schema = dict[str, Any]

EXPANDED_FIELDS = {
    "inferenceservices": frozenset({"predictor", "canary", "model", "modelFormat"}),
    "rollouts": frozenset({"template", "spec", "containers", "initContainers"}),
}
"""The spec fields whose nested fields are kept."""
_SCHEMA_KEYWORDS = (
    "type",
    "format",
    "enum",
    "required",
    "minimum",
    "maximum",
    "pattern",
    "x-kubernetes-int-or-string",
    "x-kubernetes-preserve-unknown-fields",
)
_MERGE_KEYWORDS = ("x-kubernetes-list-type", "x-kubernetes-list-map-keys")
_PRESERVE_UNKNOWN = "x-kubernetes-preserve-unknown-fields"


def trim_schema(schema: Schema, should_expand: Callable[[str], bool]) -> Schema:
    """Return a schema without descriptions, expanding only the fields that ``should_expand`` selects."""
    trimmed = {
        name: schema[name] for name in (*_SCHEMA_KEYWORDS, *_MERGE_KEYWORDS) if name in schema
    }
    for name in ("items", "additionalProperties"):
        if name in schema:
            trimmed[name] = trim_schema(schema[name], should_expand)
    if "properties" in schema:
        properties = sorted(schema["properties"].items())
        trimmed["properties"] = {
            name: trim_schema(inner, should_expand) if should_expand(name) else _collapse(inner)
            for name, inner in properties
        }
    return trimmed


def _collapse(schema: Schema) -> Schema:
    """Return a field's type without its nested structure."""
    trimmed = {
        name: schema[name] for name in _SCHEMA_KEYWORDS if name in schema and name != "required"
    }
    if "items" in schema:
        trimmed["items"] = _collapse(schema["items"])
    if schema.get("additionalProperties", {}).get("type") == "string":
        return trimmed | {"additionalProperties": {"type": "string"}}
    return trimmed | ({_PRESERVE_UNKNOWN: True} if schema.get("type") == "object" else {})


def main(path: str) -> None:
    """Write the trimmed schema next to this module."""
    definition = yaml.safe_load(Path(path).read_text())
    (version,) = definition["spec"]["versions"]
    plural = definition["spec"]["names"]["plural"]
    fields = version["schema"]["openAPIV3Schema"]["properties"]
    schema = {
        "type": "object",
        "properties": {
            "spec": trim_schema(fields["spec"], EXPANDED_FIELDS[plural].__contains__),
            "status": trim_schema(fields["status"], lambda _: True),
        },
    }
    Path(__file__).with_name(f"{plural}.json").write_text(json.dumps(schema, indent=1) + "\n")


if __name__ == "__main__":
    main(sys.argv[1])
