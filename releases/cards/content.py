"""Normalize, validate and compare model card content."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, TypeAlias
from urllib.parse import urlsplit

from catalog.errors import InvalidInput
from releases.cards.fields import (
    BY_NAME,
    FIELDS,
    LONGEST_LINE,
    LONGEST_POINT,
    LONGEST_TEXT,
    MOST_POINTS,
    MOST_ROWS,
    REFERENCE_KINDS,
    CardField,
    Shape,
)

Row: TypeAlias = dict[str, str]
Value: TypeAlias = str | list[str] | list[Row]
Content: TypeAlias = dict[str, Value]
"""Values by field name. Empty fields are omitted."""

OWNER: Final = "Owner"
TIER: Final = "Risk tier"
_NOT_TEXT: Final = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\x7f\ud800-\udfff]")
_LINKS: Final = frozenset({"http", "https"})


def cleaned(document: Mapping[str, Any]) -> Content:
    """Return normalized content, without empty fields or surrounding whitespace.

    Raises:
        InvalidInput: Lists an error for every invalid field.
    """
    errors: dict[str, list[str]] = {}
    content: Content = {}
    for name, value in document.items():
        try:
            if normalized := cleaned_field(name, value):
                content[name] = normalized
        except InvalidInput as error:
            errors |= error.fields
    if errors:
        message = " ".join(f"{name}: {' '.join(messages)}" for name, messages in errors.items())
        raise InvalidInput(message, fields=errors)
    return {field.name: content[field.name] for field in FIELDS if field.name in content}


def cleaned_field(name: str, value: Any) -> Value:
    """Return one field's normalized value.

    Raises:
        InvalidInput: The field does not exist or the value is invalid.
    """
    field = BY_NAME.get(name)
    if field is None:
        valid_names = ", ".join(BY_NAME)
        raise InvalidInput.of(
            name[:80], f"Unknown model card field {name!r:.80}. Valid fields: {valid_names}."
        )
    return _SHAPES[field.shape](field, value)


def missing_from(content: Mapping[str, Any], *, has_owner: bool, risk_tier: str) -> list[str]:
    """Return the titles of the required fields that are empty."""
    fields = [field.title for field in FIELDS if field.is_needed and not content.get(field.name)]
    fields += [] if has_owner else [OWNER]
    return [*fields, *([] if risk_tier else [TIER])]


@dataclass(frozen=True, slots=True)
class Difference:
    """A field that differs between two revisions. ``change`` is added, removed or changed."""

    name: str
    change: str
    old: str
    new: str


def differences(old: Mapping[str, Any], new: Mapping[str, Any]) -> Iterator[Difference]:
    """Yield the differing items and rows of each field, in card order."""
    for field in FIELDS:
        before, after = _parts(field, old.get(field.name)), _parts(field, new.get(field.name))
        removed = [part for part in before if part not in after]
        added = [part for part in after if part not in before]
        if removed or added:
            change = "changed" if removed and added else "removed" if removed else "added"
            yield Difference(field.title, change, "\n".join(removed), "\n".join(added))


def row_in_words(field: CardField, row: Mapping[str, str]) -> str:
    """Format a row as one line, such as ``auc · value: 0.8 · slice: age=18-30``."""
    first, *others = field.columns
    parts = [row[first.name]]
    parts += [
        f"{column.label.lower()}: {row[column.name]}" for column in others if row.get(column.name)
    ]
    return " · ".join(parts)


def _parts(field: CardField, value: Any) -> Sequence[str]:
    if not value:
        return []
    if field.shape == Shape.ROWS:
        return [row_in_words(field, row) for row in value]
    return value if field.shape == Shape.POINTS else [value]


def _text(field: CardField, value: Any) -> str:
    text = _checked(field.name, value, "", LONGEST_TEXT).replace("\r\n", "\n")
    return re.sub(r"\n{3,}", "\n\n", text).strip()


def _line(field: CardField, value: Any) -> str:
    return _folded(field.name, value, "", LONGEST_LINE)


def _word(field: CardField, value: Any) -> str:
    text = _folded(field.name, value, "", LONGEST_LINE)
    if text and text not in field.words:
        choices = ", ".join(field.words)
        raise InvalidInput.of(
            field.name, f"{text[:60]!r} is not a valid choice. Use one of: {choices}."
        )
    return text


def _points(field: CardField, value: Any) -> list[str]:
    items = _list(field, value, MOST_POINTS, "items")
    normalized = [
        _folded(field.name, item, f"Item {number}: ", LONGEST_POINT)
        for number, item in enumerate(items, 1)
    ]
    return list(dict.fromkeys(filter(None, normalized)))


def _rows(field: CardField, value: Any) -> list[Row]:
    rows = _list(field, value, MOST_ROWS, "rows")
    normalized = (_row(field, row, number) for number, row in enumerate(rows, 1))
    return [row for row in normalized if row]


def _row(field: CardField, value: Any, number: int) -> Row:
    prefix = f"Row {number}: "
    names = [column.name for column in field.columns]
    if not isinstance(value, Mapping) or not set(value) <= set(names):
        message = f"{prefix}expected an object with the text fields {', '.join(names)}."
        raise InvalidInput.of(field.name, message)
    row = {
        column.name: text
        for column in field.columns
        if (text := _folded(field.name, value.get(column.name, ""), prefix, column.longest))
    }
    first = field.columns[0]
    if row and first.name not in row:
        raise InvalidInput.of(field.name, f"{prefix}{first.title} is missing.")
    if row and (check := _OF_ROWS.get(field.name)):
        check(row, prefix)
    return row


def _reference(row: Row, prefix: str) -> None:
    if urlsplit(row["url"]).scheme not in _LINKS or " " in row["url"]:
        message = (
            f"{prefix}{row['url'][:80]!r} is not a valid URL. Use an http:// or https:// URL "
            "without spaces."
        )
        raise InvalidInput.of("references", message)
    if row.get("type", "other") not in REFERENCE_KINDS:
        kinds = ", ".join(sorted(REFERENCE_KINDS))
        raise InvalidInput.of(
            "references", f"{prefix}{row['type'][:60]!r} is not a valid type. Use one of: {kinds}."
        )


def _dataset(row: Row, prefix: str) -> None:
    if " " in row.get("link", ""):
        raise InvalidInput.of(
            "datasets", f"{prefix}the link must not contain spaces. Replace them with %20."
        )


def _metric(row: Row, prefix: str) -> None:
    if "value" not in row:
        raise InvalidInput.of("metrics", f"{prefix}{row['type'][:80]} has no value.")


_OF_ROWS: Final[Mapping[str, Callable[[Row, str], None]]] = {
    "references": _reference,
    "datasets": _dataset,
    "metrics": _metric,
}
_SHAPES: Final[Mapping[Shape, Callable[[CardField, Any], Value]]] = {
    Shape.TEXT: _text,
    Shape.LINE: _line,
    Shape.WORD: _word,
    Shape.POINTS: _points,
    Shape.ROWS: _rows,
}


def _list(field: CardField, value: Any, max_count: int, noun: str) -> Sequence[Any]:
    if not isinstance(value, list):
        raise InvalidInput.of(field.name, "This must be a list.")
    if len(value) > max_count:
        message = f"{field.title} is limited to {max_count} {noun}, but has {len(value)}."
        raise InvalidInput.of(field.name, message)
    return value


def _folded(name: str, value: Any, prefix: str, max_length: int) -> str:
    return " ".join(_checked(name, value, prefix, max_length).split())


def _checked(name: str, value: Any, prefix: str, max_length: int) -> str:
    if not isinstance(value, str):
        raise InvalidInput.of(name, f"{prefix}the value must be text.")
    if len(value) > max_length:
        message = f"{prefix}the value has {len(value)} characters, but the limit is {max_length}."
        raise InvalidInput.of(name, message)
    if _NOT_TEXT.search(value):
        raise InvalidInput.of(name, f"{prefix}the value must not contain control characters.")
    return value
