"""The findings of a SARIF log, each with its severity, in the forms of 2.1.0 and 1.0.0.

Nothing in SARIF 2.1.0 says how bad a vulnerability is, so every scanner has its own way; `_SAID` lists them
in the order in which they are believed. Read from the writers of Trivy (pkg/report/sarif.go),
dependency-check (sarifReport.vsl) and Snyk (formatters/sarif-output.ts).
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final, TypeVar

from common.canonical import Json
from releases.parsers.bounded_read import clip
from releases.parsers.severity import SEVERITIES, severity_in_cvss_2, severity_of

Object = Mapping[str, Json]
_Entry = TypeVar("_Entry")
UNGRADED: Final = "ungraded"
SUPPRESSED: Final = "suppressed"
_LONGEST: Final = 200
_SECRETS: Final = re.compile(r"(?<=://)[^/?#]*@|[?#].*", re.DOTALL)
"""What an address may hold besides a place: a password, a token."""
_NO_PROBLEM: Final = frozenset({"pass", "notApplicable", "informational"})

_SAID: Final[tuple[tuple[str, Callable[[Json], str | None]], ...]] = (
    ("security-severity", severity_of),
    ("severity", severity_of),
    ("issue_severity", severity_of),
    ("cvssv4_baseScore", severity_of),
    ("cvssv40_baseScore", severity_of),
    ("cvssV3_severity", severity_of),
    ("cvssv3_baseSeverity", severity_of),
    ("cvssv3_baseScore", severity_of),
    ("cvssV3", severity_of),
    ("cvssv2_score", severity_in_cvss_2),
    ("cvssv2_severity", severity_of),
)
"""Members of the property bag of a result or its rule."""
_TAGS: Final = frozenset({"CRITICAL", "HIGH", "MEDIUM", "LOW"})
"""Trivy's tags name the severity; its template for SARIF has it nowhere else."""
_UNKNOWN: Final = frozenset({"UNKNOWN", "Unknown", "unknown", "UNSPECIFIED"})
_IN_WORDS: Final = re.compile(r"(critical|high|medium|low) severity - ", re.IGNORECASE)
"""Snyk's description of a rule; its scores are missing in older versions, and `undefined` in some newer."""


@dataclass(frozen=True, slots=True)
class Rules:
    """The rules of a run: a result names its rule by index, by id, or by both."""

    of_driver: Sequence[Object]
    of_extensions: Sequence[Sequence[Object]]
    by_id: Mapping[str, Object]

    def of(self, result: Object) -> Object:
        """Return the rule of a result; an index says exactly which, an id may be there twice."""
        reference = as_object(result.get("rule"))
        name = result.get("ruleId") or reference.get("id")
        index = result.get("ruleIndex", reference.get("index"))
        found = self._at(index, as_object(reference.get("toolComponent")).get("index"))
        if found is not None and (not isinstance(name, str) or _is_named(found, name)):
            return found
        if not isinstance(name, str):
            return {}
        return self.by_id.get(name) or self.by_id.get(name.rpartition("/")[0]) or {}

    def _at(self, index: Json, extension: Json) -> Object | None:
        rules = _entry(self.of_extensions, extension) or self.of_driver
        return _entry(rules, index)


Graded = tuple[str, Object, Object]
"""A finding's severity, its result and its rule."""


def graded(run: Object) -> Iterator[Graded]:
    """Yield every finding that counts: its severity, `ungraded` or `suppressed`."""
    rules = _rules(run)
    for result in as_objects(run.get("results")):
        if str(result.get("kind")) in _NO_PROBLEM or result.get("baselineState") == "absent":
            continue
        rule = rules.of(result)
        severity = _severity(result, rule)
        if severity:
            yield SUPPRESSED if _is_suppressed(result) else severity, result, rule


def graded_in_1_0(run: Object) -> Iterator[Graded]:
    """Yield the same for a run of SARIF 1.0.0, which the C# compiler writes unless it is told otherwise."""
    rules = as_object(run.get("rules"))
    for result in as_objects(run.get("results")):
        rule = as_object(rules.get(str(result.get("ruleKey") or result.get("ruleId"))))
        level = result.get("level") or rule.get("defaultLevel")
        if level in _NO_PROBLEM or result.get("baselineState") == "absent":
            continue
        said = _said(result) or _said(rule) or severity_of(level) or UNGRADED
        yield SUPPRESSED if result.get("suppressionStates") else said, result, rule


def named(finding: Graded) -> dict[str, Json]:
    """Return a finding as people know it: its rule, what that is about, and where.

    What the scanner says about the place itself stays in the report: it may quote a secret that it found.
    """
    severity, result, rule = finding
    name = result.get("ruleId") or result.get("ruleKey") or rule.get("id")
    about = as_object(rule.get("shortDescription")).get("text") or rule.get("name")
    said = {"id": name, "title": about if about != name else None, "where": _where(result)}
    shown = {
        key: clip(value, _LONGEST)
        for key, value in said.items()
        if isinstance(value, str) and value
    }
    return {"severity": severity, **shown}


def _where(result: Object) -> str:
    for place in as_objects(result.get("locations")):
        physical = as_object(place.get("physicalLocation") or place.get("resultFile"))
        uri = as_object(physical.get("artifactLocation")).get("uri") or physical.get("uri")
        line = as_object(physical.get("region")).get("startLine")
        if isinstance(uri, str):
            plain = _SECRETS.sub("", uri)
            return f"{plain}:{line}" if isinstance(line, int) else plain
    return ""


def driver_of(run: Object) -> Object:
    """Return the component that did the work."""
    return as_object(as_object(run.get("tool")).get("driver"))


def _rules(run: Object) -> Rules:
    of_driver = as_objects(driver_of(run).get("rules"))
    extensions = as_objects(as_object(run.get("tool")).get("extensions"))
    of_extensions = [as_objects(each.get("rules")) for each in extensions]
    by_id: dict[str, Object] = {}
    for rule in (*of_driver, *(rule for rules in of_extensions for rule in rules)):
        if isinstance(name := rule.get("id"), str):
            by_id[name] = _worse(by_id.get(name), rule)
    return Rules(of_driver, of_extensions, by_id)


def _worse(known: Object | None, rule: Object) -> Object:
    """Of two rules with one id, and no index to tell them apart, the worse one is meant."""
    return rule if known is None or _rank(rule) < _rank(known) else known


def _rank(rule: Object) -> int:
    severity = _said(rule) or severity_of(_default_level(rule))
    return _ORDER.get(severity or UNGRADED, len(_ORDER))


_ORDER: Final = {name: rank for rank, name in enumerate(SEVERITIES)}


def _is_named(rule: Object, name: str) -> bool:
    """Section 3.27.5: a result's id may go on below that of its rule, as in CA2101/1."""
    own = rule.get("id")
    return own is None or own == name or name.startswith(f"{own}/")


def _severity(result: Object, rule: Object) -> str | None:
    """Return None for a result that says it is none."""
    if said := _said(result) or _said(rule):
        return said
    if _is_unknown(result) or _is_unknown(rule):
        return UNGRADED
    level = result.get("level") or _default_level(rule)
    if level == "none":
        return None
    if not isinstance(level, str):
        return UNGRADED
    # An unknown level is no reason to look away.
    return severity_of(level) or "high"


def _default_level(rule: Object) -> Json:
    return as_object(rule.get("defaultConfiguration")).get("level")


def _said(holder: Object) -> str | None:
    """Return what the property bag or the description of a result or rule says of its severity."""
    bag = as_object(holder.get("properties"))
    for name, read in _SAID:
        if name in bag and (severity := read(bag[name])):
            return severity
    tags = bag.get("tags")
    for tag in tags if isinstance(tags, list) else ():
        if tag in _TAGS:
            return severity_of(tag)
    text = as_object(holder.get("shortDescription")).get("text")
    found = _IN_WORDS.match(text) if isinstance(text, str) else None
    return severity_of(found[1]) if found else None


def _is_unknown(holder: Object) -> bool:
    """Return whether the scanner says that it does not know; the level is only a stopgap then."""
    bag = as_object(holder.get("properties"))
    tags = bag.get("tags")
    words = [bag.get(name) for name, _ in _SAID] + (tags if isinstance(tags, list) else [])
    return any(word in _UNKNOWN for word in words if isinstance(word, str))


def _is_suppressed(result: Object) -> bool:
    return any(
        one.get("status", "accepted") == "accepted"
        for one in as_objects(result.get("suppressions"))
    )


def _entry(listed: Sequence[_Entry], index: Json) -> _Entry | None:
    """Return the entry that an index names; None where it names none (SARIF writes -1 for that)."""
    if isinstance(index, bool) or not isinstance(index, int):
        return None
    return listed[index] if 0 <= index < len(listed) else None


def as_object(value: Json) -> Object:
    """Return an object; an empty one for what is none."""
    return value if isinstance(value, Mapping) else {}


def as_objects(value: Json) -> list[Object]:
    """Return the entries of a list as objects; nothing for what is no list."""
    return [as_object(one) for one in value] if isinstance(value, list) else []
