"""Validate a policy document against its JSON Schema, with readable error messages."""

import json
from collections.abc import Callable, Iterator, Mapping
from functools import cache
from pathlib import Path
from typing import Any, Final

from jsonschema import Draft202012Validator
from jsonschema.exceptions import ValidationError

from releases.policy.document.problems import PolicyProblem, suggest_similar_name

_SCHEMA_FILE: Final = Path(__file__).parent / "policy.schema.json"
_TYPES: Final = {
    "object": "an object",
    "array": "a list",
    "string": "text",
    "integer": "a whole number",
    "boolean": "true or false",
}
_MAX_QUOTE_LENGTH: Final = 60
_DECIMAL: Final = '"0.05"'
_SELF_APPROVAL_NOTE: Final = (
    " The ban on approving your own change always applies and cannot be configured."
)


def find_schema_problems(document: object) -> list[PolicyProblem]:
    """Return the schema violations of `document`, ordered by path."""
    errors = sorted(_validator().iter_errors(document), key=lambda error: error.json_path)
    return [problem for error in errors for problem in _convert_error(error)]


@cache
def load_policy_schema() -> Mapping[str, Any]:
    """Return the JSON Schema of `gatehouse.policy/v1`."""
    schema: Mapping[str, Any] = json.loads(_SCHEMA_FILE.read_text(encoding="utf-8"))
    return schema


@cache
def _validator() -> Draft202012Validator:
    return Draft202012Validator(load_policy_schema())


def _convert_error(error: ValidationError) -> Iterator[PolicyProblem]:
    if error.validator == "additionalProperties":
        yield from _describe_unknown_fields(error)
    elif error.validator == "oneOf" and isinstance(_instance(error), dict):
        yield _describe_gate_type_error(error)
    elif error.validator == "required":
        name = error.message.split("'")[1]
        yield PolicyProblem(f"{error.json_path}.{name}", f"{name} is missing.")
    else:
        # A test ensures that every keyword used in the schema has a message.
        yield PolicyProblem(error.json_path, _MESSAGE_BUILDERS[str(error.validator)](error))


def _describe_unknown_fields(error: ValidationError) -> Iterator[PolicyProblem]:
    known = sorted(_get_schema(error)["properties"])
    parent = str(error.path[-1]) if error.path else ""
    for name in sorted(set(_instance(error)) - set(known)):
        more = _SELF_APPROVAL_NOTE if parent == "separation_of_duties" else ""
        short_name = name[:_MAX_QUOTE_LENGTH]
        hint = suggest_similar_name(name, known) if known else f"{parent} has no settings."
        message = f"Unknown field {short_name}; {hint}{more}"
        yield PolicyProblem(f"{error.json_path}.{short_name}", message)


def _describe_gate_type_error(error: ValidationError) -> PolicyProblem:
    """Return the error for a gate that has no check or more than one."""
    known = [option["required"][0] for option in _expected(error)]
    present = [name for name in known if name in _instance(error)]
    if not present:
        others = ", ".join(known[1:-1])
        message = f"{known[0]} is missing. Alternatively, use {others} or {known[-1]}."
        return PolicyProblem(f"{error.json_path}.{known[0]}", message)
    return PolicyProblem(
        f"{error.json_path}.{present[-1]}",
        f"A gate can have only one check, but this one has {' and '.join(present)}. Split it into "
        "separate gates.",
    )


def _get_schema(error: ValidationError) -> Mapping[str, Any]:
    schema: Mapping[str, Any] = error.schema  # type: ignore[assignment]  # jsonschema says Any here
    return schema


def _instance(error: ValidationError) -> Any:
    return error.instance


def _expected(error: ValidationError) -> Any:
    return error.validator_value


def _quoted(error: ValidationError) -> str:
    text = json.dumps(_instance(error), ensure_ascii=False)
    return text if len(text) <= _MAX_QUOTE_LENGTH else f"{text[: _MAX_QUOTE_LENGTH - 1]}…"


def _describe_type_error(error: ValidationError) -> str:
    expected_type = _expected(error)
    if isinstance(expected_type, list):
        return f"{_quoted(error)} is not a valid number. Use an integer, or a string such as {_DECIMAL}."
    return f"{_quoted(error)} must be {_TYPES[expected_type]}."


def _describe_pattern_error(error: ValidationError) -> str:
    if "0-9]{1,15}" in str(_expected(error)):
        below = "" if str(_expected(error)).startswith("^-") else ", not below zero"
        return f"{_quoted(error)} is not a valid number. Write it like {_DECIMAL}{below}."
    if "bots" in error.absolute_path:
        example = (
            "username, such as release-bot"
            if "login" in error.absolute_path
            else "relative path, such as CHANGELOG.md"
        )
        return f"{_quoted(error)} is not a {example}."
    return (
        f"{_quoted(error)} is not a valid name. Use up to 63 lowercase letters, digits and "
        "hyphens, and start and end with a letter or digit."
    )


def _describe_length_error(error: ValidationError) -> str:
    if error.validator == "minLength":
        return "This must not be empty."
    return f"This is longer than {_expected(error)} characters."


def _describe_count_error(error: ValidationError) -> str:
    if error.validator == "minItems":
        return "This list must not be empty. Omit it if you do not need it."
    return f"This list has more than {_expected(error)} entries."


_MESSAGE_BUILDERS: Final[Mapping[str, Callable[[ValidationError], str]]] = {
    "type": _describe_type_error,
    "const": lambda e: f"{_quoted(e)} must be {_expected(e)}.",
    "enum": lambda e: f"{_quoted(e)} is not one of {', '.join(_expected(e))}.",
    "minimum": lambda e: f"{_quoted(e)} is too small. The minimum is {_expected(e)}.",
    "maximum": lambda e: f"{_quoted(e)} is too large. The maximum is {_expected(e)}.",
    "oneOf": lambda e: f"{_quoted(e)} is not a valid evidence kind. Use null for none.",
    "uniqueItems": lambda _: "This list contains duplicates.",
    "pattern": _describe_pattern_error,
    "minLength": _describe_length_error,
    "maxLength": _describe_length_error,
    "minItems": _describe_count_error,
    "minProperties": lambda e: (
        "Specify kinds, artifacts, paths or gates. For a rule that always applies, remove when."
        if e.path[-1] == "when"
        else "Specify at least one condition. Without one, no change would need approval."
    ),
    "maxItems": _describe_count_error,
}
