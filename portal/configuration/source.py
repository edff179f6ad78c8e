"""Parse configuration files into JSON values, and remember the line of each value.

Plain scalars follow YAML 1.2, so ``on`` and ``no`` are strings. Anchors and tags are rejected, so
the result is never larger than the file.
"""

import math
import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import Any, Final

import yaml

from catalog.secrets.names import is_new_token
from common.secret_names import is_secret_field
from portal.configuration.credentials import REDACTED, contains_credential

Path = tuple[str | int, ...]
"""The index of a YAML document, followed by the keys and list indexes that lead to a value."""

MAX_DEPTH: Final = 30
MAX_VALUES: Final = 200_000

_LOADER: Final = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
_CONTROL_CHARACTER: Final = re.compile(
    r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x84\x86-\x9f\ufffe\uffff]"
)
_INTEGER: Final = re.compile(r"-?(?:0|[1-9][0-9]{0,308})")
_DECIMAL: Final = re.compile(r"-?(?:[0-9]*\.[0-9]+|[0-9]+\.?(?=[eE]))(?:[eE][-+]?[0-9]+)?")
_MISPLACED_NO_BREAK_SPACE: Final = re.compile(r"^[ -]*\xa0|:\xa0")
NO_BREAK_SPACE_HINT: Final = "contains a no-break space (U+00A0). Use an ordinary space."
_CONSTANTS: Final = {
    **dict.fromkeys(("", "~", "null", "Null", "NULL")),
    **dict.fromkeys(("true", "True", "TRUE"), True),
    **dict.fromkeys(("false", "False", "FALSE"), False),
}


@dataclass(frozen=True, order=True)
class Message:
    """An error or warning about a line of a file."""

    file: str
    line: int
    path: str
    message: str
    code: str = "invalid"


class _Unreadable(Exception):
    def __init__(self, line: int, message: str) -> None:
        self.line, self.message = line, message


@dataclass
class Source:
    """The YAML documents of all files, and the errors found in them.

    Attributes:
        spellings: the text of each number and boolean, so that a name such as ``1.10`` stays intact.
        is_readable: False if a file has a syntax error, so that its content is unknown.
    """

    documents: list[Any] = field(default_factory=list)
    errors: list[Message] = field(default_factory=list)
    spellings: dict[Path, str] = field(default_factory=dict)
    is_readable: bool = True
    _places: dict[Path, tuple[str, int]] = field(default_factory=dict)
    _invalid: set[Path] = field(default_factory=set)

    def add_file(self, name: str, text: str) -> None:
        """Parse a file and append its documents."""
        count = len(self.documents)
        try:
            self._read_documents(name, text.removeprefix("\ufeff"))
            if all(document is None for document in self.documents[count:]):
                raise _Unreadable(1, "The file is empty.")  # noqa: TRY301 -- reported like the others
        except _Unreadable as error:
            self.is_readable = False
            self.errors.append(Message(name, error.line, "", error.message))

    def copy(self) -> Source:
        """Return the same files with their own list of errors."""
        return replace(self, errors=list(self.errors), _invalid=set(self._invalid))

    def locate(self, path: Path) -> tuple[str, int]:
        """Return the file and line of a value, or of its nearest ancestor if it is missing."""
        while path not in self._places:
            path = path[:-1]
        return self._places[path]

    def build_message(self, path: Path, message: str, code: str = "invalid") -> Message:
        """Return a message about the value at the path."""
        parts = (f"[{key}]" if isinstance(key, int) else f".{key[:80]}" for key in path[1:])
        return Message(*self.locate(path), "".join(parts).removeprefix("."), message, code)

    def reject(self, path: Path, message: str, code: str = "invalid") -> None:
        """Record an error. Later errors about the same value are consequences, and are dropped."""
        if path not in self._invalid:
            self._invalid.add(path)
            self.errors.append(self.build_message(path, message, code))

    def has_errors_in(self, path: Path) -> bool:
        """Return whether the value at the path, or any part of it, was rejected."""
        return any(invalid[: len(path)] == path for invalid in self._invalid)

    def _read_documents(self, name: str, text: str) -> None:
        if match := _CONTROL_CHARACTER.search(text):
            raise _Unreadable(
                text.count("\n", 0, match.start()) + 1,
                f"The control character U+{ord(match[0]):04X} is not allowed. Save the file as UTF-8 text.",
            )
        events = yaml.parse(text, Loader=_LOADER)
        try:
            for event in events:
                if isinstance(event, yaml.NodeEvent):
                    path = (len(self.documents),)
                    self._places[path] = (name, _get_line(event))
                    self.documents.append(None)
                    self.documents[-1] = self._read_value(name, events, event, path)
        except yaml.MarkedYAMLError as error:
            line = error.problem_mark.line + 1 if error.problem_mark else 1
            if found := _find_no_break_space(text, line):
                raise _Unreadable(found, f"Invalid YAML: the line {NO_BREAK_SPACE_HINT}") from None
            raise _Unreadable(line, _describe_syntax_error(error, text, line)) from None

    def _read_value(self, name: str, events: Iterator[Any], event: Any, path: Path) -> Any:
        self._check_limits(event, path)
        if isinstance(event, yaml.ScalarEvent):
            return self._read_scalar(event, path)
        if isinstance(event, yaml.MappingStartEvent):
            return self._read_mapping(name, events, path)
        items: list[Any] = []
        while not isinstance(event := next(events), yaml.SequenceEndEvent):
            item_path = (*path, len(items))
            self._places[item_path] = (name, _get_line(event))
            items.append(self._read_value(name, events, event, item_path))
        return items

    def _read_mapping(self, name: str, events: Iterator[Any], path: Path) -> dict[str, Any]:
        mapping: dict[str, Any] = {}
        while not isinstance(event := next(events), yaml.MappingEndEvent):
            self._check_limits(event, path)
            if not isinstance(event, yaml.ScalarEvent):
                raise _Unreadable(
                    _get_line(event), "A key must be text. Quote values that start with { or [."
                )
            is_unsafe = contains_credential(event.value) or "\0" in event.value
            key = REDACTED if is_unsafe else event.value
            child = (*path, key)
            if key in mapping:
                message = (
                    f"Duplicate key {key!r:.80}. It is already set on line {self.locate(child)[1]}."
                )
                child = (*path, key, _get_line(event))
                self.errors.append(Message(name, _get_line(event), "", message))
            self._places[child] = (name, _get_line(event))
            mapping.setdefault(key, self._read_value(name, events, next(events), child))
        return mapping

    def _read_scalar(self, event: yaml.ScalarEvent, path: Path) -> Any:
        text = event.value
        if contains_credential(text) or (_takes_secret_name(path) and is_new_token(text)):
            self.reject(
                path,
                "This value contains a credential. Remove it from the file, and revoke it if the "
                "file was shared. Refer to a secret by its name.",
            )
            return REDACTED
        if "\0" in text:
            self.reject(path, "NUL characters are not allowed.")
            return ""
        value = text if event.style else read_plain_scalar(text)
        if isinstance(value, int | float):
            self.spellings[path] = text
        return value

    def _check_limits(self, event: Any, path: Path) -> None:
        if event.anchor:
            message = "YAML anchors and aliases are not supported. Write out the value."
        elif event.tag:
            message = "YAML tags are not supported. Quote values that start with !."
        elif len(path) > MAX_DEPTH:
            message = f"The file is nested more than {MAX_DEPTH} levels deep."
        elif len(self._places) > MAX_VALUES:
            message = (
                f"The files have more than {MAX_VALUES:,} values. Apply fewer projects at once."
            )
        else:
            return
        raise _Unreadable(_get_line(event), message)


def read_plain_scalar(text: str) -> str | float | None:
    """Return the value of text that has no quotes."""
    if _INTEGER.fullmatch(text):
        return int(text)
    if _DECIMAL.fullmatch(text) and math.isfinite(float(text)):
        return float(text)
    return _CONSTANTS.get(text, text)


def _find_no_break_space(text: str, last_line: int) -> int | None:
    """Return the line with such a space. The parser notices it only on one of the next lines."""
    lines = text.splitlines()[:last_line]
    if lines[-1:] and "\xa0" in lines[-1]:
        return len(lines)
    matches = (n for n, line in enumerate(lines, 1) if _MISPLACED_NO_BREAK_SPACE.search(line))
    return max(matches, default=None)


def _get_line(event: Any) -> int:
    return int(event.start_mark.line) + 1


def _describe_syntax_error(error: yaml.MarkedYAMLError, text: str, line: int) -> str:
    """Do not quote the line, because it may contain a credential."""
    content = "".join(text.splitlines()[line - 1 : line])
    if re.match(r" *\t", content):
        return "Invalid YAML: the line is indented with a tab. Use spaces."
    if content.startswith("```"):
        return "Invalid YAML: remove the Markdown code fence."
    if content.startswith(("<<<<<<<", "=======", ">>>>>>>")):
        return "Invalid YAML: the file contains an unresolved merge conflict."
    start = error.context_mark
    context = f" {error.context} that starts on line {start.line + 1}" if start else ""
    return f"Invalid YAML: {error.problem}{context}."


def _takes_secret_name(path: Path) -> bool:
    return is_secret_field(path[-1]) or (path[-1] == "name" and path[-3:-2] == ("secrets",))
