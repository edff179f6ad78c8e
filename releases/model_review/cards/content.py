"""Normalize, validate and compare model card content."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final
from urllib.parse import urlsplit

from catalog.errors import InvalidInput
from releases.model_review.cards.fields import (
    CARD_FIELDS,
    CARD_FIELDS_BY_NAME,
    MAX_ITEM_LENGTH,
    MAX_LINE_LENGTH,
    MAX_LIST_ITEMS,
    MAX_TABLE_ROWS,
    MAX_TEXT_LENGTH,
    REFERENCE_KINDS,
    CardField,
    CardFieldType,
)

type CardTableRow = dict[str, str]
type CardFieldValue = str | list[str] | list[CardTableRow]
type CardContent = dict[str, CardFieldValue]
"""Values by field name. Empty fields are omitted."""

OWNER_TITLE: Final = "Owner"
RISK_TIER_TITLE: Final = "Risk tier"
_CONTROL_CHARACTERS: Final = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\x7f\ud800-\udfff]")
_URL_SCHEMES: Final = frozenset({"http", "https"})


def clean_content(document: Mapping[str, Any]) -> CardContent:
    """Return normalized content, without empty fields or surrounding whitespace.

    Raises:
        InvalidInput: Lists an error for every invalid field.
    """
    errors: dict[str, list[str]] = {}
    content: CardContent = {}
    for name, value in document.items():
        try:
            if normalized := clean_card_field(name, value):
                content[name] = normalized
        except InvalidInput as error:
            errors |= error.fields
    if errors:
        message = " ".join(f"{name}: {' '.join(messages)}" for name, messages in errors.items())
        raise InvalidInput(message, fields=errors)
    return {field.name: content[field.name] for field in CARD_FIELDS if field.name in content}


def clean_card_field(name: str, value: Any) -> CardFieldValue:
    """Return one field's normalized value.

    Raises:
        InvalidInput: The field does not exist or the value is invalid.
    """
    field = CARD_FIELDS_BY_NAME.get(name)
    if field is None:
        valid_names = ", ".join(CARD_FIELDS_BY_NAME)
        raise InvalidInput.for_field(
            name[:80], f"Unknown model card field {name!r:.80}. Valid fields: {valid_names}."
        )
    return _CLEANERS[field.field_type](field, value)


def get_missing_fields(content: Mapping[str, Any], *, has_owner: bool, risk_tier: str) -> list[str]:
    """Return the titles of the required fields that are empty."""
    fields = [
        field.title for field in CARD_FIELDS if field.is_required and not content.get(field.name)
    ]
    fields += [] if has_owner else [OWNER_TITLE]
    return [*fields, *([] if risk_tier else [RISK_TIER_TITLE])]


@dataclass(frozen=True, slots=True)
class FieldDifference:
    """A field that differs between two revisions. ``change`` is added, removed or changed."""

    name: str
    change: str
    old: str
    new: str


def diff_card_content(old: Mapping[str, Any], new: Mapping[str, Any]) -> Iterator[FieldDifference]:
    """Yield the differing items and rows of each field, in card order."""
    for field in CARD_FIELDS:
        before, after = (
            _split_value(field, old.get(field.name)),
            _split_value(field, new.get(field.name)),
        )
        removed = [part for part in before if part not in after]
        added = [part for part in after if part not in before]
        if removed or added:
            change = "changed" if removed and added else "removed" if removed else "added"
            yield FieldDifference(field.title, change, "\n".join(removed), "\n".join(added))


def diff_card_metrics(
    old: Mapping[str, Any], new: Mapping[str, Any]
) -> list[tuple[str, str, str, str]]:
    """Return the name, slice, old value and new value of each metric that differs."""
    before, after = _index_metrics(old), _index_metrics(new)
    return [
        (*key, "; ".join(before.get(key, ())), "; ".join(after.get(key, ())))
        for key in after | before
        if before.get(key) != after.get(key)
    ]


def shorten_number(text: str) -> str:
    """Round a metric for display. The card keeps every digit."""
    return f"{float(text):.6g}" if re.fullmatch(r"-?[0-9]{1,6}\.[0-9]{7,}", text) else text


def _index_metrics(content: Mapping[str, Any]) -> dict[tuple[str, str], list[str]]:
    values: dict[tuple[str, str], list[str]] = {}
    for row in content.get("metrics", ()):
        value = shorten_number(row.get("value", ""))
        if row.get("low") or row.get("high"):
            value += f" ({row.get('low', '?')} to {row.get('high', '?')})"
        values.setdefault((row["type"], row.get("slice", "")), []).append(value)
    return values


def format_card_row(field: CardField, row: Mapping[str, str]) -> str:
    """Format a row as one line, such as ``auc · value: 0.8 · slice: age=18-30``."""
    first, *others = field.columns
    parts = [row[first.name]]
    parts += [
        f"{column.label.lower()}: {row[column.name]}" for column in others if row.get(column.name)
    ]
    return " · ".join(parts)


def _split_value(field: CardField, value: Any) -> Sequence[str]:
    if not value:
        return []
    if field.field_type == CardFieldType.TABLE:
        return [format_card_row(field, row) for row in value]
    return value if field.field_type == CardFieldType.LIST else [value]


def _clean_text(field: CardField, value: Any) -> str:
    text = _validate_text(field.name, value, "", MAX_TEXT_LENGTH).replace("\r\n", "\n")
    return re.sub(r"\n{3,}", "\n\n", text).strip()


def _clean_line(field: CardField, value: Any) -> str:
    return _collapse_whitespace(field.name, value, "", MAX_LINE_LENGTH)


def _clean_choice(field: CardField, value: Any) -> str:
    text = _collapse_whitespace(field.name, value, "", MAX_LINE_LENGTH)
    if text and text not in field.choices:
        choices = ", ".join(field.choices)
        raise InvalidInput.for_field(
            field.name, f"{text[:60]!r} is not a valid choice. Use one of: {choices}."
        )
    return text


def _clean_list(field: CardField, value: Any) -> list[str]:
    items = _validate_list(field, value, MAX_LIST_ITEMS, "items")
    normalized = [
        _collapse_whitespace(field.name, item, f"Item {number}: ", MAX_ITEM_LENGTH)
        for number, item in enumerate(items, 1)
    ]
    return list(dict.fromkeys(filter(None, normalized)))


def _clean_table(field: CardField, value: Any) -> list[CardTableRow]:
    rows = _validate_list(field, value, MAX_TABLE_ROWS, "rows")
    normalized = (_clean_row(field, row, number) for number, row in enumerate(rows, 1))
    return [row for row in normalized if row]


def _clean_row(field: CardField, value: Any, number: int) -> CardTableRow:
    prefix = f"Row {number}: "
    names = [column.name for column in field.columns]
    if not isinstance(value, Mapping) or not set(value) <= set(names):
        message = f"{prefix}expected an object with the text fields {', '.join(names)}."
        raise InvalidInput.for_field(field.name, message)
    row = {
        column.name: text
        for column in field.columns
        if (
            text := _collapse_whitespace(
                field.name, value.get(column.name, ""), prefix, column.max_length
            )
        )
    }
    first = field.columns[0]
    if row and first.name not in row:
        raise InvalidInput.for_field(field.name, f"{prefix}{first.title} is missing.")
    if row and (check := _ROW_VALIDATORS.get(field.name)):
        check(row, prefix)
    return row


def _validate_reference(row: CardTableRow, prefix: str) -> None:
    if urlsplit(row["url"]).scheme not in _URL_SCHEMES or " " in row["url"]:
        message = (
            f"{prefix}{row['url'][:80]!r} is not a valid URL. Use an http:// or https:// URL "
            "without spaces."
        )
        raise InvalidInput.for_field("references", message)
    if row.get("type", "other") not in REFERENCE_KINDS:
        kinds = ", ".join(sorted(REFERENCE_KINDS))
        raise InvalidInput.for_field(
            "references", f"{prefix}{row['type'][:60]!r} is not a valid type. Use one of: {kinds}."
        )


def _validate_dataset(row: CardTableRow, prefix: str) -> None:
    if " " in row.get("link", ""):
        raise InvalidInput.for_field(
            "datasets", f"{prefix}the link must not contain spaces. Replace them with %20."
        )


def _validate_metric(row: CardTableRow, prefix: str) -> None:
    if "value" not in row:
        raise InvalidInput.for_field("metrics", f"{prefix}{row['type'][:80]} has no value.")


_ROW_VALIDATORS: Final[Mapping[str, Callable[[CardTableRow, str], None]]] = {
    "references": _validate_reference,
    "datasets": _validate_dataset,
    "metrics": _validate_metric,
}
_CLEANERS: Final[Mapping[CardFieldType, Callable[[CardField, Any], CardFieldValue]]] = {
    CardFieldType.TEXT: _clean_text,
    CardFieldType.LINE: _clean_line,
    CardFieldType.CHOICE: _clean_choice,
    CardFieldType.LIST: _clean_list,
    CardFieldType.TABLE: _clean_table,
}


def _validate_list(field: CardField, value: Any, max_count: int, noun: str) -> Sequence[Any]:
    if not isinstance(value, list):
        raise InvalidInput.for_field(field.name, "This must be a list.")
    if len(value) > max_count:
        message = f"{field.title} is limited to {max_count} {noun}, but has {len(value)}."
        raise InvalidInput.for_field(field.name, message)
    return value


def _collapse_whitespace(name: str, value: Any, prefix: str, max_length: int) -> str:
    return " ".join(_validate_text(name, value, prefix, max_length).split())


def _validate_text(name: str, value: Any, prefix: str, max_length: int) -> str:
    if not isinstance(value, str):
        raise InvalidInput.for_field(name, f"{prefix}the value must be text.")
    if len(value) > max_length:
        message = f"{prefix}the value has {len(value)} characters, but the limit is {max_length}."
        raise InvalidInput.for_field(name, message)
    if _CONTROL_CHARACTERS.search(value):
        raise InvalidInput.for_field(
            name, f"{prefix}the value must not contain control characters."
        )
    return value
