"""Custom evidence kinds, which an administrator defines in JSON instead of code.

Facts are extracted with JSON Pointers (RFC 6901) and three operators (`at`, `count`, `sum`), each
of which needs one pass over the report. An XML element becomes an object with attributes as
`@name`, text as `#` and children as lists.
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
from report_formats.errors import EvidenceRejected
from report_formats.kind import Kind, as_list, as_mapping
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_or_xml import read_document
from report_formats.parsing.xml_tree import Element
from report_formats.port import Facts, Parsed
from report_formats.sniffing import ReportPreview

KIND_DEFINITION_SCHEMA_ID: Final = "gatehouse.kind/v1"
MAX_REPORT_BYTES: Final = 16 * 1024 * 1024
_MAX_FACTS: Final = 100
_MAX_VALIDATED_ITEMS: Final = 5_000
"""Number of list items validated against the schema. Validating 100,000 would take seconds."""
_DEFINITION_FIELDS: Final = frozenset(
    {"schema", "name", "title", "help", "recognise", "report", "facts", "inconclusive", "fail"}
)
_OPERATORS: Final = ("at", "count", "sum")
_TYPES: Final[Mapping[str, tuple[type, ...]]] = {
    "number": (int, float),
    "text": (str,),
    "boolean": (bool,),
}
_COMPARISONS: Final = ("equals", "above", "below")
# These keywords can take minutes on malicious input or fetch other URLs.
_FORBIDDEN_KEYWORDS: Final = frozenset(
    {"pattern", "patternProperties", "format", "$ref", "$dynamicRef"}
)
_NAME_PATTERN: Final = re.compile(r"[a-z][a-z0-9_]{1,38}")
_MISSING: Final = object()


class InvalidKindDefinition(ValueError):
    """The kind's definition is invalid. The message is shown to the user."""


@dataclass(frozen=True, slots=True)
class _FactDefinition:
    operator: str
    pointer: str
    type: str
    where: Mapping[str, Sequence[Json]] = field(default_factory=dict)
    is_optional: bool = False

    def find(self, document: Json) -> Any:
        value = _resolve_pointer(document, self.pointer)
        if self.operator == "at":
            return value
        # A list that the tool omitted because it was empty cannot be told apart from a missing one.
        matching = [item for item in as_list(cast("Json", value)) if self._matches_filter(item)]
        if value is _MISSING:
            return _MISSING
        if self.operator == "count":
            return len(matching)
        return sum(
            item for item in matching if _has_type("number", item) or isinstance(item, float)
        )

    def _matches_filter(self, item: Json) -> bool:
        return all(_resolve_pointer(item, path) in allowed for path, allowed in self.where.items())


class UserDefinedKind(Kind):
    """An evidence kind built from a JSON definition."""

    def __init__(self, definition: Json, version: int = 1) -> None:
        """Validate and load the definition.

        Raises:
            InvalidKindDefinition: the definition is invalid.
        """
        spec = _validate_definition(definition)
        self.kind = str(spec["name"])
        self.version = str(version)
        self.title = str(spec["title"])
        self.report = f"{self.title} report"
        self.hint = f"{self.title}: {spec.get('help') or 'custom kind'}"
        self._facts = {
            name: _parse_fact(name, as_mapping(item))
            for name, item in as_mapping(spec["facts"]).items()
        }
        # Built-in kinds set these on the class. Custom kinds set them per instance.
        self.facts = {name: f"{item.operator} {item.pointer}" for name, item in self._facts.items()}  # type: ignore[misc]  # set per instance
        self.first_facts = tuple(self._facts)  # type: ignore[misc]  # set per instance
        self._recognise = [str(item) for item in as_list(spec.get("recognise"))]
        self._inconclusive = _parse_condition("inconclusive", spec["inconclusive"], self._facts)
        self._fail = _parse_condition("fail", spec.get("fail", False), self._facts)
        self._schema = _build_validator(spec.get("report"))

    def looks_like(self, look: ReportPreview) -> bool:
        """Return whether every pointer in the definition's `recognise` list resolves."""
        return bool(self._recognise) and all(
            _resolve_pointer(look.document, item) is not _MISSING for item in self._recognise
        )

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Extract the defined facts. Reject a report that lacks a required one."""
        document = read_document(
            stream, limit=min(limit, MAX_REPORT_BYTES), from_xml=_AnyRootConverter()
        )
        if self._schema is not None:
            error = next(
                iter(self._schema.iter_errors(_truncate_lists(document, [_MAX_VALIDATED_ITEMS]))),
                None,
            )
            if error is not None:
                raise EvidenceRejected(f"{error.json_path}: {truncate_line(error.message, 200)}.")
        facts = dict(self._extract_facts(document))
        if _matches_condition(self._inconclusive, facts):
            outcome = EvidenceOutcome.INCONCLUSIVE
        else:
            outcome = (
                EvidenceOutcome.FAIL
                if _matches_condition(self._fail, facts)
                else EvidenceOutcome.PASS
            )
        summary = ", ".join(f"{name.replace('_', ' ')} {value}" for name, value in facts.items())
        return Parsed(outcome, facts, truncate_line(f"{self.title}: {summary or 'no facts'}.", 400))

    def _extract_facts(self, document: Json) -> Iterator[tuple[str, Json]]:
        for name, fact in self._facts.items():
            value = fact.find(document)
            if value is _MISSING or value is None:
                if fact.is_optional:
                    continue
                raise EvidenceRejected(
                    f"The report has no value at {fact.pointer}, which the fact {name} requires."
                )
            if not _has_type(fact.type, value):
                raise EvidenceRejected(
                    f"The value at {fact.pointer} must be of type {fact.type} for the fact {name}."
                )
            yield (
                name,
                truncate_line(value, 1000) if isinstance(value, str) else cast("Json", value),
            )


def _has_type(type_name: str, value: object) -> bool:
    if isinstance(value, bool):
        return type_name == "boolean"
    if isinstance(value, float) and not math.isfinite(value):
        return False  # Python tools write NaN, which the database cannot store
    return isinstance(value, _TYPES[type_name])


class _AnyRootConverter(Mapping[str, Any]):
    """Maps every XML root element name to the generic converter."""

    def __getitem__(self, name: str) -> Any:
        return _element_to_json

    def __iter__(self) -> Iterator[str]:
        return iter(())

    def __len__(self) -> int:
        return 0

    def __contains__(self, name: object) -> bool:
        return True


def _element_to_json(element: Element) -> Json:
    result: dict[str, Any] = {f"@{name}": value for name, value in element.attributes.items()}
    if text := element.text.strip():
        result["#"] = text
    for child in element.children:
        result.setdefault(child.name, []).append(_element_to_json(child))
    return result


def _resolve_pointer(document: Any, pointer: str) -> Any:
    """Return the value at a JSON Pointer, or `_MISSING` if there is none."""
    value = document
    for part in pointer.split("/")[1:]:
        name = part.replace("~1", "/").replace("~0", "~")
        if isinstance(value, Mapping) and name in value:
            value = value[name]
        elif isinstance(value, list) and name.isdecimal() and int(name[:9]) < len(value):
            value = value[int(name[:9])]
        else:
            return _MISSING
    return value


def _truncate_lists(value: Any, budget: list[int]) -> Any:
    """Return a copy of the document that has at most `budget[0]` list items in total."""
    if isinstance(value, Mapping):
        return {name: _truncate_lists(item, budget) for name, item in value.items()}
    if not isinstance(value, list):
        return value
    items = []
    for item in value:
        if budget[0] <= 0:
            break
        budget[0] -= 1
        items.append(_truncate_lists(item, budget))
    return items


def _validate_definition(definition: Json) -> Facts:
    spec = as_mapping(definition)
    if spec.get("schema") != KIND_DEFINITION_SCHEMA_ID:
        raise InvalidKindDefinition(
            f'The definition must be a JSON object with "schema": "{KIND_DEFINITION_SCHEMA_ID}".'
        )
    if unknown := spec.keys() - _DEFINITION_FIELDS:
        raise InvalidKindDefinition(
            f"Unknown fields in the definition: {', '.join(sorted(unknown))[:100]}."
        )
    name, title = spec.get("name"), spec.get("title")
    if not isinstance(name, str) or not _NAME_PATTERN.fullmatch(name):
        raise InvalidKindDefinition(
            "name: use 2 to 39 lowercase letters, digits or underscores, starting with a letter."
        )
    if not isinstance(title, str) or not 0 < len(title) <= 60:  # noqa: PLR2004 -- a heading
        raise InvalidKindDefinition("title: enter a display name of at most 60 characters.")
    facts = as_mapping(spec.get("facts"))
    if not 0 < len(facts) <= _MAX_FACTS:
        raise InvalidKindDefinition(f"facts: define between 1 and {_MAX_FACTS} facts.")
    if "inconclusive" not in spec:
        raise InvalidKindDefinition(
            "inconclusive: specify the condition for a report that measured nothing, such as "
            '{"hosts": {"equals": 0}}, or false if there is none.'
        )
    return spec


def _parse_fact(name: str, spec: Facts) -> _FactDefinition:
    operators = [operator for operator in _OPERATORS if operator in spec]
    if not _NAME_PATTERN.fullmatch(name) or len(operators) != 1:
        raise InvalidKindDefinition(
            f"facts.{name[:40]}: use a lowercase name and exactly one of {', '.join(_OPERATORS)}."
        )
    pointer, kind = spec[operators[0]], spec.get("type", "number")
    if not isinstance(pointer, str) or not pointer.startswith("/"):
        raise InvalidKindDefinition(
            f"facts.{name}: {operators[0]} must be a JSON Pointer such as /findings."
        )
    if kind not in _TYPES or (kind != "number" and operators[0] != "at"):
        raise InvalidKindDefinition(
            f"facts.{name}: type must be number. Facts that use at can also be text or boolean."
        )
    where = {path: as_list(allowed) for path, allowed in as_mapping(spec.get("where")).items()}
    if any(not path.startswith("/") or not allowed for path, allowed in where.items()):
        raise InvalidKindDefinition(
            f"facts.{name}: where must map pointers to lists of values, such as "
            f"{{'/severity': ['critical']}}."
        )
    return _FactDefinition(operators[0], pointer, str(kind), where, spec.get("optional") is True)


def _parse_condition(field_name: str, spec: Json, facts: Mapping[str, _FactDefinition]) -> Facts:
    """Validate a condition and return its comparisons by fact name. `false` never matches."""
    if spec is False:
        return {}
    bounds = as_mapping(spec)
    for name, item in bounds.items():
        if (
            name not in facts
            or len(as_mapping(item)) != 1
            or not as_mapping(item).keys() <= {*_COMPARISONS}
        ):
            raise InvalidKindDefinition(
                f"{field_name}: specify a defined fact with one of {', '.join(_COMPARISONS)}, or use false."
            )
    if not bounds:
        raise InvalidKindDefinition(
            f"{field_name}: specify a defined fact with one of {', '.join(_COMPARISONS)}, or use false."
        )
    return bounds


def _matches_condition(condition: Facts, facts: Facts) -> bool:
    """Return whether any of the condition's comparisons is true."""
    return any(_compare(facts.get(name), as_mapping(item)) for name, item in condition.items())


def _compare(value: Json, bound: Facts) -> bool:
    if "equals" in bound:
        return value == bound["equals"]
    limit = next(iter(bound.values()))
    if not isinstance(value, int | float) or not isinstance(limit, int | float):
        return False
    return value > limit if "above" in bound else value < limit


def _build_validator(spec: Json) -> Draft202012Validator | None:
    if spec is None:
        return None
    if forbidden := _FORBIDDEN_KEYWORDS & set(_iter_keys(spec)):
        raise InvalidKindDefinition(
            f"report: these JSON Schema keywords are not allowed: {', '.join(sorted(forbidden))}."
        )
    try:
        Draft202012Validator.check_schema(cast("Any", spec))
    except SchemaError as error:
        raise InvalidKindDefinition(
            f"report: invalid JSON Schema. {truncate_line(error.message, 200)}"
        ) from None
    # The empty registry prevents the validator from fetching remote references.
    return Draft202012Validator(cast("Any", spec), registry=Registry())


def _iter_keys(value: Json) -> Iterator[str]:
    if isinstance(value, Mapping):
        for name, item in value.items():
            yield name
            yield from _iter_keys(item)
    elif isinstance(value, list):
        for item in value:
            yield from _iter_keys(item)
