"""Validate and hash the definitions of prompts and hosted models.

A definition is stored as canonical JSON (RFC 8785) with a ``schema`` field and without empty optional
fields. The digest is the SHA-256 of that text, so equal content has one digest whatever its source.
"""

import hashlib
from collections.abc import Callable, Iterator, Mapping
from datetime import date
from typing import Any, Final, NamedTuple

import rfc8785

from catalog.errors import InvalidInput
from catalog.models import ArtifactKind

MAX_DEFINITION_BYTES: Final = 500_000
MAX_NAME_LENGTH: Final = 200


class _Field(NamedTuple):
    is_valid: Callable[[Any], bool]
    expected: str
    is_required: bool = False


def _is_template(value: Any) -> bool:
    if isinstance(value, list):
        return all(isinstance(item, dict) and {"role", "content"} <= item.keys() for item in value)
    return isinstance(value, str)


def _is_name(value: Any) -> bool:
    return isinstance(value, str) and value.isprintable() and len(value) <= MAX_NAME_LENGTH


def _is_date(value: Any) -> bool:
    try:
        return bool(date.fromisoformat(value).isoformat() == value)
    except TypeError, ValueError:
        return False


_OBJECT: Final = _Field(lambda value: isinstance(value, dict), "a JSON object")
_NAME: Final = _Field(_is_name, f"a line of up to {MAX_NAME_LENGTH} characters", is_required=True)
_FIELDS: Final[Mapping[str, Mapping[str, _Field]]] = {
    ArtifactKind.PROMPT: {
        "template": _Field(
            _is_template, "text, or a list of messages with a role and content", is_required=True
        ),
        "model_config": _OBJECT,
        "response_format": _OBJECT,
    },
    ArtifactKind.HOSTED_MODEL: {
        "provider": _NAME,
        "model_id": _NAME,
        "settings": _OBJECT,
        "end_of_life": _Field(_is_date, "a date such as 2027-06-30"),
    },
}
DEFINED_KINDS: Final = frozenset(_FIELDS)
"""The artifact kinds whose versions have a definition."""


def serialize_definition(kind: str, content: Mapping[str, Any]) -> str:
    """Return the canonical JSON of a definition.

    Raises:
        ValueError: a number or string has no canonical form.
        RecursionError: the content is nested too deeply.
    """
    fields = {name: value for name, value in content.items() if not _is_empty(value)}
    return rfc8785.dumps({**fields, "schema": _get_schema(kind)}).decode()


def compute_definition_digest(document: str) -> str:
    return f"sha256:{hashlib.sha256(document.encode()).hexdigest()}"


def clean_definition(kind: str, content: Mapping[str, Any] | None, digest: str) -> tuple[str, str]:
    """Return the canonical JSON and its digest. For other kinds, return no JSON and the given digest.

    Raises:
        InvalidInput: the definition is missing, invalid or unexpected, or the digest does not match.
    """
    if kind not in DEFINED_KINDS:
        if content is not None:
            raise InvalidInput.for_field(
                "definition", "Only the kinds prompt and hosted_model have a definition."
            )
        return "", digest
    if problems := list(_find_problems(kind, content or {})):
        raise InvalidInput.for_field("definition", " ".join(problems))
    try:
        document = serialize_definition(kind, content or {})
    except ValueError, RecursionError:
        raise InvalidInput.for_field(
            "definition",
            "The definition has invalid Unicode, a number out of range or too many levels. "
            "Write integers above 2^53 as strings.",
        ) from None
    if len(document.encode()) > MAX_DEFINITION_BYTES:
        raise InvalidInput.for_field(
            "definition", f"The definition exceeds the limit of {MAX_DEFINITION_BYTES} bytes."
        )
    computed = compute_definition_digest(document)
    if digest not in {"", computed}:
        raise InvalidInput.for_field(
            "digest", f"The definition's digest is {computed}. Omit this field."
        )
    return document, computed


def _find_problems(kind: str, content: Mapping[str, Any]) -> Iterator[str]:
    fields = _FIELDS[kind]
    for name, value in content.items():
        if name not in fields and (name, value) != ("schema", _get_schema(kind)):
            yield f"Unknown field {name!r:.80}. Valid fields: {', '.join(fields)}."
    for name, field in fields.items():
        if _is_empty(content.get(name)):
            if field.is_required:
                yield f"The definition needs {name}: {field.expected}."
        elif not field.is_valid(content[name]):
            yield f"{name} must be {field.expected}."


def _get_schema(kind: str) -> str:
    return f"gatehouse.{kind.replace('_', '-')}/v1"


def _is_empty(value: object) -> bool:
    return value in (None, "", [], {})
