"""Find breaking changes between two OpenAPI 3.1 documents."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from math import inf
from typing import Any

METHODS = ("get", "put", "post", "delete", "patch")
LOWER_BOUNDS = ("minLength", "minimum", "exclusiveMinimum", "minItems", "minProperties")
UPPER_BOUNDS = ("maxLength", "maximum", "exclusiveMaximum", "maxItems", "maxProperties")


@dataclass
class SchemaComparison:
    """Lists the changes in ``new`` that would break a client written for ``old``."""

    old: dict[str, Any]
    new: dict[str, Any]
    compared: set[tuple[str, str, str]] = field(default_factory=set)
    """Pairs of named schemas that were already compared, so that each change is reported once."""

    def breaking_changes(self) -> list[str]:
        return list(self._compare_paths())

    def _compare_paths(self) -> Iterator[str]:
        for path, before in self.old["paths"].items():
            after = self.new["paths"].get(path, {})
            for method in filter(before.get, METHODS):
                location = f"{method.upper()} {path}"
                if method in after:
                    yield from self._compare_operation(location, before[method], after[method])
                else:
                    yield f"{location} was removed."

    def _compare_operation(self, location: str, before: dict, after: dict) -> Iterator[str]:
        yield from self._parameters(location, before, after)
        old_body, new_body = before.get("requestBody", {}), after.get("requestBody", {})
        if new_body.get("required") and not old_body.get("required"):
            yield f"{location} now requires a body."
        yield from self._content(f"{location} request", old_body, new_body, self._compare_request)
        for status, old_response in before["responses"].items():
            if status not in after["responses"]:
                yield f"{location} no longer returns {status}."
                continue
            new_response = after["responses"][status]
            yield from self._content(
                f"{location} response {status}", old_response, new_response, self._compare_response
            )

    def _parameters(self, location: str, before: dict, after: dict) -> Iterator[str]:
        old_items = {(item["in"], item["name"]): item for item in before.get("parameters", ())}
        new_items = {(item["in"], item["name"]): item for item in after.get("parameters", ())}
        for key, item in old_items.items():
            if key in new_items:
                yield from self._compare_request(
                    f"{location} {key[1]}", item["schema"], new_items[key]["schema"]
                )
            else:
                yield f"{location} no longer accepts the {key[0]} parameter {key[1]}."
        for key, item in new_items.items():
            if item.get("required") and not old_items.get(key, {}).get("required"):
                yield f"{location} now requires the {key[0]} parameter {key[1]}."

    def _content(self, location: str, before: dict, after: dict, compare: Any) -> Iterator[str]:
        for kind, body in before.get("content", {}).items():
            if kind not in after.get("content", {}):
                yield f"{location} no longer supports {kind}."
            elif "schema" in body:
                yield from compare(f"{location}:", body["schema"], after["content"][kind]["schema"])

    # Requests

    def _compare_request(self, location: str, before: dict, after: dict) -> Iterator[str]:
        """Check that every previously valid request is still valid."""
        if self._mark_compared("takes", before, after):
            return
        for old in self._alternatives(self.old, before):
            yield from self._compare_closest(
                location,
                old,
                self._alternatives(self.new, after),
                self._compare_request_alternative,
            )

    def _compare_request_alternative(self, location: str, old: dict, new: dict) -> Iterator[str]:
        yield from _find_tighter_constraints(location, old, new)
        for name in set(new.get("required", ())) - set(old.get("required", ())):
            yield f"{location} {name} is now required."
        yield from self._compare_children(location, old, new, self._compare_request)

    # Responses

    def _compare_response(self, location: str, before: dict, after: dict) -> Iterator[str]:
        """Check that every previous response field still exists. New fields and values are allowed."""
        if self._mark_compared("gives", before, after):
            return
        old_items, new_items = (
            self._alternatives(self.old, before),
            self._alternatives(self.new, after),
        )
        kinds = {item.get("type") for item in new_items} - {item.get("type") for item in old_items}
        if kinds and None not in {item.get("type") for item in old_items}:
            yield f"{location} may be {' or '.join(sorted(map(str, kinds)))}."
        for old in old_items:
            yield from self._compare_closest(
                location, old, new_items, self._compare_response_alternative
            )

    def _compare_response_alternative(self, location: str, old: dict, new: dict) -> Iterator[str]:
        if missing := [
            value for value in old.get("enum", ()) if value not in new.get("enum", [value])
        ]:
            yield f"{location} is never {', '.join(map(str, missing))}."
        optional = set(new.get("properties", ())) - set(new.get("required", ()))
        for name in optional & set(old.get("required", ())):
            yield f"{location} {name} is now optional."
        yield from self._compare_children(location, old, new, self._compare_response)

    # Shared by requests and responses

    def _mark_compared(self, direction: str, before: dict, after: dict) -> bool:
        if "$ref" not in before or "$ref" not in after:
            return False
        key = (direction, before["$ref"], after["$ref"])
        was_compared = key in self.compared
        self.compared.add(key)
        return was_compared

    def _compare_closest(
        self, location: str, old: dict, candidates: list[dict], compare: Any
    ) -> Iterator[str]:
        """Compare with the alternative that has the fewest breaking changes."""
        same_type = [
            new
            for new in candidates
            if None in {old.get("type"), new.get("type")} or old["type"] == new["type"]
        ]
        if same_type:
            yield from min((list(compare(location, old, new)) for new in same_type), key=len)
        else:
            yield f"{location} is never {old['type']}."

    def _compare_children(self, location: str, old: dict, new: dict, compare: Any) -> Iterator[str]:
        """Compare object properties and array items."""
        new_items = new.get("properties", {})
        for name, schema in old.get("properties", {}).items():
            if name in new_items:
                yield from compare(f"{location} {name}", schema, new_items[name])
            else:
                yield f"{location} {name} was removed."
        for keyword, label in (("additionalProperties", "*"), ("items", "[]")):
            if old.get(keyword):
                yield from compare(
                    f"{location} {label}", _schema(old[keyword]), _schema(new.get(keyword, {}))
                )

    def _alternatives(self, document: dict, schema: dict) -> list[dict]:
        """Flatten a schema into single-type schemas without references."""
        if "$ref" in schema:
            name = schema["$ref"].rpartition("/")[2]
            return self._alternatives(document, document["components"]["schemas"][name])
        for keyword in ("oneOf", "anyOf"):
            if keyword in schema:
                return [
                    item
                    for option in schema[keyword]
                    for item in self._alternatives(document, option)
                ]
        if len(schema.get("allOf", ())) == 1:
            return self._alternatives(document, schema["allOf"][0])
        kinds = schema.get("type")
        if isinstance(kinds, list):
            return [{**schema, "type": kind} for kind in kinds]
        return [schema]


def _schema(value: Any) -> dict:
    return value if isinstance(value, dict) else {}


def _find_tighter_constraints(location: str, old: dict, new: dict) -> Iterator[str]:
    """Report constraints that reject previously valid values."""
    if "enum" in new:
        for value in old.get("enum", ["anything"]):
            if value not in new["enum"]:
                yield f"{location} no longer accepts {value}."
    tighter = [
        keyword for keyword in LOWER_BOUNDS if new.get(keyword, -inf) > old.get(keyword, -inf)
    ]
    tighter += [
        keyword for keyword in UPPER_BOUNDS if new.get(keyword, inf) < old.get(keyword, inf)
    ]
    tighter += ["pattern"] if new.get("pattern") not in {None, old.get("pattern")} else []
    for keyword in tighter:
        yield f"{location} now has {keyword} {new[keyword]}."
