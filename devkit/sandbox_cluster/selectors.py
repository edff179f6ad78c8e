"""Label and field selectors for list and watch requests."""

import re
from collections.abc import Callable
from typing import Any

from devkit.sandbox_cluster.errors import bad_request
from devkit.sandbox_cluster.resources import Resource

KubernetesObject = dict[str, Any]
Predicate = Callable[[KubernetesObject], bool]

_SET = re.compile(r"^(?P<key>[^\s=!,()]+)\s+(?P<op>in|notin)\s*\((?P<values>[^()]*)\)$")
_EQUAL = re.compile(r"^(?P<key>[^\s=!,()]+)\s*(?P<op>==|=|!=)\s*(?P<value>[^\s=!,()]*)$")
_EXISTS = re.compile(r"^(?P<not>!?)\s*(?P<key>[^\s=!,()]+)$")


def parse_label_selector(selector: str) -> Predicate:
    """Parse a label selector such as ``a=b,c!=d,e in (f,g),h,!i``. Raise 400 if it is invalid."""
    terms = [_label_term(term) for term in _split(selector)]

    def matches(body: KubernetesObject) -> bool:
        labels = body["metadata"].get("labels") or {}
        return all(term(labels) for term in terms)

    return matches


def _split(selector: str) -> list[str]:
    """Split at commas that are not inside parentheses."""
    parts = re.split(r",(?![^()]*\))", selector)
    return [part.strip() for part in parts] if selector.strip() else []


def _label_term(term: str) -> Callable[[dict[str, str]], bool]:
    if match := _SET.match(term):
        key, values = match["key"], {value.strip() for value in match["values"].split(",")}
        if match["op"] == "in":
            return lambda labels: key in labels and labels[key] in values
        return lambda labels: labels.get(key) not in values
    if match := _EQUAL.match(term):
        key, value = match["key"], match["value"]
        if match["op"] == "!=":
            return lambda labels: labels.get(key) != value
        return lambda labels: labels.get(key) == value
    if match := _EXISTS.match(term):
        key, must_exist = match["key"], not match["not"]
        return lambda labels: (key in labels) is must_exist
    raise bad_request(f"unable to parse requirement: found '{term}', expected: identifier")


def parse_field_selector(selector: str, resource: Resource) -> Predicate:
    """Parse a field selector such as ``status.phase!=Running``. Each resource allows only some fields."""
    terms = [_field_term(term, resource) for term in selector.split(",") if term]
    return lambda body: all(term(body) for term in terms)


def _field_term(term: str, resource: Resource) -> Predicate:
    match = _EQUAL.match(term.strip())
    if match is None:
        raise bad_request(f"invalid field selector: '{term}'; can't understand '{term}'")
    path, value = match["key"], match["value"]
    allowed = {"metadata.name", *resource.selectable}
    if resource.namespaced:
        allowed.add("metadata.namespace")
    if path not in allowed:
        raise bad_request(f'field label not supported: "{path}"')
    if match["op"] == "!=":
        return lambda body: field_value(body, path) != value
    return lambda body: field_value(body, path) == value


def field_value(body: KubernetesObject, path: str) -> str:
    """Return the field at a dotted path, or "" if it is missing."""
    value: Any = body
    for name in path.split("."):
        value = value.get(name) if isinstance(value, dict) else None
    return "" if value is None else str(value)


def parse_workload_selector(selector: KubernetesObject) -> Predicate:
    """Return a predicate for a workload's ``spec.selector``: ``matchLabels`` and ``matchExpressions``."""
    match_labels = selector.get("matchLabels") or {}
    terms = [_expression(expression) for expression in selector.get("matchExpressions") or []]

    def matches(body: KubernetesObject) -> bool:
        labels = body["metadata"].get("labels") or {}
        labels_match = all(labels.get(key) == value for key, value in match_labels.items())
        return labels_match and all(term(labels) for term in terms)

    return matches


OPERATORS = ("In", "NotIn", "Exists", "DoesNotExist")


def _expression(expression: KubernetesObject) -> Callable[[dict[str, str]], bool]:
    key, values = expression["key"], expression.get("values") or []
    tests: dict[str, Callable[[dict[str, str]], bool]] = {
        "In": lambda labels: key in labels and labels[key] in values,
        "NotIn": lambda labels: labels.get(key) not in values,
        "Exists": lambda labels: key in labels,
        "DoesNotExist": lambda labels: key not in labels,
    }
    return tests[expression["operator"]]
