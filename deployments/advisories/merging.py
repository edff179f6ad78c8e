"""Merge the advisories about a package into one match per vulnerability. No queries."""

import re
from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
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
    cves_by_advisory = {candidate.name.upper(): candidate.cves for candidate in candidates}
    groups = []
    for name, members in _group_by_name(candidates).items():
        members.sort(key=lambda row: (len(cves_by_advisory[row.name.upper()]) > 1, row.name))
        identifiers = _list_identifiers(name, members, cves_by_advisory)
        deciding = _select_deciding(members, has_ubuntu_record=name in ubuntu_cves)
        groups.append(Group(name, identifiers, deciding, _list_ratings(members)))
    return groups


def _group_by_name(candidates: Sequence[Candidate]) -> dict[str, list[Candidate]]:
    members: dict[str, list[Candidate]] = defaultdict(list)
    names_by_alias: dict[str, set[str]] = defaultdict(set)
    # Advisories with a CVE come first, so that those with only an alias can join them.
    for candidate in sorted(candidates, key=lambda c: (not c.cves, -len(c.identifiers), c.name)):
        names = _choose_names(candidate, names_by_alias)
        for name in names:
            members[name].append(candidate)
        for alias in set(candidate.identifiers) - candidate.cves:
            names_by_alias[alias] |= names
    return members


def _choose_names(candidate: Candidate, names_by_alias: Mapping[str, set[str]]) -> set[str]:
    """Return the vulnerabilities that an advisory is about."""
    if candidate.cves:
        return candidate.cves
    names = {name for alias in candidate.identifiers for name in names_by_alias.get(alias, ())}
    return names or {min(candidate.identifiers, key=_rank_alias)}


def _rank_alias(alias: str) -> tuple[bool, bool, str]:
    return not alias.startswith("MAL-"), not alias.startswith("GHSA-"), alias


def _list_identifiers(
    name: str, members: Sequence[Candidate], cves_by_advisory: Mapping[str, set[str]]
) -> list[str]:
    """Return the name and its aliases, without the advisories that are about other CVEs."""
    identifiers = {name}
    for candidate in members:
        for alias in candidate.identifiers:
            cves = cves_by_advisory.get(alias)
            if not alias.startswith("CVE-") and (not cves or name in cves):
                identifiers.add(alias)
    return sorted(identifiers)


def _select_deciding(members: list[Candidate], *, has_ubuntu_record: bool) -> list[Candidate]:
    if has_ubuntu_record:
        members = [candidate for candidate in members if not candidate.is_ubuntu_notice]
    return [candidate for candidate in members if not candidate.is_missing] or members


def _list_ratings(members: Sequence[Candidate]) -> list[tuple[int, str]]:
    return [entry["rating"] for row in members for entry in row.entries if "rating" in entry]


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
