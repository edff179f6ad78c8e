"""Findings that a gate has decided, and that need no second decision."""

from collections.abc import Collection, Iterable, Sequence

from releases.context.change import ChangeContext
from releases.context.exposure import KnownVulnerability
from releases.gates.gate import Gate
from releases.gates.limits import tolerates_vulnerability
from releases.reasons.findings import RiskFinding
from releases.rules.gates.gate_finding import GateFinding
from releases.states import GateVerdict


def find_readers(gates: Sequence[GateFinding], report_id: int) -> list[GateFinding]:
    return [
        gate
        for gate in gates
        if any(row.pk == report_id for row in (*gate.sources, *gate.reports.rows))
    ]


def find_tolerating_gates(context: ChangeContext, results: Iterable[GateFinding]) -> list[Gate]:
    """Return the gates among the results that passed or were waived."""
    names = {
        row.gate
        for row in results
        if row.outcome.applicable and row.outcome.outcome in {GateVerdict.PASS, GateVerdict.WAIVED}
    }
    return [gate for gate in context.gates.definitions if gate.name in names]


def find_tolerated_findings(
    context: ChangeContext, gates: Sequence[GateFinding]
) -> set[tuple[int, RiskFinding]]:
    """Return the vulnerabilities that a gate has read in a scan and allowed, each with its version's ID."""
    scanned = [
        row for row in context.exposure.vulnerabilities if row.new_levels and not row.is_from_feed
    ]
    by_report = {
        pk: find_tolerating_gates(context, find_readers(gates, pk))
        for pk in {row.report_id for row in scanned}
    }
    return {
        (row.version.pk, row.identify(level))
        for row in scanned
        for level in row.levels
        if tolerates_vulnerability(by_report[row.report_id], row.reported_id, level)
    }


def find_undecided(
    rows: Iterable[KnownVulnerability],
    tolerated: Collection[tuple[int, RiskFinding]],
    levels: Collection[str],
) -> list[RiskFinding]:
    """Return the findings of these levels that the change introduces, and that nothing has allowed."""
    return [
        finding
        for row in rows
        if not row.has_exception
        for finding in map(row.identify, sorted(row.new_levels.intersection(levels)))
        if (row.version.pk, finding) not in tolerated
    ]
