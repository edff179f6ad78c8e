"""The result of importing a model card, and a reader that tracks which values were consumed."""

import copy
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from catalog.errors import InvalidInput
from releases.model_review.cards.content import CardContent, clean_card_field

MAX_SKIPPED_VALUES: Final = 200
NO_MATCHING_FIELD: Final = "The model card has no matching field."


@dataclass
class SkippedValue:
    """A path that was not imported, and why. The value is omitted because it may be personal data."""

    path: str
    why: str


@dataclass
class ParsedCard:
    """A model card parsed from a document.

    Attributes:
        kind: The format, such as ``cyclonedx``.
        title: The format's display name.
        content: The imported fields.
        owner: A username, or an empty string if the document has none.
        skipped: The values that were not imported.
    """

    kind: str
    title: str
    content: CardContent = field(default_factory=dict)
    owner: str = ""
    risk_tier: str = ""
    skipped: list[SkippedValue] = field(default_factory=list)

    def set_field(self, name: str, value: Any, path: str) -> None:
        """Import a field, or record it as skipped if it is invalid."""
        if value in (None, "", [], {}):
            return
        try:
            cleaned = clean_card_field(name, value)
        except InvalidInput as error:
            self.skip(path, error.message)
            return
        if cleaned:
            self.content[name] = cleaned

    def add_rows(self, name: str, rows: list[tuple[str, Any]]) -> None:
        """Import a list item by item, so that an invalid item does not affect the others."""
        valid_rows: list[Any] = []
        for path, row in rows:
            try:
                clean_card_field(name, [row])
                valid_rows.append(row)
            except InvalidInput as error:
                self.skip(path, error.message.replace("Row 1: ", "").replace("Item 1: ", ""))
        existing: Any = self.content.get(name, [])
        self.set_field(name, [*existing, *valid_rows], name)

    def skip(self, path: str, reason: str = NO_MATCHING_FIELD) -> None:
        """Record a skipped value."""
        if len(self.skipped) < MAX_SKIPPED_VALUES:
            self.skipped.append(SkippedValue(path, reason))
        elif self.skipped[-1].path != "…":
            self.skipped.append(SkippedValue("…", "More values were skipped."))

    def add_metrics(
        self, reader: DocumentReader, path: tuple[str, ...], *, interval: tuple[str, str, str]
    ) -> None:
        """Import the list of metrics at the path.

        Args:
            interval: The format's keys for the confidence interval and its lower and upper bound.
        """
        interval_key, low, high = interval
        rows: list[tuple[str, Any]] = []
        for index in range(reader.count(*path)):
            item_path: tuple[str | int, ...] = (*path, index)
            row = {name: reader.pop_text(*item_path, name) for name in ("type", "value", "slice")}
            row["low"] = reader.pop_text(*item_path, interval_key, low)
            row["high"] = reader.pop_text(*item_path, interval_key, high)
            rows.append((format_path(*item_path), row))
        self.add_rows("metrics", rows)


class DocumentReader:
    """Consume values from a copy of a document, so that unread values can be reported afterward."""

    def __init__(self, document: Mapping[str, Any]) -> None:
        self._remaining: Any = copy.deepcopy(dict(document))

    def pop(self, *path: str | int) -> Any:
        """Remove and return the value at the path, or None if there is none."""
        parent = self._remaining
        for step in path[:-1]:
            parent = _get_child(parent, step)
        last = path[-1]
        if isinstance(parent, dict):
            return parent.pop(str(last), None)
        if isinstance(parent, list) and isinstance(last, int) and last < len(parent):
            value, parent[last] = parent[last], None
            return value
        return None

    def pop_text(self, *path: str | int) -> str:
        """Remove a string or number and return it as text. Other values are left in place."""
        text = as_text(self.peek(*path))
        if text:
            self.pop(*path)
        return text

    def pop_texts(self, *path: str | int) -> list[tuple[str, str]]:
        """Remove the strings of a list and return them with their paths."""
        values = [(index, self.pop_text(*path, index)) for index in range(self.count(*path))]
        return [(f"{format_path(*path)}[{index}]", text) for index, text in values if text]

    def count(self, *path: str | int) -> int:
        """Return the length of the list at the path."""
        value = self.peek(*path)
        return len(value) if isinstance(value, list) else 0

    def peek(self, *path: str | int) -> Any:
        """Return the value at the path without removing it."""
        value = self._remaining
        for step in path:
            value = _get_child(value, step)
        return value

    def iter_unread_paths(self) -> Iterator[str]:
        """Yield the paths of the values that were not consumed."""
        yield from _iter_paths(self._remaining, "")


def format_path(*path: str | int) -> str:
    """Format a path, such as ``modelCard.considerations.users[0]``."""
    text = "".join(f"[{step}]" if isinstance(step, int) else f".{step}" for step in path)
    return text.lstrip(".")


def as_text(value: Any) -> str:
    """Convert a string or number to text. Returns an empty string for other values."""
    if isinstance(value, bool) or not isinstance(value, str | int | float):
        return ""
    return value if isinstance(value, str) else repr(value)


def _get_child(parent: Any, step: str | int) -> Any:
    if isinstance(parent, dict):
        return parent.get(str(step))
    if isinstance(parent, list) and isinstance(step, int) and step < len(parent):
        return parent[step]
    return None


def _iter_paths(value: Any, path: str) -> Iterator[str]:
    """Yield the path of each non-empty value. Empty containers have been consumed."""
    if isinstance(value, dict):
        for name, child in value.items():
            yield from _iter_paths(child, f"{path}.{name}" if path else str(name))
    elif isinstance(value, list):
        for index, child in enumerate(value):
            yield from _iter_paths(child, f"{path}[{index}]")
    elif value not in (None, ""):
        yield path[:200]
