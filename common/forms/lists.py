"""The field for every list of names that a person types or pastes."""

import re
import unicodedata
from collections.abc import Iterable, Iterator
from typing import Any, Final

from django import forms

from common.text_lists import join_first

MAX_LENGTH: Final = 20_000

_SYMBOLS: Final = str.maketrans(
    "\u3001\uff0c\u060c\uff1b\u2018\u2019\u201c\u201d\u201e\u00a0\u202f\u3000", ',,,;\'\'"""   '
)
_ARRAY: Final = re.compile(r"""\[(\s*["'].*["'][\s,]*|[^\[\],]*,[^\[\]]*)\]""", re.DOTALL)
# Quotes count only around a whole name. Braces keep their commas, as in *.{js,ts}.
_TOKEN: Final = re.compile(
    r"""(?P<quoted>"[^"]*"|'[^']*'|`[^`]*`)(?![^\s,;])"""
    r"|(?P<separator>[,;\t\r\n])"
    r"|(?P<word>(?:\{[^{}\s]*\}|[^\s,;])+)"
)
_LIST_MARKERS: Final = frozenset({"-", "\u2022"})


class ListField(forms.CharField):
    """Splits at commas, semicolons, line breaks and spaces, except inside quotes.

    Args:
        allows_spaces: whether a name can contain spaces. Unquoted spaces are then ambiguous.
        item: a field that converts and validates each name. Repeated values are then kept.
    """

    def __init__(
        self, *, allows_spaces: bool = False, item: forms.Field | None = None, **options: Any
    ) -> None:
        self.allows_spaces, self.item = allows_spaces, item
        self.max_text_length = options.pop("max_length", MAX_LENGTH)
        super().__init__(
            **{"required": False, "help_text": "Separate them with commas.", **options}
        )

    def widget_attrs(self, widget: forms.Widget) -> dict[str, Any]:
        return {"autocapitalize": "off", "spellcheck": "false"}

    def prepare_value(self, value: Any) -> Any:
        return format_list(value) if isinstance(value, list | tuple) else value

    def has_changed(self, initial: Any, data: Any) -> bool:
        return str(self.prepare_value(initial) or "") != str(data or "").strip()

    def to_python(self, value: Any) -> Any:
        text = str(self.prepare_value(value) or "")
        if len(text) > self.max_text_length:
            raise forms.ValidationError(f"Enter at most {self.max_text_length} characters.")
        if "\0" in text:
            raise forms.ValidationError("Null characters are not allowed.")
        names = []
        for words in _read_groups(text):
            names += self.split_words(words) if words[1:] else words
        if self.item:
            return [self.item.clean(name) for name in names]
        return list(dict.fromkeys(names))

    def split_words(self, words: list[str]) -> list[str]:
        """Return the names for a group of space-separated words."""
        if self.allows_spaces:
            raise build_ambiguity_error(words)
        return words


class TextListField(ListField):
    """A list that is stored as comma-separated text. Text in that format is kept as it is."""

    _stored = ""

    def get_bound_field(self, form: forms.BaseForm, field_name: str) -> forms.BoundField:
        field = super().get_bound_field(form, field_name)
        self._stored = str(field.initial or "")
        names = self._read_stored(self._stored)
        if any(_quote(name) != name for name in names):
            vars(field)["initial"] = format_list(names)
        return field

    def clean(self, value: Any) -> str:
        names = super().clean(value)
        for text in (self._stored, str(value or "").strip()):
            if names == self._read_stored(text):
                return text
        return ", ".join(names)

    def _read_stored(self, text: str) -> list[str]:
        parts = re.split("," if self.allows_spaces else r"[,\s]", text)
        return list(filter(None, map(str.strip, parts)))


def build_ambiguity_error(words: list[str]) -> forms.ValidationError:
    return forms.ValidationError(
        f"Separate {join_first(words)} with commas. If it is one name, put it in quotes."
    )


def format_list(names: Iterable[object]) -> str:
    """Return text that a ``ListField`` reads as these names."""
    return ", ".join(_quote(str(name)) for name in names)


def _quote(name: str) -> str:
    opens_group = name.startswith(("'", '"', "`")) or name.count("[") != name.count("]")
    if not opens_group and list(_read_groups(name)) == [[name]]:
        return name
    return f"'{name}'" if '"' in name else f'"{name}"'


def _read_groups(text: str) -> Iterator[list[str]]:
    """Yield the words between separators. A quoted name is a group of its own."""
    visible = (char for char in text.translate(_SYMBOLS) if unicodedata.category(char) != "Cf")
    text = "".join(visible).strip()
    if array := _ARRAY.fullmatch(text):
        text = array[1]
    words: list[str] = []
    for token in _TOKEN.finditer(f"{text},"):
        if token["word"] and token["word"] not in _LIST_MARKERS:
            words.append(token["word"])
            continue
        if words:
            yield words
            words = []
        if quoted := (token["quoted"] or "")[1:-1].strip():
            yield [quoted]
