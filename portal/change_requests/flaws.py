"""What scanners found in a release, by name: first what is not in what runs there now.

Only like is compared with like: a version that nobody scanned, or whose scan did not finish, has no flaws
that one could count, and of a long report only the worst are listed.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final
from urllib.parse import quote

from catalog.zones import in_words
from portal.change_requests.story import Story
from releases.duties.manual_evidence import IGNORED_VEX
from releases.findings import gate_item
from releases.gates.excusing import excuse_for
from releases.gates.gate import Gate
from releases.models import ReleaseItem
from releases.outcomes import EvidenceOutcome
from releases.parsers.kind import Flaw, Kind, as_list, as_mapping
from releases.parsers.known import kinds_naming_flaws
from releases.parsers.port import Facts, Parsed
from releases.parsers.severity import SEVERITIES

_ORDER: Final = {name: rank for rank, name in enumerate(SEVERITIES)}
_LAST: Final = len(_ORDER)
_PUBLIC: Final = re.compile(r"(?:CVE|GHSA|GO|PYSEC|RUSTSEC|OSV)-[0-9A-Za-z-]+")
_TONES: Final = {"critical": "bad", "high": "bad", "medium": "warn", "low": "neutral"}
_FINISHED: Final = frozenset({EvidenceOutcome.PASS, EvidenceOutcome.FAIL})


@dataclass(frozen=True)
class FlawRow:
    """One line of the list."""

    flaw: Flaw
    artifact: str
    excuse: str = ""
    """By whom and why it does not count, or is let through all the same."""

    @property
    def tone(self) -> str:
        """How loud its severity is; what nobody graded may be anything."""
        return _TONES.get(self.flaw.severity, "unknown")

    @property
    def url(self) -> str:
        """Where it is described, for those that the public knows."""
        known = _PUBLIC.fullmatch(self.flaw.id)
        return f"https://osv.dev/vulnerability/{quote(self.flaw.id)}" if known else ""


@dataclass
class Flaws:
    """What was found, beside what was found in the versions that run there now.

    Attributes:
        new: in the release and not in what runs, the worst first and what is excused last; everything
            where nothing can be compared.
        stay: how many are in both.
        gone: how many are only in what runs.
        has_before: whether something was compared.
        unscanned: artifacts of which no scan tells what one of the running version told, and what that is.
        alone: artifacts whose running version was not scanned alike.
        is_cut: whether a report was too long to compare all of it.
    """

    new: list[FlawRow] = field(default_factory=list)
    stay: int = 0
    gone: int = 0
    has_before: bool = False
    unscanned: list[str] = field(default_factory=list)
    alone: list[str] = field(default_factory=list)
    is_cut: bool = False

    @property
    def is_worth_showing(self) -> bool:
        """Whether anybody scanned anything."""
        return bool(self.new or self.has_before or self.unscanned)

    @property
    def counting(self) -> list[FlawRow]:
        """Those of the new ones that nobody has excused."""
        return [row for row in self.new if not row.excuse]

    @property
    def excused(self) -> Mapping[str, list[FlawRow]]:
        """The others, by their excuse."""
        found = defaultdict(list)
        for row in self.new:
            found[row.excuse].append(row)
        return {excuse: rows for excuse, rows in found.items() if excuse}


def flaws_of(story: Story) -> Flaws:
    """Return them for all artifacts of the release; no query beyond the story's own."""
    found = Flaws()
    for item in story.items:
        version = item.artifact_version
        name = version.artifact.name
        running = story.now.by_artifact.get(name)
        for kind in kinds_naming_flaws():
            ours = _finished(story, version.pk, kind)
            theirs = _finished(story, running.version_id, kind) if running else None
            if ours is None:
                _note(found.unscanned, f"{name} ({kind.title})", theirs is not None)
            elif theirs is None:
                _note(found.alone, name, running is not None)
                found.new += _rows(story, item, kind, ours, kind.flaws(ours.facts))
            else:
                new = _compare(found, kind, ours, theirs)
                found.new += _rows(story, item, kind, ours, new)
    found.new.sort(key=lambda row: (bool(row.excuse), _rank(row.flaw)))
    return found


def _rows(
    story: Story, item: ReleaseItem, kind: Kind, report: Parsed, flaws: Sequence[Flaw]
) -> list[FlawRow]:
    """Return them with their excuses, as the gates of the policy take them."""
    name, excuses = item.artifact_version.artifact.name, _excuses(story, item, kind, report)
    waived = _waived(story, item, kind)
    return [FlawRow(each, name, excuses.get(each, waived)) for each in flaws]


def _excuses(story: Story, item: ReleaseItem, kind: Kind, report: Parsed) -> Mapping[Flaw, str]:
    """Return by whom and why a flaw is excused (VEX), where a gate takes that."""
    taken = {gate.excused_by for gate in _gates(story, kind) if gate.excused_by}
    said = [
        as_mapping(each)
        for excusing in taken
        if (excuses_sent := story.reports.get((item.artifact_version_id, excusing)))
        for each in as_list(excuses_sent.facts["excuses"])
    ]
    details = (result.detail for result in story.gates if result.item_id == item.pk)
    if not said or any(IGNORED_VEX in detail for detail in details):
        return {}
    named, found = gate_item(item), map(as_mapping, as_list(report.facts["findings"]))
    excuses = (
        (flaw, excuse_for(each, said, named))
        for flaw, each in zip(kind.flaws(report.facts), found, strict=True)
    )
    return {flaw: _in_words(excuse) for flaw, excuse in excuses if excuse}


def _in_words(excuse: Facts) -> str:
    reason = str(excuse.get("justification") or excuse["status"]).replace("_", " ")
    return f"Excused by {excuse.get('author') or 'a VEX document without an author'}: {reason}."


def _waived(story: Story, item: ReleaseItem, kind: Kind) -> str:
    """Return who lets through what the gates say of such a report."""
    names = {gate.name for gate in _gates(story, kind)}
    waivers = (
        each.waiver for each in story.gates if each.name in names and each.item_id == item.pk
    )
    return " ".join(
        f"Let through by {each.waived_by.display_name} until {in_words(each.expires_at)}: {each.reason}"
        for each in waivers
        if each
    )


def _gates(story: Story, kind: Kind) -> list[Gate]:
    asked = story.policy.gates if story.policy else ()
    return [gate for gate in asked if gate.evidence == kind.kind]


def _compare(found: Flaws, kind: Kind, ours: Parsed, theirs: Parsed) -> list[Flaw]:
    """Count what is in both or gone, and return what is new."""
    new = []
    there, before = kind.flaws(ours.facts), kind.flaws(theirs.facts)
    floor = min(_listed_down_to(ours, there), _listed_down_to(theirs, before))
    left = Counter(_place(each) for each in before if _rank(each) < floor)
    for each in there:
        if _rank(each) >= floor:
            continue
        if left[_place(each)] > 0:
            left[_place(each)] -= 1
            found.stay += 1
        else:
            new.append(each)
    found.gone += sum(left.values())
    found.has_before = True
    found.is_cut |= floor <= _LAST
    return new


def _listed_down_to(report: Parsed, listed: Sequence[Flaw]) -> int:
    """Return the first rank of which some may be missing; one behind the last where all are listed."""
    total = report.facts.get("total")
    is_cut = isinstance(total, int) and total > len(listed) and listed
    return _rank(listed[-1]) if is_cut else _LAST + 1


def _finished(story: Story, version: int, kind: Kind) -> Parsed | None:
    report = story.reports.get((version, kind.kind))
    if report is None or report.outcome not in _FINISHED or "findings" not in report.facts:
        return None
    return report


def _note(names: list[str], name: str, whether: bool) -> None:  # noqa: FBT001 -- reads as a sentence
    if whether and name not in names:
        names.append(name)


def _rank(flaw: Flaw) -> int:
    return _ORDER.get(flaw.severity, _LAST)


def _place(flaw: Flaw) -> tuple[str, str]:
    """Return what it is, and the file without its line, which moves with every change above it."""
    file, _, line = flaw.where.rpartition(":")
    return flaw.id, file if line.isdecimal() else flaw.where
