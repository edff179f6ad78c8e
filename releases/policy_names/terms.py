"""List the names and patterns in a policy document that is valid, apart from a rule being added."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, Final

from releases.gates.gate import METRICS_KIND, GateArtifactSelector

_COMPARED_FACT: Final = re.compile(r"\bevidence\.([\w.]+) *[<>=!]=? *-?[0-9]")


class TermKind(StrEnum):
    PATH = "path"
    BOT_PATH = "bot path"
    ARTIFACT = "artifact"
    METRIC = "metric"
    REPORTED_METRIC = "reported metric"
    """In an expression, which reads the normalized name."""
    SLICE = "slice"
    DATASET = "dataset"
    ATTRIBUTE = "attribute"
    ENVIRONMENT = "environment"
    ALLOWED_LICENSE = "allowed license"
    DENIED_LICENSE = "denied license"
    PACKAGE = "exempt package"
    USER = "user"
    TEAM = "team"


@dataclass(frozen=True)
class Term:
    """One name or pattern.

    Attributes:
        path: its JSON path, such as ``$.approvals[0].when.paths[1]``.
        rule: the title of its gate or rule.
        selector: the artifacts that its gate checks.
    """

    kind: TermKind
    value: str
    path: str
    rule: str
    selector: GateArtifactSelector

    @property
    def is_license(self) -> bool:
        return self.kind in {TermKind.ALLOWED_LICENSE, TermKind.DENIED_LICENSE}


@dataclass(frozen=True)
class _Section:
    content: Mapping[str, Any]
    path: str
    title: str
    selector: GateArtifactSelector = GateArtifactSelector()  # noqa: RUF009 -- it is immutable

    def read(self, kind: TermKind, *keys: str | int) -> list[Term]:
        """Return the terms for the string, or the list of strings, under these keys."""
        value: Any = self.content
        path = self.path
        for key in keys:
            value = value[key] if isinstance(key, int) else (value or {}).get(key)
            path += f"[{key}]" if isinstance(key, int) else f".{key}"
        if isinstance(value, str):
            return [self.build_term(kind, value, path)]
        return [self.build_term(kind, name, f"{path}[{i}]") for i, name in enumerate(value or ())]

    def build_term(self, kind: TermKind, value: str, path: str) -> Term:
        return Term(kind, value, path, self.title, self.selector)


def list_terms(document: Mapping[str, Any]) -> list[Term]:
    terms: list[Term] = []
    for rule in _iter_approval_rules(document):
        terms += rule.read(TermKind.PATH, "when", "paths")
        terms += rule.read(TermKind.ARTIFACT, "when", "artifacts")
        terms += rule.read(TermKind.TEAM, "teams")
        terms += rule.read(TermKind.USER, "users")
    for index, gate in enumerate(document["gates"]):
        scope = gate.get("applies_to", {})
        selector = GateArtifactSelector(
            tuple(scope.get("kinds", ())), tuple(scope.get("artifacts", ()))
        )
        title = gate.get("title") or gate["name"]
        terms += _iter_gate_terms(_Section(gate, f"$.gates[{index}]", title, selector))
    standard = _Section(document, "$", "Standard changes")
    terms += standard.read(TermKind.ARTIFACT, "standard", "touches", "artifacts")
    requires = _Section(document, "$", "Prior verification")
    return terms + requires.read(TermKind.ENVIRONMENT, "requires", "verified_in")


def _iter_approval_rules(document: Mapping[str, Any]) -> Iterator[_Section]:
    for path, parent in (
        ("$", document),
        ("$.emergency", document.get("emergency", {})),
        ("$.rollback", document.get("rollback", {})),
    ):
        for index, rule in enumerate(parent.get("approvals", ())):
            yield _Section(
                rule, f"{path}.approvals[{index}]", rule.get("title") or rule.get("name", "")
            )


def _iter_gate_terms(gate: _Section) -> Iterator[Term]:
    content = gate.content
    yield from gate.read(TermKind.ARTIFACT, "applies_to", "artifacts")
    yield from gate.read(TermKind.ALLOWED_LICENSE, "licenses", "allow")
    yield from gate.read(TermKind.DENIED_LICENSE, "licenses", "deny")
    yield from gate.read(TermKind.PACKAGE, "licenses", "except")
    yield from gate.read(TermKind.METRIC, "fairness", "metric")
    yield from gate.read(TermKind.ATTRIBUTE, "fairness", "attributes")
    yield from gate.read(TermKind.DATASET, "dataset")
    for index in range(len(content.get("code_review", {}).get("bots", ()))):
        yield from gate.read(TermKind.BOT_PATH, "code_review", "bots", index, "paths")
    # The facts of other kinds are fixed, and validation checks them.
    if content.get("evidence") not in {None, METRICS_KIND}:
        return
    for index in range(len(content.get("compare", {}).get("metrics", ()))):
        yield from gate.read(TermKind.METRIC, "compare", "metrics", index, "metric")
        yield from gate.read(TermKind.SLICE, "compare", "metrics", index, "slice")
        yield from gate.read(TermKind.DATASET, "compare", "metrics", index, "dataset")
    for name in dict.fromkeys(_COMPARED_FACT.findall(content.get("expression", ""))):
        yield gate.build_term(TermKind.REPORTED_METRIC, name, f"{gate.path}.expression")
