"""Kinds of evidence that an administrator makes on a page: a definition instead of code.

Facts are found by JSON Pointers (RFC 6901) and three verbs, which take one walk over the report however long
it is. In XML every element is an object: its attributes are `@name`, its text is `#`, its children are lists.
"""

import math
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, BinaryIO, Final, cast

from jsonschema import Draft202012Validator
from jsonschema.exceptions import SchemaError
from referencing import Registry

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip
from releases.parsers.documents import read_document
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import Kind, as_list, as_mapping
from releases.parsers.look import Look
from releases.parsers.port import Facts, Parsed
from releases.parsers.xml_tree import Element

SCHEMA: Final = "gatehouse.kind/v1"
LARGEST: Final = 16 * 1024 * 1024
_MOST_FACTS: Final = 100
_MOST_CHECKED: Final = 5_000
"""Entries of lists that are held against the schema: a hundred thousand would take seconds."""
_MEMBERS: Final = frozenset(
    {"schema", "name", "title", "help", "recognise", "report", "facts", "inconclusive", "fail"}
)
_VERBS: Final = ("at", "count", "sum")
_TYPES: Final[Mapping[str, tuple[type, ...]]] = {
    "number": (int, float),
    "text": (str,),
    "boolean": (bool,),
}
_BOUNDS: Final = ("equals", "above", "below")
#: They take minutes on hostile input, or read other addresses.
_FORBIDDEN: Final = frozenset({"pattern", "patternProperties", "format", "$ref", "$dynamicRef"})
_NAME: Final = re.compile(r"[a-z][a-z0-9_]{1,38}")
_MISSING: Final = object()


class NoDefinition(ValueError):
    """A definition that is none; the message is a sentence."""


@dataclass(frozen=True, slots=True)
class _Fact:
    verb: str
    pointer: str
    type: str
    where: Mapping[str, Sequence[Json]] = field(default_factory=dict)
    is_optional: bool = False

    def find(self, document: Json) -> Any:
        found = _resolve(document, self.pointer)
        if self.verb == "at":
            return found
        # What was left out because it is empty, and what is not there at all, look the same.
        chosen = [each for each in as_list(cast("Json", found)) if self._fits(each)]
        if found is _MISSING:
            return _MISSING
        if self.verb == "count":
            return len(chosen)
        return sum(each for each in chosen if _is_of("number", each) or isinstance(each, float))

    def _fits(self, each: Json) -> bool:
        return all(_resolve(each, path) in wanted for path, wanted in self.where.items())


class Custom(Kind):
    """A kind by its definition."""

    def __init__(self, definition: Json, version: int = 1) -> None:
        """Take the definition.

        Raises:
            NoDefinition: it is none, with what is wrong.
        """
        said = _checked(definition)
        self.kind = str(said["name"])
        self.version = str(version)
        self.title = str(said["title"])
        self.report = f"{self.title} report"
        self.hint = f"{self.title}: {said.get('help') or 'made here'}"
        self._facts = {
            name: _fact(name, as_mapping(each)) for name, each in as_mapping(said["facts"]).items()
        }
        # Class attributes of built-in kinds; here they are data.
        self.facts = {name: f"{each.verb} {each.pointer}" for name, each in self._facts.items()}  # type: ignore[misc]  # as said above
        self.first_facts = tuple(self._facts)  # type: ignore[misc]  # as said above
        self._recognise = [str(each) for each in as_list(said.get("recognise"))]
        self._inconclusive = _condition("inconclusive", said["inconclusive"], self._facts)
        self._fail = _condition("fail", said.get("fail", False), self._facts)
        self._schema = _schema(said.get("report"))

    def looks_like(self, look: Look) -> bool:
        """Return whether everything is there by which it is to be recognised."""
        return bool(self._recognise) and all(
            _resolve(look.document, each) is not _MISSING for each in self._recognise
        )

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return the facts that the definition names; refuse a report that lacks one."""
        document = read_document(stream, limit=min(limit, LARGEST), from_xml=_AnyRoot())
        if self._schema is not None:
            wrong = next(iter(self._schema.iter_errors(_cut(document, [_MOST_CHECKED]))), None)
            if wrong is not None:
                raise EvidenceRejected(f"{wrong.json_path}: {clip(wrong.message, 200)}.")
        facts = dict(self._read(document))
        if _holds(self._inconclusive, facts):
            outcome = EvidenceOutcome.INCONCLUSIVE
        else:
            outcome = EvidenceOutcome.FAIL if _holds(self._fail, facts) else EvidenceOutcome.PASS
        said = ", ".join(f"{name.replace('_', ' ')} {value}" for name, value in facts.items())
        return Parsed(outcome, facts, clip(f"{self.title}: {said or 'no fact'}.", 400))

    def _read(self, document: Json) -> Iterator[tuple[str, Json]]:
        for name, fact in self._facts.items():
            value = fact.find(document)
            if value is _MISSING or value is None:
                if fact.is_optional:
                    continue
                raise EvidenceRejected(
                    f"The report has no {fact.pointer}, which is its fact {name}."
                )
            if not _is_of(fact.type, value):
                raise EvidenceRejected(f"{fact.pointer} is no {fact.type}, as its fact {name} is.")
            yield name, clip(value, 1000) if isinstance(value, str) else cast("Json", value)


def _is_of(wanted: str, value: object) -> bool:
    if isinstance(value, bool):
        return wanted == "boolean"
    if isinstance(value, float) and not math.isfinite(value):
        return False  # tools in Python write NaN, which is no number here nor in the database
    return isinstance(value, _TYPES[wanted])


class _AnyRoot(Mapping[str, Any]):
    """Takes XML whatever its outermost element is called."""

    def __getitem__(self, name: str) -> Any:
        return _as_json

    def __iter__(self) -> Iterator[str]:
        return iter(())

    def __len__(self) -> int:
        return 0

    def __contains__(self, name: object) -> bool:
        return True


def _as_json(element: Element) -> Json:
    found: dict[str, Any] = {f"@{name}": value for name, value in element.attributes.items()}
    if text := element.text.strip():
        found["#"] = text
    for child in element.children:
        found.setdefault(child.name, []).append(_as_json(child))
    return found


def _resolve(document: Any, pointer: str) -> Any:
    """Return what the pointer means; `_MISSING` where there is nothing."""
    found = document
    for part in pointer.split("/")[1:]:
        name = part.replace("~1", "/").replace("~0", "~")
        if isinstance(found, Mapping) and name in found:
            found = found[name]
        elif isinstance(found, list) and name.isdecimal() and int(name[:9]) < len(found):
            found = found[int(name[:9])]
        else:
            return _MISSING
    return found


def _cut(value: Any, left: list[int]) -> Any:
    """Return the document with no more entries in lists than are left."""
    if isinstance(value, Mapping):
        return {name: _cut(each, left) for name, each in value.items()}
    if not isinstance(value, list):
        return value
    kept = []
    for each in value:
        if left[0] <= 0:
            break
        left[0] -= 1
        kept.append(_cut(each, left))
    return kept


def _checked(definition: Json) -> Facts:
    said = as_mapping(definition)
    if said.get("schema") != SCHEMA:
        raise NoDefinition(f'A kind is a JSON object with "schema": "{SCHEMA}".')
    if unknown := said.keys() - _MEMBERS:
        raise NoDefinition(f"{', '.join(sorted(unknown))[:100]} is not known here.")
    name, title = said.get("name"), said.get("title")
    if not isinstance(name, str) or not _NAME.fullmatch(name):
        raise NoDefinition("name: lower-case letters, digits and underscores, at most 39.")
    if not isinstance(title, str) or not 0 < len(title) <= 60:  # noqa: PLR2004 -- a heading
        raise NoDefinition("title: what people call it, at most 60 characters.")
    facts = as_mapping(said.get("facts"))
    if not 0 < len(facts) <= _MOST_FACTS:
        raise NoDefinition(f"facts: at least one, at most {_MOST_FACTS}.")
    if "inconclusive" not in said:
        raise NoDefinition(
            'inconclusive: say what a report looks like in which nothing was measured, such as {"hosts": '
            '{"equals": 0}}; false if there is no such thing.'
        )
    return said


def _fact(name: str, said: Facts) -> _Fact:
    verbs = [verb for verb in _VERBS if verb in said]
    if not _NAME.fullmatch(name) or len(verbs) != 1:
        raise NoDefinition(
            f"facts.{name[:40]}: a name in lower case, with one of {', '.join(_VERBS)}."
        )
    pointer, kind = said[verbs[0]], said.get("type", "number")
    if not isinstance(pointer, str) or not pointer.startswith("/"):
        raise NoDefinition(f"facts.{name}: {verbs[0]} is a path such as /findings.")
    if kind not in _TYPES or (kind != "number" and verbs[0] != "at"):
        raise NoDefinition(f"facts.{name}: its type is number, or for at also text or boolean.")
    where = {path: as_list(wanted) for path, wanted in as_mapping(said.get("where")).items()}
    if any(not path.startswith("/") or not wanted for path, wanted in where.items()):
        raise NoDefinition(f'facts.{name}: where is such as {{"/severity": ["critical"]}}.')
    return _Fact(verbs[0], pointer, str(kind), where, said.get("optional") is True)


def _condition(member: str, said: Json, facts: Mapping[str, _Fact]) -> Facts:
    """Return the bounds by fact; none for `false`, which never holds."""
    if said is False:
        return {}
    bounds = as_mapping(said)
    for name, each in bounds.items():
        if (
            name not in facts
            or len(as_mapping(each)) != 1
            or not as_mapping(each).keys() <= {*_BOUNDS}
        ):
            raise NoDefinition(f"{member}: a fact with one of {', '.join(_BOUNDS)}, or false.")
    if not bounds:
        raise NoDefinition(f"{member}: a fact with one of {', '.join(_BOUNDS)}, or false.")
    return bounds


def _holds(condition: Facts, facts: Facts) -> bool:
    """Return whether one of the facts is so."""
    return any(_is_so(facts.get(name), as_mapping(each)) for name, each in condition.items())


def _is_so(value: Json, bound: Facts) -> bool:
    if "equals" in bound:
        return value == bound["equals"]
    limit = next(iter(bound.values()))
    if not isinstance(value, int | float) or not isinstance(limit, int | float):
        return False
    return value > limit if "above" in bound else value < limit


def _schema(said: Json) -> Draft202012Validator | None:
    if said is None:
        return None
    if found := _FORBIDDEN & set(_names_in(said)):
        raise NoDefinition(f"report: {', '.join(sorted(found))} cannot be used here.")
    try:
        Draft202012Validator.check_schema(cast("Any", said))
    except SchemaError as error:
        raise NoDefinition(f"report: no JSON Schema. {clip(error.message, 200)}") from None
    # An empty registry: nothing is ever fetched from another address.
    return Draft202012Validator(cast("Any", said), registry=Registry())


def _names_in(value: Json) -> Iterator[str]:
    if isinstance(value, Mapping):
        for name, each in value.items():
            yield name
            yield from _names_in(each)
    elif isinstance(value, list):
        for each in value:
            yield from _names_in(each)
