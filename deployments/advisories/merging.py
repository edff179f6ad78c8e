"""Merge the advisories about a package into one match per vulnerability. No queries."""

import re
from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Sequence
from typing import Any, Final, NamedTuple

from deployments.advisories.ecosystems import strip_build
from deployments.advisories.ranges import Entry, Hit, find_hits, pick_highest
from deployments.advisories.records import CVE
from deployments.advisories.states import MatchReason, MatchStatus
from releases.evidence.package_identity import DISTRIBUTION_TYPES, PackageVersion

UNKNOWN_SEVERITY: Final = "unknown"
# Debian and Ubuntu build the headers from the source packages linux and linux-<flavor>.
_KERNEL_HEADERS: Final = re.compile(r"kernel-headers|linux(?:-(?!pam|firmware|base|atm).+)?")


class Candidate(NamedTuple):
    """An advisory with its entries for one package."""

    name: str
    identifiers: list[str]
    summary: str
    entries: list[Entry]
    is_missing: bool = False

    @property
    def cves(self) -> set[str]:
        return set(filter(CVE.fullmatch, self.identifiers))

    @property
    def is_ubuntu_notice(self) -> bool:
        """A notice names all of its CVEs for all of its releases and packages, affected or not."""
        return self.name.startswith(("USN-", "LSN-"))


class Group(NamedTuple):
    """The advisories about one vulnerability, the most specific first.

    Attributes:
        candidates: those that decide whether a version is affected.
        ratings: those of all advisories.
    """

    name: str
    identifiers: list[str]
    candidates: list[Candidate]
    ratings: list[tuple[int, str]]


class _Result(NamedTuple):
    candidate: Candidate
    entry: Entry
    hit: Hit


def group_candidates(
    candidates: Sequence[Candidate], ubuntu_cves: Container[str] = ()
) -> list[Group]:
    """Group by CVE, or else by alias. An advisory with several CVEs is in the group of each.

    Args:
        ubuntu_cves: those for which Ubuntu has a record, which overrides its notices.
    """
    members: dict[str, list[Candidate]] = defaultdict(list)
    names_by_id: dict[str, set[str]] = defaultdict(set)
    own_cves = {candidate.name.upper(): candidate.cves for candidate in candidates}
    aliases = {
        candidate.name: [alias for alias in candidate.identifiers if not alias.startswith("CVE-")]
        for candidate in candidates
    }
    for candidate in sorted(candidates, key=lambda c: (not c.cves, -len(c.identifiers), c.name)):
        names = (
            candidate.cves
            or {name for alias in candidate.identifiers for name in names_by_id[alias]}
            or {
                min(
                    candidate.identifiers,
                    key=lambda alias: (alias[:4] != "MAL-", alias[:5] != "GHSA-", alias),
                )
            }
        )
        for name in names:
            members[name].append(candidate)
        for alias in set(candidate.identifiers) - candidate.cves:
            names_by_id[alias] |= names
    groups = []
    for name, group in members.items():
        own_aliases = {
            alias
            for candidate in group
            for alias in aliases[candidate.name]
            if name in (own_cves.get(alias) or {name})
        }
        group.sort(key=lambda c: (len(own_cves[c.name.upper()]) > 1, c.name))
        deciding = [c for c in group if not (c.is_ubuntu_notice and name in ubuntu_cves)]
        current = [candidate for candidate in deciding if not candidate.is_missing]
        ratings = [entry["rating"] for c in group for entry in c.entries if "rating" in entry]
        groups.append(Group(name, sorted({name, *own_aliases}), current or deciding, ratings))
    return groups


def iter_matches(package: PackageVersion, groups: Iterable[Group]) -> Iterator[dict[str, Any]]:
    """Yield the fields of each ``Match`` that follow from the package's own advisories."""
    version = strip_build(package.ecosystem, package.version)
    for group in groups:
        results = [
            _Result(candidate, entry, _add_doubt(candidate, entry, hit))
            for candidate in group.candidates
            for entry in candidate.entries
            for hit in find_hits(entry, package.ecosystem, version)
        ]
        if results:
            yield _merge(package, group, [r for r in results if not r.hit.doubt] or results)


def _add_doubt(candidate: Candidate, entry: Entry, hit: Hit) -> Hit:
    if hit.doubt:
        return hit
    if "is_other_platform" in entry:
        return hit._replace(doubt=MatchReason.OTHER_PLATFORM)
    return hit._replace(doubt=MatchReason.MISSING_RECORD) if candidate.is_missing else hit


def _merge(package: PackageVersion, group: Group, results: Sequence[_Result]) -> dict[str, Any]:
    fixed_in = pick_highest(package.ecosystem, (result.hit.fixed_in for result in results))
    source = next(result for result in results if result.hit.fixed_in == fixed_in)
    entries = [result.entry for result in results]
    is_malware = any(name.startswith("MAL-") for name in group.identifiers) or any(
        "is_malware" in entry for entry in entries
    )
    is_quiet = any("is_quiet" in entry for entry in entries) or (
        package.ecosystem in DISTRIBUTION_TYPES and _KERNEL_HEADERS.fullmatch(package.name)
    )
    # The first rating from the most preferred kind of source.
    ratings = [*(entry["rating"] for entry in entries if "rating" in entry), *group.ratings]
    _, severity = min(ratings, key=lambda rating: rating[0], default=(0, UNKNOWN_SEVERITY))
    return {
        "name": group.name,
        "identifiers": group.identifiers,
        "status": MatchStatus.UNKNOWN if source.hit.doubt else MatchStatus.AFFECTED,
        "reason": source.hit.doubt,
        "severity": "critical" if is_malware else severity,
        "fixed_in": fixed_in,
        "needs_subscription": bool(fixed_in) and "needs_subscription" in source.entry,
        "advisory": source.candidate.name,
        "summary": source.candidate.summary,
        "is_malware": is_malware,
        "may_alert": is_malware or not is_quiet,
    }
