"""The risks in the advisory feeds' matches: malware, and exploited or fixable critical vulnerabilities."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from common.text_lists import join_first
from releases.context.change import ChangeContext
from releases.context.exposure import KnownVulnerability
from releases.gates.limits import EXPLOITED
from releases.reasons import Reason, Risk
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.risks.tolerance import find_tolerated_findings, find_undecided

_MAX_NAMED: Final = 5
_RISKS: Final = {
    "malware": (Risk.MALWARE, "Malware: {findings}."),
    EXPLOITED: (
        Risk.KNOWN_EXPLOITED,
        "Known exploited vulnerabilit{count:plural y,ies}: {findings}.",
    ),
    "critical": (
        Risk.VULNERABILITY,
        "Critical vulnerabilit{count:plural y,ies} with a fix: {findings}.",
    ),
}
"""By level, worst first."""


def find_advisories(context: ChangeContext, gates: Sequence[GateFinding]) -> Iterator[Reason]:
    groups = _group_matches(context.exposure.vulnerabilities)
    tolerated = find_tolerated_findings(context, gates) if groups else set()
    for level, (code, template) in _RISKS.items():
        rows = sorted(
            groups.get(level, ()), key=lambda row: (not row.new_levels, row.name, row.package)
        )
        if not rows:
            continue
        names = list(dict.fromkeys(map(_describe, rows)))
        risk = code(
            template,
            count=len(names),
            findings=join_first(names, _MAX_NAMED),
            is_deployed=not any(row.new_levels for row in rows),
        )
        yield risk.serious(find_undecided(rows, tolerated, {*_RISKS, "high"}))


def _group_matches(rows: Sequence[KnownVulnerability]) -> dict[str, list[KnownVulnerability]]:
    """Group them by their worst level. A critical one that a scan names is that scan's risk."""
    scanned = {
        (row.version, row.name, row.package_key)
        for row in rows
        if not row.is_from_feed and "critical" in row.levels
    }
    groups = defaultdict(list)
    for row in rows:
        if row.is_from_feed and not row.has_exception:
            level = next(level for level in _RISKS if level in row.levels)
            if level != "critical" or (row.version, row.name, row.package_key) not in scanned:
                groups[level].append(row)
    return groups


def _describe(row: KnownVulnerability) -> str:
    notes = [row.version.artifact.name]
    if row.fixed_in:
        notes.append(f"fixed in {row.fixed_in}")
    if not row.new_levels:
        notes.append("already deployed")
    return f"{row.name} in {row.package} {row.package_version} ({', '.join(notes)})"


def find_replaced_sboms(context: ChangeContext) -> Iterator[Reason]:
    for report in context.exposure.replaced_sboms:
        risk = Risk.REPLACED_SBOM(report=report.pk)
        yield risk.with_link(report.get_absolute_url(), "View report").serious(
            since=(report.replaced_by or report).added_at
        )


def find_suppressed_advisories(context: ChangeContext) -> Iterator[Reason]:
    rows = context.exposure.vulnerabilities
    if names := sorted({_describe(row) for row in rows if row.is_from_feed and row.has_exception}):
        yield Risk.SUPPRESSED_VULNERABILITY(
            "Suppressed, waived or accepted advisories: {findings}.",
            findings=join_first(names, _MAX_NAMED),
        )


def find_feed_gaps(context: ChangeContext) -> Iterator[Reason]:
    gaps = context.exposure.feed_gaps
    for name in gaps.missing:
        yield Risk.MISSING_FEED(
            "Its {name} packages were not checked for advisories, because that feed is not downloaded yet.",
            name=name,
        )
    if gaps.lacks_kev:
        yield Risk.MISSING_FEED(
            "Known exploited vulnerabilities may be missing, because the KEV feed is not current."
        )
    for name in gaps.ended_releases:
        yield Risk.END_OF_LIFE(
            "{name} is past its end of life, so its advisories are incomplete.", name=name
        )
