"""What exactly fails a gate, in a form that can be compared with what a waiver accepted.

Violations map a description to a magnitude: how often a named finding occurs, or how far a value is
from its threshold. A waiver covers a later result only if no violation is new or larger.

The descriptions, which default to the gate's message, are stored in ``Waiver.scope``. Rewording one
makes active waivers stop covering it, so it needs a data migration.
"""

import hashlib
import json
import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from common.canonical import Json
from releases.gates.references import VariableReference, find_references
from report_formats.discovery import get_evidence_kind
from report_formats.facts.severity import SEVERITIES
from report_formats.kind import Kind, ScanFinding, as_list, as_mapping
from report_formats.port import Facts

type Violations = Mapping[str, float]

UNLISTED_FINDINGS_MARKER: Final = "findings that are not listed individually"
"""Marks an incomplete list. A waiver then applies only to the exact reports it was granted for."""

_MAX_ROWS: Final = 50
"""Where the parsers truncate lists of failures."""
_THRESHOLD: Final = re.compile(r"[\w.\[\]\"'-]+\s*(?:==|<=?|>=?)\s*(?P<bound>-?\d+(?:\.\d+)?)")
_EXPECTS_NONE: Final = re.compile(r"(?:[=<]=\s*0|<\s*1)(?:\.0)?(?![\d.])")
_DAYS_TO_REVIEW: Final = VariableReference("card", ("days_to_review",))


def find_violations(
    conditions: Sequence[str], variables: Mapping[str, Json], kind: str | None
) -> Violations:
    """Return the violations behind the failed conditions of an expression.

    Args:
        kind: the kind of evidence in ``variables``, if the gate reads any.
    """
    violations = dict(_measure(condition, variables) for condition in conditions)
    references = [reference for condition in conditions for reference in find_references(condition)]
    facts_read = [reference for reference in references if reference.root == "evidence"]
    if kind and facts_read:
        facts = as_mapping(variables["evidence"])
        names = _name_findings(get_evidence_kind(kind), facts, facts_read)
        if not names and any(map(_EXPECTS_NONE.search, conditions)):
            names = [UNLISTED_FINDINGS_MARKER]  # a count alone cannot tell one problem from another
        violations.update(Counter(names))
    if any(reference.root == "card" for reference in references):
        missing = as_list(as_mapping(variables.get("card")).get("missing"))
        violations.update({f"model card field {name}": 1 for name in missing})
    if any(reference.root == "validation" for reference in references):
        # A waiver for an expired validation must not cover a later rejection.
        violations[f"validation {as_mapping(variables.get('validation')).get('id')}"] = 1
    return violations


def merge_violations(results: Iterable[Violations]) -> Violations:
    """Return every violation of several results, each with its largest magnitude."""
    merged: dict[str, float] = {}
    for violations in results:
        for name, magnitude in violations.items():
            merged[name] = max(magnitude, merged.get(name, magnitude))
    return merged


def find_unwaived_violations(current: Violations, accepted: Violations) -> list[str]:
    """Return the violations that are new or larger than the accepted ones."""
    return [name for name, size in current.items() if name not in accepted or size > accepted[name]]


def describe_flaw(flaw: ScanFinding) -> str:
    """Return the description of a scanner's finding as a violation."""
    return f"{flaw.id} in {_without_line(flaw.where)} ({flaw.severity})"


def list_findings(violations: Violations) -> list[str]:
    """Return the descriptions that name a finding, without those that measure a condition."""
    return [
        name
        for name in violations
        if not name.startswith(("margin by which ", "failed condition "))
    ]


def fingerprint(value: object) -> str:
    """Return a short hash that identifies a JSON value."""
    return hashlib.sha256(json.dumps(value, sort_keys=True, default=str).encode()).hexdigest()[:16]


def _measure(condition: str, variables: Mapping[str, Json]) -> tuple[str, float]:
    """Return the distance from a simple threshold; any other condition is bound to its exact values."""
    # The number of days changes daily and does not mean that the card changed.
    references = [ref for ref in find_references(condition) if ref != _DAYS_TO_REVIEW]
    values = [_get_value(reference, variables) for reference in references]
    threshold = _THRESHOLD.fullmatch(condition.strip("() "))
    match values:
        case [int() | float() as value] if threshold:
            return f"margin by which {condition} fails", abs(value - float(threshold["bound"]))
    return f"failed condition {condition} (values {fingerprint(values)})", 1


def _get_value(reference: VariableReference, variables: Mapping[str, Json]) -> Json:
    try:
        return reference.find(variables)
    except KeyError:
        return None


def _name_findings(kind: Kind, facts: Facts, read: Sequence[VariableReference]) -> list[str]:
    try:
        if kind.names_flaws:
            return _name_vulnerabilities(kind.flaws(facts), facts, read)
        rows = kind.rows(facts)
    except KeyError:  # facts stored by an older parser
        return [UNLISTED_FINDINGS_MARKER]
    # A failed test's message varies between runs; for other kinds it identifies the resource.
    names = [row.name if kind.lists_failures else f"{row.name}: {row.message}" for row in rows]
    return [*names, UNLISTED_FINDINGS_MARKER] if len(rows) >= _MAX_ROWS else names


def _name_vulnerabilities(
    flaws: Sequence[ScanFinding], facts: Facts, read: Sequence[VariableReference]
) -> list[str]:
    """Return the scanner's findings; only those of the counted severities if the rule counts by severity."""
    counters = {str(reference.steps[-1]) if reference.steps else "" for reference in read}
    counts_secrets = "secrets" in counters  # scanners report their number only
    # SARIF counts ungraded findings as medium, so only the two highest severities can be isolated.
    if counters <= {*SEVERITIES[:2], "unknown"}:
        flaws = [flaw for flaw in flaws if flaw.severity in counters]
    else:
        counters = {"total"}
    names = list(map(describe_flaw, flaws))
    counted = sum(count for name in counters if isinstance(count := facts.get(name), int))
    return [*names, UNLISTED_FINDINGS_MARKER] if counts_secrets or counted > len(flaws) else names


def _without_line(location: str) -> str:
    return re.sub(r":\d+$", "", location)
