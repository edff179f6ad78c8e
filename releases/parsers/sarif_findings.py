"""Extracts findings and their severities from SARIF 2.1.0 and 1.0.0 logs.

SARIF has no standard field for vulnerability severity, so each scanner uses its own properties.
`_SEVERITY_PROPERTIES` lists them in order of precedence. Sources: Trivy (pkg/report/sarif.go),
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
"""The parts of a URL that can contain a password or token."""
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
"""Keys in the property bag of a result or rule."""
_TAGS: Final = frozenset({"CRITICAL", "HIGH", "MEDIUM", "LOW"})
"""Trivy's SARIF template records the severity only as a tag."""
_UNKNOWN: Final = frozenset({"UNKNOWN", "Unknown", "unknown", "UNSPECIFIED"})
_IN_WORDS: Final = re.compile(r"(critical|high|medium|low) severity - ", re.IGNORECASE)
"""Matches Snyk's rule descriptions. Its scores are missing or `undefined` in some versions."""


@dataclass(frozen=True, slots=True)
class Rules:
    """The rules of a run. A result refers to its rule by index, by ID or by both."""

    of_driver: Sequence[Object]
    of_extensions: Sequence[Sequence[Object]]
    by_id: Mapping[str, Object]

    def of(self, result: Object) -> Object:
        """Return a result's rule. The index is preferred because IDs are not always unique."""
        reference = as_object(result.get("rule"))
        name = result.get("ruleId") or reference.get("id")
        index = result.get("ruleIndex", reference.get("index"))
        rule = self._at(index, as_object(reference.get("toolComponent")).get("index"))
        if rule is not None and (not isinstance(name, str) or _is_named(rule, name)):
            return rule
        if not isinstance(name, str):
            return {}
        return self.by_id.get(name) or self.by_id.get(name.rpartition("/")[0]) or {}

    def _at(self, index: Json, extension: Json) -> Object | None:
        rules = _entry(self.of_extensions, extension) or self.of_driver
        return _entry(rules, index)


Graded = tuple[str, Object, Object]
"""A finding's severity, result and rule."""


def graded(run: Object) -> Iterator[Graded]:
    """Yield each finding of a run with its severity, which can be `ungraded` or `suppressed`."""
    rules = _rules(run)
    for result in as_objects(run.get("results")):
        if str(result.get("kind")) in _NO_PROBLEM or result.get("baselineState") == "absent":
            continue
        rule = rules.of(result)
        severity = _severity(result, rule)
        if severity:
            yield SUPPRESSED if _is_suppressed(result) else severity, result, rule


def graded_in_1_0(run: Object) -> Iterator[Graded]:
    """Yield each finding of a SARIF 1.0.0 run, the C# compiler's default format."""
    rules = as_object(run.get("rules"))
    for result in as_objects(run.get("results")):
        rule = as_object(rules.get(str(result.get("ruleKey") or result.get("ruleId"))))
        level = result.get("level") or rule.get("defaultLevel")
        if level in _NO_PROBLEM or result.get("baselineState") == "absent":
            continue
        stated_severity = _said(result) or _said(rule) or severity_of(level) or UNGRADED
        yield SUPPRESSED if result.get("suppressionStates") else stated_severity, result, rule


def named(finding: Graded) -> dict[str, Json]:
    """Return a finding's severity, rule ID, title and location.

    The result's message is omitted because it can quote a detected secret.
    """
    severity, result, rule = finding
    name = result.get("ruleId") or result.get("ruleKey") or rule.get("id")
    title = as_object(rule.get("shortDescription")).get("text") or rule.get("name")
    fields = {"id": name, "title": title if title != name else None, "where": _where(result)}
    present = {
        key: clip(value, _LONGEST)
        for key, value in fields.items()
        if isinstance(value, str) and value
    }
    return {"severity": severity, **present}


def _where(result: Object) -> str:
    for location in as_objects(result.get("locations")):
        physical = as_object(location.get("physicalLocation") or location.get("resultFile"))
        uri = as_object(physical.get("artifactLocation")).get("uri") or physical.get("uri")
        line = as_object(physical.get("region")).get("startLine")
        if isinstance(uri, str):
            safe_uri = _SECRETS.sub("", uri)
            return f"{safe_uri}:{line}" if isinstance(line, int) else safe_uri
    return ""


def driver_of(run: Object) -> Object:
    """Return the run's primary tool component."""
    return as_object(as_object(run.get("tool")).get("driver"))


def _rules(run: Object) -> Rules:
    driver_rules = as_objects(driver_of(run).get("rules"))
    extensions = as_objects(as_object(run.get("tool")).get("extensions"))
    extension_rules = [as_objects(extension.get("rules")) for extension in extensions]
    by_id: dict[str, Object] = {}
    for rule in (*driver_rules, *(rule for rules in extension_rules for rule in rules)):
        if isinstance(name := rule.get("id"), str):
            by_id[name] = _worse(by_id.get(name), rule)
    return Rules(driver_rules, extension_rules, by_id)


def _worse(existing: Object | None, rule: Object) -> Object:
    """Return the more severe of two rules with the same ID."""
    return rule if existing is None or _rank(rule) < _rank(existing) else existing


def _rank(rule: Object) -> int:
    severity = _said(rule) or severity_of(_default_level(rule))
    return _ORDER.get(severity or UNGRADED, len(_ORDER))


_ORDER: Final = {name: rank for rank, name in enumerate(SEVERITIES)}


def _is_named(rule: Object, name: str) -> bool:
    """Return whether a rule ID refers to this rule. IDs can be hierarchical: CA2101/1 (section 3.27.5)."""
    rule_id = rule.get("id")
    return rule_id is None or rule_id == name or name.startswith(f"{rule_id}/")


def _severity(result: Object, rule: Object) -> str | None:
    """Return a result's severity, or None if its level is `none`."""
    if stated_severity := _said(result) or _said(rule):
        return stated_severity
    if _is_unknown(result) or _is_unknown(rule):
        return UNGRADED
    level = result.get("level") or _default_level(rule)
    if level == "none":
        return None
    if not isinstance(level, str):
        return UNGRADED
    # Treat an unrecognized level as high rather than ignoring it.
    return severity_of(level) or "high"


def _default_level(rule: Object) -> Json:
    return as_object(rule.get("defaultConfiguration")).get("level")


def _said(owner: Object) -> str | None:
    """Return the severity in a result's or rule's properties, tags or description."""
    properties = as_object(owner.get("properties"))
    for name, read in _SAID:
        if name in properties and (severity := read(properties[name])):
            return severity
    tags = properties.get("tags")
    for tag in tags if isinstance(tags, list) else ():
        if tag in _TAGS:
            return severity_of(tag)
    text = as_object(owner.get("shortDescription")).get("text")
    match = _IN_WORDS.match(text) if isinstance(text, str) else None
    return severity_of(match[1]) if match else None


def _is_unknown(owner: Object) -> bool:
    """Return whether the scanner marks the severity as unknown, making `level` only a placeholder."""
    properties = as_object(owner.get("properties"))
    tags = properties.get("tags")
    values = [properties.get(name) for name, _ in _SAID] + (tags if isinstance(tags, list) else [])
    return any(value in _UNKNOWN for value in values if isinstance(value, str))


def _is_suppressed(result: Object) -> bool:
    return any(
        item.get("status", "accepted") == "accepted"
        for item in as_objects(result.get("suppressions"))
    )


def _entry(items: Sequence[_Entry], index: Json) -> _Entry | None:
    """Return the item at an index, or None if the index is invalid. SARIF uses -1 for "none"."""
    if isinstance(index, bool) or not isinstance(index, int):
        return None
    return items[index] if 0 <= index < len(items) else None


def as_object(value: Json) -> Object:
    """Return the value if it is a mapping, otherwise an empty dict."""
    return value if isinstance(value, Mapping) else {}


def as_objects(value: Json) -> list[Object]:
    """Return a list's items as mappings, or an empty list if the value is not a list."""
    return [as_object(item) for item in value] if isinstance(value, list) else []
