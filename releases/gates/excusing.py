"""Which of a scanner's findings somebody with the right to do so has excused (VEX).

How a statement is applied follows `openvex/go-vex` and Trivy (`pkg/vex`), and is stricter where they differ:
a statement about a whole image has to name its digest, and of authors who disagree the worse answer counts.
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
    """A finding that does not count, and why.

    Whose word that is stands in the report: sentences of gates go into the log, where no names of people are.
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
    """Return the report without what is excused, and what that is.

    Only findings that the report lists can go. The worst are listed, so that a count is never too low.
    """
    excused: list[Excused] = []
    left: list[Json] = []
    for finding in as_list(report.facts.get("findings")):
        found = excuse_for(as_mapping(finding), statements, item)
        if found is None:
            left.append(finding)
        else:
            excused.append(Excused(as_mapping(finding), found))
    facts = {**report.facts, "findings": left, "excused": len(excused)}
    fixable = dict(as_mapping(facts.get("fixable")))
    for each in excused:
        severity = str(each.finding["severity"])
        _take_one(facts, severity)
        _take_one(facts, "total")
        if not facts.get(severity):
            fixable[severity] = 0  # also where the format does not say what has a fix
        elif each.finding.get("fixed_in"):
            _take_one(fixable, severity)
        if each.finding.get("known_exploited"):
            _take_one(facts, "known_exploited")
    return replace(report, facts={**facts, "fixable": fixable}), excused


def statements_in(reports: Iterable[EvidenceSeen], now: datetime) -> list[Facts]:
    """Return what reports that are good now say, each with its author."""
    return [
        as_mapping(each)
        for report in reports
        if report.outcome == EvidenceOutcome.PASS
        and (report.valid_until is None or report.valid_until > now)
        for each in as_list(report.facts["excuses"])
    ]


def in_words(excused: Sequence[Excused]) -> str:
    """Return a sentence that names what was excused; empty for nothing."""
    if not excused:
        return ""
    more = f" and {len(excused) - _NAMED} more" if len(excused) > _NAMED else ""
    return f"Excused: {'; '.join(map(str, excused[:_NAMED]))}{more}."


def _take_one(counts: dict[str, Json], name: str) -> None:
    count = counts.get(name)
    if isinstance(count, int) and count > 0:
        counts[name] = count - 1


def excuse_for(finding: Facts, statements: Sequence[Facts], item: Item) -> Facts | None:
    """Return the statement after which the finding does not count.

    Of one author the latest statement decides; of several authors every one has to excuse it.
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
    """A flaw that does not matter has to have a reason, as OpenVEX has it; one that is fixed needs none."""
    status = statement.get("status")
    return status in EXCUSING and (status == "fixed" or bool(statement.get("justification")))


def _is_about(statement: Facts, finding: Facts, item: Item) -> bool:
    if not set(_names(statement, "vulnerability")) & set(_names(finding, "id")):
        return False
    product, component = (str(statement.get(name, "")) for name in ("product", "component"))
    package = str(finding.get("purl", ""))
    if product and product != item.digest:
        # A supplier's statement about its own package, wherever that is.
        return not component and fits(product, package)
    if component:
        return fits(component, package)
    return bool(product)


def _names(of: Mapping[str, Json], name: str) -> Iterator[str]:
    yield from (str(each).upper() for each in (of.get(name), *as_list(of.get("aliases"))) if each)


def fits(said: str, package: str) -> bool:
    """Return whether a package URL means this package: with no version every one, with no qualifier all."""
    wanted, found = _purl(said), _purl(package)
    if wanted is None or found is None:
        return False
    same = (wanted.type, wanted.namespace, wanted.name) == (found.type, found.namespace, found.name)
    qualifiers = as_mapping(wanted.qualifiers)
    others = as_mapping(found.qualifiers)
    return (
        same
        and wanted.version in {None, found.version}
        and all(others.get(name) == value for name, value in qualifiers.items())
    )


@lru_cache(maxsize=8192)
def _purl(written: str) -> PackageURL | None:
    try:
        return PackageURL.from_string(written)
    except ValueError:
        return None
