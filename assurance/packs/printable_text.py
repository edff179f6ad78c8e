"""Substitutes for text that the font of the PDF report cannot print."""

import unicodedata
from collections.abc import Mapping
from copy import copy
from dataclasses import fields, is_dataclass, replace
from typing import Any, Final

from assurance.change_report.row import Person
from assurance.packs.recorded_change import ReconstructedChangeRequest, RecordedApproval

_FONT_RANGES: Final = (
    (0x20, 0x7E), (0xA0, 0x24F), (0x370, 0x4FF), (0x1E00, 0x1EFF), (0x2010, 0x203F), (0x20A0, 0x20BF),
    (0x2190, 0x22FF),
)  # fmt: skip
"""Code points that the font covers. PDF/A rejects missing glyphs, so others are escaped."""

_NAME_FIELDS: Final[Mapping[type, tuple[str, str]]] = {
    Person: ("name", "pseudonym"),
    RecordedApproval: ("name", "actor"),
    ReconstructedChangeRequest: ("requester_name", "requester"),
    dict: ("name", "pseudonym"),  # a user in a model's record
}
"""The fields with an account's name and pseudonym, by type of record."""


def escape_missing_glyphs(text: str) -> str:
    """Replace characters that the report's font lacks with their code points."""
    return "".join(map(_escape_character, unicodedata.normalize("NFC", text)))


def _escape_character(character: str) -> str:
    code = ord(character)
    if unicodedata.category(character) in {"Cc", "Zl", "Zp", "Zs"}:
        return " "
    has_glyph = any(first <= code <= last for first, last in _FONT_RANGES)
    return (
        character if has_glyph and unicodedata.category(character)[0] != "C" else f"[U+{code:04X}]"
    )


def replace_unprintable_names(value: Any, usernames: Mapping[str, str]) -> Any:
    """Copy nested records, with the username in place of each name that the font cannot print.

    ``usernames`` is keyed by pseudonym, because two people can have the same name.
    """
    if type(value) in {list, tuple}:
        return type(value)(replace_unprintable_names(item, usernames) for item in value)
    if isinstance(value, dict):
        result = copy(value)  # keeps the defaults of a Counter or defaultdict
        dict.update(result, _replace_in_fields(dict, value, usernames))
        return result
    if is_dataclass(value) and not isinstance(value, type):
        values = {field.name: getattr(value, field.name) for field in fields(value) if field.init}
        return replace(value, **_replace_in_fields(type(value), values, usernames))
    return value


def _replace_in_fields(
    kind: type, values: Mapping[str, Any], usernames: Mapping[str, str]
) -> dict[str, Any]:
    result = {key: replace_unprintable_names(item, usernames) for key, item in values.items()}
    name, pseudonym = _NAME_FIELDS.get(kind, ("", ""))
    username = usernames.get(str(result.get(pseudonym)))
    if username and "[U+" in escape_missing_glyphs(str(result.get(name))):
        result[name] = username
    return result
