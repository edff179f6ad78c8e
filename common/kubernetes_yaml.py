"""Read untrusted YAML as Kubernetes and Helm do, into JSON types, with limits on depth and size.

Plain scalars follow ``resolve.go`` of go-yaml v2, which ``sigs.k8s.io/yaml`` uses. PyYAML's own rules
differ for ``y``, ``1e3``, ``22:22`` and dates. Error messages never quote the document.
"""

import json
import math
import re
from collections.abc import Iterator
from typing import Any, Final

import yaml

MAX_DEPTH: Final = 100
MAX_NODES: Final = 1_000_000
MAX_CHARACTERS: Final = 32 * 1024 * 1024
"""Both limits count an alias as the content that it stands for."""

LOADER: Final = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
_WORDS: Final[dict[str, bool | None]] = {
    spelling: value
    for value, words in (
        (True, ("y", "yes", "true", "on")),
        (False, ("n", "no", "false", "off")),
        (None, ("", "~", "null")),
    )
    for word in words
    for spelling in (word, word.title(), word.upper())
}
_INTEGER: Final = re.compile(
    r"[-+]?(0[xX][0-9a-fA-F]{1,16}|0[bB][01]{1,64}|0[oO]?[0-7]{1,22}|0|[1-9][0-9]{0,19})"
)
_OCTAL: Final = re.compile(r"[-+]?0[0-7]+")
_FLOAT: Final = re.compile(r"[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?")
_TAG_PREFIX: Final = "tag:yaml.org,2002:"
_TAGS: Final = {_TAG_PREFIX + name for name in ("str", "int", "float", "bool", "null", "merge")}
_PASTE_MISTAKES: Final = {
    r" *\t\s*[^\s#]": "it is indented with a tab; use spaces",
    r"```": "it is a Markdown code fence; remove it",
    r" *(-|[\w.-]+:)?\xa0": "it has a no-break space; use an ordinary space",
}


class InvalidYaml(ValueError):
    """The text is not YAML, or exceeds a limit."""


def load_documents(text: str | bytes) -> list[Any]:
    """Return the documents that are not empty.

    Raises:
        InvalidYaml: with the line and the problem.
    """
    try:
        events = yaml.parse(text, Loader=LOADER)
        reader = _Reader(events)
        documents = [
            reader.read(next(events), 0)
            for event in events
            if isinstance(event, yaml.DocumentStartEvent)
        ]
    except yaml.MarkedYAMLError as error:
        line = error.problem_mark.line + 1 if error.problem_mark else 1
        problem = explain_syntax_error(text, line) or f"line {line}: {error.problem}"
        raise InvalidYaml(problem) from None
    except yaml.YAMLError, UnicodeError:
        raise InvalidYaml("it contains characters that YAML does not allow") from None
    return [document for document in documents if document is not None]


def explain_syntax_error(text: str | bytes, line: int) -> str:
    """Name a common mistake in this line or the one before, where the parser's message would not."""
    decoded = text if isinstance(text, str) else text.decode(errors="replace")
    lines = re.split(r"\r\n|\r|\n", decoded, maxsplit=line)
    for number in (line, line - 1):
        for pattern, mistake in _PASTE_MISTAKES.items():
            if 0 < number <= len(lines) and re.match(pattern, lines[number - 1]):
                return f"line {number}: {mistake}"
    return ""


class _Reader:
    def __init__(self, events: Iterator[Any]) -> None:
        self.events = events
        self.anchors: dict[str, tuple[Any, int, int, int]] = {}
        self.nodes = self.characters = self.deepest = 0

    def read(self, event: Any, depth: int) -> Any:
        nodes, characters, deepest = self.nodes, self.characters, self.deepest
        self.deepest = depth
        if isinstance(event, yaml.AliasEvent):
            if event.anchor not in self.anchors:
                raise _error(event, "an alias has no anchor")
            value, more_nodes, more_characters, height = self.anchors[event.anchor]
            self.deepest += height
            self._count(event, more_nodes, more_characters)
            value = json.loads(json.dumps(value))  # callers may change one of the copies
        else:
            is_scalar = isinstance(event, yaml.ScalarEvent)
            self._count(event, 1, len(event.value) if is_scalar else 0)
            value = read_scalar(event) if is_scalar else self._read_collection(event, depth + 1)
            if event.anchor:
                size = (self.nodes - nodes, self.characters - characters, self.deepest - depth)
                self.anchors[event.anchor] = (value, *size)
        self.deepest = max(deepest, self.deepest)
        return value

    def _count(self, event: Any, nodes: int, characters: int) -> None:
        self.nodes += nodes
        self.characters += characters
        if self.deepest > MAX_DEPTH:
            raise _error(event, f"it is nested more than {MAX_DEPTH} levels deep")
        if self.nodes > MAX_NODES or self.characters > MAX_CHARACTERS:
            raise _error(event, "it is too large")

    def _read_collection(self, start: Any, depth: int) -> Any:
        if isinstance(start, yaml.SequenceStartEvent):
            items = []
            while not isinstance(event := next(self.events), yaml.SequenceEndEvent):
                items.append(self.read(event, depth))
            return items
        mapping: dict[str, Any] = {}
        while not isinstance(event := next(self.events), yaml.MappingEndEvent):
            key, value = self.read(event, depth), self.read(next(self.events), depth)
            if isinstance(key, dict | list):
                raise _error(event, "a key is a list or a mapping")
            if (
                key == "<<"
                and isinstance(event, yaml.ScalarEvent)
                and (event.tag or not event.style)
            ):
                _merge(mapping, value, event)
            else:
                mapping[key if isinstance(key, str) else json.dumps(key)] = value
        return mapping


def _merge(mapping: dict[str, Any], value: Any, event: Any) -> None:
    merged: dict[str, Any] = {}
    for source in reversed(value) if isinstance(value, list) else [value]:
        if not isinstance(source, dict):
            raise _error(event, "<< must refer to a mapping")
        merged |= source
    if mapping.keys() & merged.keys():  # parsers disagree about which one wins
        raise _error(event, "<< must come before the keys that it also sets")
    mapping |= merged


def read_scalar(event: Any) -> Any:
    """Return the value of a scalar event of the parser."""
    text: str = event.value
    if event.tag is not None and event.tag not in _TAGS:
        raise _error(event, "it uses an unsupported tag")
    if event.tag == f"{_TAG_PREFIX}str" or (event.style and event.tag is None):
        return text
    if text in _WORDS:
        return _WORDS[text]
    if text[0] not in "+-.0123456789":
        return text
    digits = text.replace("_", "")
    if _INTEGER.fullmatch(digits):
        return int(digits, 8 if _OCTAL.fullmatch(digits) else 0)
    if _FLOAT.fullmatch(digits) and math.isfinite(number := float(digits)):
        return number
    return text


def _error(event: Any, problem: str) -> InvalidYaml:
    return InvalidYaml(f"line {event.start_mark.line + 1}: {problem}")
