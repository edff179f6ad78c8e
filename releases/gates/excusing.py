"""Suppress vulnerability findings with VEX statements.

Matching follows `openvex/go-vex` and Trivy (`pkg/vex`), and the stricter of the two where they
differ: a statement about a whole image must name its digest, and if authors disagree, the finding
counts.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from functools import lru_cache
from typing import Final

from packageurl import PackageURL

from common.canonical import Json
from releases.gates.gate import EvidenceSeen, Item
from releases.outcomes import EvidenceOutcome
from releases.parsers.excuses.port import EXCUSING, stated_at
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts

_NAMED: Final = 5


@dataclass(frozen=True, slots=True)
class Excused:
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


def without_excused(
    report: EvidenceSeen, statements: Sequence[Facts], item: Item
) -> tuple[EvidenceSeen, list[Excused]]:
    """Return the report without its suppressed findings, and those findings.

    Only listed findings can be suppressed. Reports list the most severe ones, so counts are never
    too low.
    """
    suppressed: list[Excused] = []
    remaining: list[Json] = []
    for finding in as_list(report.facts.get("findings")):
        statement = excuse_for(as_mapping(finding), statements, item)
        if statement is None:
            remaining.append(finding)
        else:
            suppressed.append(Excused(as_mapping(finding), statement))
    facts = {**report.facts, "findings": remaining, "excused": len(suppressed)}
    fixable = dict(as_mapping(facts.get("fixable")))
    for suppression in suppressed:
        severity = str(suppression.finding["severity"])
        _take_one(facts, severity)
        _take_one(facts, "total")
        if not facts.get(severity):
            fixable[severity] = 0  # also for formats that do not report fixes
        elif suppression.finding.get("fixed_in"):
            _take_one(fixable, severity)
        if suppression.finding.get("known_exploited"):
            _take_one(facts, "known_exploited")
    return replace(report, facts={**facts, "fixable": fixable}), suppressed


def statements_in(reports: Iterable[EvidenceSeen], now: datetime) -> list[Facts]:
    """Return the statements of all valid, unexpired VEX reports."""
    return [
        as_mapping(statement)
        for report in reports
        if report.outcome == EvidenceOutcome.PASS
        and (report.valid_until is None or report.valid_until > now)
        for statement in as_list(report.facts["excuses"])
    ]


def in_words(suppressed: Sequence[Excused]) -> str:
    """Return a message that lists the suppressed findings; empty if there are none."""
    if not suppressed:
        return ""
    more = f" and {len(suppressed) - _NAMED} more" if len(suppressed) > _NAMED else ""
    return f"Suppressed by VEX: {'; '.join(map(str, suppressed[:_NAMED]))}{more}."


def _take_one(counts: dict[str, Json], name: str) -> None:
    count = counts.get(name)
    if isinstance(count, int) and count > 0:
        counts[name] = count - 1


def excuse_for(finding: Facts, statements: Sequence[Facts], item: Item) -> Facts | None:
    """Return the statement that suppresses the finding, if any.

    Each author's latest statement counts, and all authors must agree.
    """
    by_author = defaultdict(list)
    for statement in statements:
        if _is_about(statement, finding, item):
            by_author[str(statement.get("author", ""))].append(statement)
    # Anonymous statements may be of different authors, so none supersedes another.
    current = by_author.pop("", [])
    current += [statement for own in by_author.values() for statement in _not_superseded(own)]
    return current[0] if current and all(map(_excuses, current)) else None


def _not_superseded(statements: Sequence[Facts]) -> list[Facts]:
    """Return one author's latest statements, and those that cannot be ordered because they have no time."""
    latest = max(filter(None, map(stated_at, statements)), default=None)
    return [statement for statement in statements if stated_at(statement) in {latest, None}]


def _excuses(statement: Facts) -> bool:
    """As in OpenVEX, "not affected" needs a justification and "fixed" does not."""
    status = statement.get("status")
    return status in EXCUSING and (status == "fixed" or bool(statement.get("justification")))


def _is_about(statement: Facts, finding: Facts, item: Item) -> bool:
    if not set(_names(statement, "vulnerability")) & set(_names(finding, "id")):
        return False
    product, component = (str(statement.get(name, "")) for name in ("product", "component"))
    package = str(finding.get("purl", ""))
    if product and product != item.digest:
        # A supplier's statement about its own package applies in any image.
        return not component and fits(product, package)
    if component:
        return fits(component, package)
    return bool(product)


def _names(entry: Mapping[str, Json], name: str) -> Iterator[str]:
    yield from (
        str(identifier).upper()
        for identifier in (entry.get(name), *as_list(entry.get("aliases")))
        if identifier
    )


def fits(pattern: str, package: str) -> bool:
    """Return whether a package URL matches the package. An omitted version or qualifier matches any."""
    expected, actual = _purl(pattern), _purl(package)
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
def _purl(text: str) -> PackageURL | None:
    try:
        return PackageURL.from_string(text)
    except ValueError:
        return None
