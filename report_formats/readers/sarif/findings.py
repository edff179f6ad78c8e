"""Extracts findings and their severities from SARIF 2.1.0 and 1.0.0 logs.

SARIF has no standard field for vulnerability severity, so each scanner uses its own properties.
`_SEVERITY_PROPERTIES` lists them in order of precedence. Sources: Trivy (pkg/report/sarif.go),
dependency-check (sarifReport.vsl) and Snyk (formatters/sarif-output.ts).
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from common.canonical import Json
from report_formats.facts.severity import SEVERITIES, parse_cvss_2_severity, parse_severity
from report_formats.parsing.bounded_read import truncate_line

SarifObject = Mapping[str, Json]
UNGRADED_SEVERITY: Final = "ungraded"
SUPPRESSED: Final = "suppressed"
_MAX_VALUE_LENGTH: Final = 200
_URL_SECRETS: Final = re.compile(r"(?<=://)[^/?#]*@|[?#].*", re.DOTALL)
"""The parts of a URL that can contain a password or token."""
_NON_FINDING_KINDS: Final = frozenset({"pass", "notApplicable", "informational"})

_SEVERITY_PROPERTIES: Final[tuple[tuple[str, Callable[[Json], str | None]], ...]] = (
    ("security-severity", parse_severity),
    ("severity", parse_severity),
    ("issue_severity", parse_severity),
    ("cvssv4_baseScore", parse_severity),
    ("cvssv40_baseScore", parse_severity),
    ("cvssV3_severity", parse_severity),
    ("cvssv3_baseSeverity", parse_severity),
    ("cvssv3_baseScore", parse_severity),
    ("cvssV3", parse_severity),
    ("cvssv2_score", parse_cvss_2_severity),
    ("cvssv2_severity", parse_severity),
)
"""Keys in the property bag of a result or rule."""
_SEVERITY_TAGS: Final = frozenset({"CRITICAL", "HIGH", "MEDIUM", "LOW"})
"""Trivy's SARIF template records the severity only as a tag."""
_UNKNOWN_SEVERITIES: Final = frozenset({"UNKNOWN", "Unknown", "unknown", "UNSPECIFIED"})
_SEVERITY_IN_DESCRIPTION: Final = re.compile(
    r"(critical|high|medium|low) severity - ", re.IGNORECASE
)
"""Matches Snyk's rule descriptions. Its scores are missing or `undefined` in some versions."""


@dataclass(frozen=True, slots=True)
class RuleIndex:
    """The rules of a run. A result refers to its rule by index, by ID or by both."""

    driver_rules: Sequence[SarifObject]
    extension_rules: Sequence[Sequence[SarifObject]]
    by_id: Mapping[str, SarifObject]

    def find_rule(self, result: SarifObject) -> SarifObject:
        """Return a result's rule. The index is preferred because IDs are not always unique."""
        reference = as_object(result.get("rule"))
        name = result.get("ruleId") or reference.get("id")
        index = result.get("ruleIndex", reference.get("index"))
        rule = self._get_by_index(index, as_object(reference.get("toolComponent")).get("index"))
        if rule is not None and (not isinstance(name, str) or _matches_rule_id(rule, name)):
            return rule
        if not isinstance(name, str):
            return {}
        return self.by_id.get(name) or self.by_id.get(name.rpartition("/")[0]) or {}

    def _get_by_index(self, index: Json, extension: Json) -> SarifObject | None:
        rules = _get_item(self.extension_rules, extension) or self.driver_rules
        return _get_item(rules, index)


FindingWithSeverity = tuple[str, SarifObject, SarifObject]
"""A finding's severity, result and rule."""


def iter_sarif_findings(run: SarifObject) -> Iterator[FindingWithSeverity]:
    """Yield each finding of a run with its severity, which can be `ungraded` or `suppressed`."""
    rules = _index_rules(run)
    for result in as_objects(run.get("results")):
        if str(result.get("kind")) in _NON_FINDING_KINDS or result.get("baselineState") == "absent":
            continue
        rule = rules.find_rule(result)
        severity = _get_severity(result, rule)
        if severity:
            yield SUPPRESSED if _is_suppressed(result) else severity, result, rule


def iter_sarif_1_0_findings(run: SarifObject) -> Iterator[FindingWithSeverity]:
    """Yield each finding of a SARIF 1.0.0 run, the C# compiler's default format."""
    rules = as_object(run.get("rules"))
    for result in as_objects(run.get("results")):
        rule = as_object(rules.get(str(result.get("ruleKey") or result.get("ruleId"))))
        level = result.get("level") or rule.get("defaultLevel")
        if level in _NON_FINDING_KINDS or result.get("baselineState") == "absent":
            continue
        stated_severity = (
            _find_stated_severity(result)
            or _find_stated_severity(rule)
            or parse_severity(level)
            or UNGRADED_SEVERITY
        )
        yield SUPPRESSED if result.get("suppressionStates") else stated_severity, result, rule


def build_finding_facts(finding: FindingWithSeverity) -> dict[str, Json]:
    """Return a finding's severity, rule ID, title and location.

    The result's message is omitted because it can quote a detected secret.
    """
    severity, result, rule = finding
    name = result.get("ruleId") or result.get("ruleKey") or rule.get("id")
    title = as_object(rule.get("shortDescription")).get("text") or rule.get("name")
    fields = {
        "id": name,
        "title": title if title != name else None,
        "where": _format_location(result),
    }
    present = {
        key: truncate_line(value, _MAX_VALUE_LENGTH)
        for key, value in fields.items()
        if isinstance(value, str) and value
    }
    return {"severity": severity, **present}


def _format_location(result: SarifObject) -> str:
    for location in as_objects(result.get("locations")):
        physical = as_object(location.get("physicalLocation") or location.get("resultFile"))
        uri = as_object(physical.get("artifactLocation")).get("uri") or physical.get("uri")
        line = as_object(physical.get("region")).get("startLine")
        if isinstance(uri, str):
            safe_uri = _URL_SECRETS.sub("", uri)
            return f"{safe_uri}:{line}" if isinstance(line, int) else safe_uri
    return ""


def get_tool_driver(run: SarifObject) -> SarifObject:
    """Return the run's primary tool component."""
    return as_object(as_object(run.get("tool")).get("driver"))


def _index_rules(run: SarifObject) -> RuleIndex:
    driver_rules = as_objects(get_tool_driver(run).get("rules"))
    extensions = as_objects(as_object(run.get("tool")).get("extensions"))
    extension_rules = [as_objects(extension.get("rules")) for extension in extensions]
    by_id: dict[str, SarifObject] = {}
    for rule in (*driver_rules, *(rule for rules in extension_rules for rule in rules)):
        if isinstance(name := rule.get("id"), str):
            by_id[name] = _pick_more_severe(by_id.get(name), rule)
    return RuleIndex(driver_rules, extension_rules, by_id)


def _pick_more_severe(existing: SarifObject | None, rule: SarifObject) -> SarifObject:
    """Return the more severe of two rules with the same ID."""
    return (
        rule
        if existing is None or _get_severity_rank(rule) < _get_severity_rank(existing)
        else existing
    )


def _get_severity_rank(rule: SarifObject) -> int:
    severity = _find_stated_severity(rule) or parse_severity(_get_default_level(rule))
    return _SEVERITY_RANKS.get(severity or UNGRADED_SEVERITY, len(_SEVERITY_RANKS))


_SEVERITY_RANKS: Final = {name: rank for rank, name in enumerate(SEVERITIES)}


def _matches_rule_id(rule: SarifObject, name: str) -> bool:
    """Return whether a rule ID refers to this rule. IDs can be hierarchical: CA2101/1 (section 3.27.5)."""
    rule_id = rule.get("id")
    return rule_id is None or rule_id == name or name.startswith(f"{rule_id}/")


def _get_severity(result: SarifObject, rule: SarifObject) -> str | None:
    """Return a result's severity, or None if its level is `none`."""
    if stated_severity := _find_stated_severity(result) or _find_stated_severity(rule):
        return stated_severity
    if _is_unknown(result) or _is_unknown(rule):
        return UNGRADED_SEVERITY
    level = result.get("level") or _get_default_level(rule)
    if level == "none":
        return None
    if not isinstance(level, str):
        return UNGRADED_SEVERITY
    # Treat an unrecognized level as high rather than ignoring it.
    return parse_severity(level) or "high"


def _get_default_level(rule: SarifObject) -> Json:
    return as_object(rule.get("defaultConfiguration")).get("level")


def _find_stated_severity(owner: SarifObject) -> str | None:
    """Return the severity in a result's or rule's properties, tags or description."""
    properties = as_object(owner.get("properties"))
    for name, read in _SEVERITY_PROPERTIES:
        if name in properties and (severity := read(properties[name])):
            return severity
    tags = properties.get("tags")
    for tag in tags if isinstance(tags, list) else ():
        if tag in _SEVERITY_TAGS:
            return parse_severity(tag)
    text = as_object(owner.get("shortDescription")).get("text")
    match = _SEVERITY_IN_DESCRIPTION.match(text) if isinstance(text, str) else None
    return parse_severity(match[1]) if match else None


def _is_unknown(owner: SarifObject) -> bool:
    """Return whether the scanner marks the severity as unknown, making `level` only a placeholder."""
    properties = as_object(owner.get("properties"))
    tags = properties.get("tags")
    values = [properties.get(name) for name, _ in _SEVERITY_PROPERTIES] + (
        tags if isinstance(tags, list) else []
    )
    return any(value in _UNKNOWN_SEVERITIES for value in values if isinstance(value, str))


def _is_suppressed(result: SarifObject) -> bool:
    return any(
        item.get("status", "accepted") == "accepted"
        for item in as_objects(result.get("suppressions"))
    )


def _get_item[Entry](items: Sequence[Entry], index: Json) -> Entry | None:
    """Return the item at an index, or None if the index is invalid. SARIF uses -1 for "none"."""
    if isinstance(index, bool) or not isinstance(index, int):
        return None
    return items[index] if 0 <= index < len(items) else None


def as_object(value: Json) -> SarifObject:
    """Return the value if it is a mapping, otherwise an empty dict."""
    return value if isinstance(value, Mapping) else {}


def as_objects(value: Json) -> list[SarifObject]:
    """Return a list's items as mappings, or an empty list if the value is not a list."""
    return [as_object(item) for item in value] if isinstance(value, list) else []
