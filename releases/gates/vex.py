"""Suppress vulnerability findings with VEX statements.

Matching follows `openvex/go-vex` and Trivy (`pkg/vex`), and the stricter of the two where they
differ: a statement about a whole image must name its digest, and if authors disagree, the finding
counts.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from functools import lru_cache, partial
from typing import Final

from packageurl import PackageURL

from common.canonical import Json
from releases.gates.gate import GateItem, GateReport
from report_formats.kind import as_list, as_mapping
from report_formats.outcomes import EvidenceOutcome
from report_formats.port import Facts
from report_formats.readers.vex.base import SUPPRESSING_STATUSES, get_statement_time

_MAX_LISTED: Final = 5

PurlTest = Callable[[str], bool]
"""Whether a package URL names the package of a finding that has no URL of its own."""


@dataclass(frozen=True, slots=True)
class SuppressedFinding:
    """A suppressed finding and the VEX statement that suppresses it.

    The text omits the statement's author, because gate messages enter the audit log, which has no
    personal names.
    """

    finding: Facts
    statement: Facts

    def __str__(self) -> str:
        reason = str(self.statement.get("justification") or self.statement["status"])
        package = self.finding.get("package", "a package")
        return f"{self.finding.get('id')} in {package} ({reason.replace('_', ' ')})"


def suppress_findings(
    report: GateReport, statements: Sequence[Facts], item: GateItem
) -> tuple[GateReport, list[SuppressedFinding]]:
    """Return the report without its suppressed findings, and those findings.

    Only listed findings can be suppressed. Reports list the most severe ones, so counts are never
    too low.
    """
    suppressed = [
        SuppressedFinding(finding, statement)
        for finding in map(as_mapping, as_list(report.facts.get("findings")))
        if (statement := find_suppressing_statement(finding, statements, item)) is not None
    ]
    report = remove_findings(report, [suppression.finding for suppression in suppressed])
    return replace(report, facts={**report.facts, "excused": len(suppressed)}), suppressed


def remove_findings(report: GateReport, removed: Sequence[Facts]) -> GateReport:
    """Return the scan without these of its findings, and with its counts reduced."""
    ids = set(map(id, removed))
    remaining = [row for row in as_list(report.facts.get("findings")) if id(row) not in ids]
    facts = {**report.facts, "findings": remaining}
    fixable = dict(as_mapping(facts.get("fixable")))
    for finding in removed:
        severity = str(finding["severity"])
        _decrement(facts, severity)
        _decrement(facts, "total")
        if not facts.get(severity):
            fixable[severity] = 0  # also for formats that do not report fixes
        elif finding.get("fixed_in"):
            _decrement(fixable, severity)
        if finding.get("known_exploited"):
            _decrement(facts, "known_exploited")
    return replace(report, facts={**facts, "fixable": fixable})


def get_vex_statements(reports: Iterable[GateReport], now: datetime) -> list[Facts]:
    """Return the statements of all valid, unexpired VEX reports."""
    return [
        as_mapping(statement)
        for report in reports
        if report.outcome == EvidenceOutcome.PASS
        and (report.valid_until is None or report.valid_until > now)
        for statement in as_list(report.facts["excuses"])
    ]


def describe_suppressed(suppressed: Sequence[SuppressedFinding]) -> str:
    """Return a message that lists the suppressed findings; empty if there are none."""
    if not suppressed:
        return ""
    more = f" and {len(suppressed) - _MAX_LISTED} more" if len(suppressed) > _MAX_LISTED else ""
    return f"Suppressed by VEX: {'; '.join(map(str, suppressed[:_MAX_LISTED]))}{more}."


def _decrement(counts: dict[str, Json], name: str) -> None:
    count = counts.get(name)
    if isinstance(count, int) and count > 0:
        counts[name] = count - 1


def find_suppressing_statement(
    finding: Facts, statements: Sequence[Facts], item: GateItem, is_package: PurlTest | None = None
) -> Facts | None:
    """Return the statement that suppresses the finding, if any.

    Each author's latest statement counts, and all authors must agree.
    """
    by_author = defaultdict(list)
    for statement in find_applicable_statements(finding, statements, item, is_package):
        by_author[str(statement.get("author", ""))].append(statement)
    # Anonymous statements may be of different authors, so none supersedes another.
    current = by_author.pop("", [])
    current += [statement for own in by_author.values() for statement in _not_superseded(own)]
    return current[0] if current and all(map(_suppresses, current)) else None


def find_applicable_statements(
    finding: Facts, statements: Sequence[Facts], item: GateItem, is_package: PurlTest | None = None
) -> list[Facts]:
    """Return the statements about this finding, whatever their status."""
    is_package = is_package or partial(purl_matches, package=str(finding.get("purl", "")))
    return [row for row in statements if _applies_to(row, finding, item, is_package)]


def _not_superseded(statements: Sequence[Facts]) -> list[Facts]:
    """Return one author's latest statements, and those that cannot be ordered because they have no time."""
    latest = max(filter(None, map(get_statement_time, statements)), default=None)
    return [
        statement for statement in statements if get_statement_time(statement) in {latest, None}
    ]


def _suppresses(statement: Facts) -> bool:
    """As in OpenVEX, "not affected" needs a justification and "fixed" does not."""
    status = statement.get("status")
    return status in SUPPRESSING_STATUSES and (
        status == "fixed" or bool(statement.get("justification"))
    )


def _applies_to(statement: Facts, finding: Facts, item: GateItem, is_package: PurlTest) -> bool:
    if not set(_get_identifiers(statement, "vulnerability")) & set(_get_identifiers(finding, "id")):
        return False
    product, component = (str(statement.get(name, "")) for name in ("product", "component"))
    if product and product != item.digest:
        # A supplier's statement about its own package applies in any image.
        return not component and is_package(product)
    if component:
        return is_package(component)
    return bool(product)


def _get_identifiers(entry: Mapping[str, Json], name: str) -> Iterator[str]:
    yield from (
        str(identifier).upper()
        for identifier in (entry.get(name), *as_list(entry.get("aliases")))
        if identifier
    )


def purl_matches(pattern: str, package: str) -> bool:
    """Return whether a package URL matches the package. An omitted version or qualifier matches any."""
    expected, actual = _parse_purl(pattern), _parse_purl(package)
    if expected is None or actual is None:
        return False
    same = (expected.type, expected.namespace, expected.name) == (
        actual.type,
        actual.namespace,
        actual.name,
    )
    qualifiers = as_mapping(expected.qualifiers)
    others = as_mapping(actual.qualifiers)
    return (
        same
        and expected.version in {None, actual.version}
        and all(others.get(name) == value for name, value in qualifiers.items())
    )


@lru_cache(maxsize=8192)
def _parse_purl(text: str) -> PackageURL | None:
    try:
        return PackageURL.from_string(text)
    except ValueError:
        return None
