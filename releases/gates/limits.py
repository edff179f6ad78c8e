"""Which serious findings a gate limits. When it passes, it has explicitly tolerated those in its reports."""

from collections.abc import Collection, Iterable
from typing import Final

from releases.gates.gate import Gate
from releases.gates.references import get_referenced_fields
from report_formats.discovery import get_uploadable_kinds

EXPLOITED: Final = "known_exploited"
_THRESHOLDS: Final = ("critical", "fixable", "highest_cvss", "total")
_LIMITS: Final = {"critical": _THRESHOLDS, "high": ("high", *_THRESHOLDS), EXPLOITED: (EXPLOITED,)}
"""The facts by which a gate limits findings of each level. Allowing no critical ones tolerates high ones."""


def reads_any(gate: Gate, facts: Collection[str]) -> bool:
    """Return whether the gate's expression names one of these facts."""
    fields = get_referenced_fields(gate.expression, "evidence") or frozenset()
    return not fields.isdisjoint(facts)


def tolerates_vulnerability(gates: Iterable[Gate], name: str, level: str) -> bool:
    """Return whether a gate limits findings of this level, or lists this one."""
    words = (name, EXPLOITED if level == EXPLOITED else "severity")
    return any(
        reads_any(gate, _LIMITS[level])
        or (reads_any(gate, {"findings"}) and any(word in gate.expression for word in words))
        for gate in gates
    )


def list_limits(gate: Gate) -> set[str]:
    """Return what the gate could tolerate, to compare it with other gates."""
    serious = (
        fact for kind in get_uploadable_kinds() for fact in kind.adverse_facts if fact.is_serious
    )
    facts = {
        "secrets",
        *(name for fact in serious for name in (fact.name, fact.listed_in, *fact.parts)),
    }
    limits = {level for level, names in _LIMITS.items() if reads_any(gate, names)}
    limits |= {name for name in facts if reads_any(gate, {name})}
    return limits | ({gate.expression} if reads_any(gate, {"findings"}) else set())
