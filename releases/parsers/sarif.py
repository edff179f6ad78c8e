"""SARIF: what a scanner found, counted by severity (`sarif_findings.py`)."""

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected
from releases.parsers.image_names import repository_of
from releases.parsers.kind import (
    Flaw,
    Kind,
    Row,
    as_list,
    as_mapping,
    name_of_all,
    summaries,
    summed,
    worst,
)
from releases.parsers.look import Look
from releases.parsers.port import Facts, Parsed
from releases.parsers.preset import Preset
from releases.parsers.sarif_findings import (
    SUPPRESSED,
    UNGRADED,
    Graded,
    Object,
    as_object,
    as_objects,
    driver_of,
    graded,
    graded_in_1_0,
    named,
)
from releases.parsers.sarif_from_gitlab import as_sarif, is_of_gitlab, quotes_what_it_found
from releases.parsers.severity import SEVERITIES
from releases.parsers.strict_json import read_json_of_a_tool

LARGEST: Final = 16 * 1024 * 1024
#: What no team can read is a scanner gone wrong; GitHub takes a quarter of it per run.
MOST_RESULTS: Final = 100_000
_COUNTED: Final = (*SEVERITIES, UNGRADED)
_LISTED: Final = 500
_SHOWN: Final = 50
_NOTIFICATIONS: Final = (
    "toolExecutionNotifications",
    "toolConfigurationNotifications",
    # SARIF 1.0.0 has them on the run.
    "toolNotifications",
    "configurationNotifications",
)


@dataclass(frozen=True, slots=True)
class _Log:
    """The runs of a log, and which form they have."""

    runs: Sequence[Object]
    is_1_0: bool

    def findings(self) -> Mapping[str, Sequence[Graded]]:
        """Return them by severity."""
        read = graded_in_1_0 if self.is_1_0 else graded
        found: dict[str, list[Graded]] = defaultdict(list)
        for run in self.runs:
            for each in read(run):
                found[each[0]].append(each)
        return found

    @property
    def tools(self) -> str:
        return ", ".join(self.tool_names)

    @property
    def tool_names(self) -> list[str]:
        return sorted({self._tool(run) for run in self.runs})

    @property
    def subjects(self) -> list[str]:
        return list(filter(None, map(_category, self.runs)))

    @property
    def errors(self) -> int:
        """Notifications of level `error`: the results are incomplete (2.1.0, 3.20.21 and 3.20.22)."""
        holders = [
            *self.runs,
            *(one for run in self.runs for one in as_objects(run.get("invocations"))),
        ]
        return sum(
            notification.get("level") == "error"
            for holder in holders
            for field in _NOTIFICATIONS
            for notification in as_objects(holder.get(field))
        )

    @property
    def name(self) -> str:
        """The scanners, and what tells their runs apart, as for GitHub's code scanning."""
        return ", ".join(sorted({f"{self._tool(run)}{_category(run)}" for run in self.runs}))

    @property
    def gave_up(self) -> bool:
        return any(
            one.get("executionSuccessful") is False
            for run in self.runs
            for one in as_objects(run.get("invocations"))
        )

    @property
    def scanned_nothing(self) -> bool:
        """A run without results is one in which nothing was looked for (2.1.0, section 3.14.23).

        Snyk says how many packages it looked at, and writes an empty list for none as well.
        """
        if any(not isinstance(run.get("results"), list) for run in self.runs):
            return True
        looked_at = [as_object(driver_of(run).get("properties")) for run in self.runs]
        return all(each.get("artifactsScanned") == 0 for each in looked_at)

    def _tool(self, run: Object) -> str:
        holder = as_object(run.get("tool")) if self.is_1_0 else driver_of(run)
        name = holder.get("name")
        return name if isinstance(name, str) and name else "an unnamed scanner"


class SarifParser(Kind):
    """Facts: critical, high, medium, low, ungraded, total, suppressed, tool, findings."""

    kind = "sarif"
    version = "4"
    title = "SARIF scan"
    report = "SARIF report"
    hint = "SARIF: what a scanner found; also GitLab's static analysis and search for secrets"
    facts = {
        "critical": "findings that are critical",
        "high": "findings that are high",
        "medium": "findings that are medium",
        "low": "findings that are low",
        "ungraded": "findings that nobody graded",
        "total": "all findings",
        "suppressed": "accepted by somebody",
        "tool": "the scanners",
        "findings": "the worst 500",
    }
    presets = (
        Preset(
            "scan",
            "No critical or high finding",
            "evidence.critical == 0 && evidence.high == 0 && evidence.ungraded == 0",
        ),
    )
    first_facts = (*_COUNTED, "total", SUPPRESSED, "tool")
    added_later = {UNGRADED: 0, "findings": []}
    columns = ("Finding", "Where")
    names_flaws = True

    def looks_like(self, look: Look) -> bool:
        """Return whether it has runs and says of which version of SARIF, or is GitLab's own form."""
        return {"runs", "version"} <= look.members.keys() or is_of_gitlab(look.document)

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return the counts of `stream`; raise EvidenceRejected when it is no SARIF log."""
        document = read_json_of_a_tool(stream, limit=min(limit, LARGEST))
        quotes_secrets = quotes_what_it_found(document)
        log = _read(as_sarif(document) if is_of_gitlab(document) else document)
        findings = log.findings()
        counts = Counter({severity: len(found) for severity, found in findings.items()})
        worst_first = (each for severity in _COUNTED for each in findings.get(severity, ()))
        facts: dict[str, Json] = {name: counts[name] for name in (*_COUNTED, SUPPRESSED)}
        facts |= {
            "total": sum(counts[name] for name in _COUNTED),
            "tool": clip(log.tools, 200),
            "findings": [named(each) for each in islice(worst_first, _LISTED)],
        }
        return Parsed(
            _outcome(log, counts),
            facts,
            _summary(log, counts),
            clip(log.name, 200),
            holds_secrets=quotes_secrets,
            tools=log.tool_names,
            subjects=log.subjects,
        )

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Return the sum."""
        facts = summed(reports, (*_COUNTED, "total", SUPPRESSED))
        tools = dict.fromkeys(str(each.facts["tool"]) for each in reports)
        facts["tool"] = clip(", ".join(tools), 200)
        findings = [one for each in reports for one in as_list(each.facts.get("findings"))]
        findings.sort(key=lambda one: _COUNTED.index(str(as_mapping(one)["severity"])))
        facts["findings"] = findings[:_LISTED]
        return [Parsed(worst(reports), facts, summaries(reports), name_of_all(reports))]

    def rows(self, facts: Facts) -> Sequence[Row]:
        """Return the worst findings."""
        return [
            Row(each.id, f"{each.severity} in {each.where or 'no place'}")
            for each in self.flaws(facts)[:_SHOWN]
        ]

    def flaws(self, facts: Facts) -> Sequence[Flaw]:
        """Return what the scanner found, the worst first."""
        return [
            Flaw(
                str(each.get("id", "no id")),
                str(each["severity"]),
                str(each.get("where", "")),
                str(each.get("title", "")),
            )
            for each in map(as_mapping, as_list(facts.get("findings")))
        ]

    def as_asked(self, facts: Facts, names: Collection[str]) -> Facts:
        """Return the facts; what nobody graded is medium to a rule that does not ask for it.

        That is what a missing level means in SARIF 2.1.0 (section 3.27.10), and how such rules were written.
        """
        facts = super().as_asked(facts, names)
        ungraded, medium = facts[UNGRADED], facts["medium"]
        if UNGRADED in names or not isinstance(ungraded, int) or not isinstance(medium, int):
            return facts
        return {**facts, "medium": medium + ungraded}

    def remark(self, facts: Facts, names: Collection[str]) -> str:
        """Say what no severity counts, unless the rule asks."""
        number = facts.get(UNGRADED)
        if not number or UNGRADED in names:
            return ""
        are = "1 finding is" if number == 1 else f"{number} findings are"
        return f"{are} ungraded: nobody says how bad, and it may be critical."


def _category(run: Object) -> str:
    """Return what this run is about: CodeQL names the language, Trivy the image.

    Of an automation's id the part behind the last slash names one run only (2.1.0, section 3.17.3).
    """
    category = str(as_object(run.get("automationDetails")).get("id", "")).rpartition("/")[0]
    repository = repository_of(str(as_object(run.get("properties")).get("imageName", "")))
    return "".join(f" {part.strip('/')}" for part in (category, repository) if part)


def _read(document: Json) -> _Log:
    if not isinstance(document, Mapping) or not isinstance(document.get("runs"), list):
        raise EvidenceRejected("A SARIF log is a JSON object with a list named runs.")
    version = document.get("version", "2.1.0")
    if version != "1.0.0" and not str(version).startswith("2.1."):
        raise EvidenceRejected(
            f"This is SARIF {clip(str(version), 30)}. Let the tool write 2.1.0 (or 1.0.0, as the C# compiler "
            "does): the drafts between the two say suppressions and rules in other ways."
        )
    runs = as_objects(document["runs"])
    if sum(len(as_objects(run.get("results"))) for run in runs) > MOST_RESULTS:
        raise EvidenceRejected(f"The SARIF log has more than {MOST_RESULTS} results.")
    return _Log(runs, is_1_0=version == "1.0.0")


def _outcome(log: _Log, counts: Counter[str]) -> EvidenceOutcome:
    if log.gave_up or log.errors:
        return EvidenceOutcome.ERROR
    if log.scanned_nothing:
        # Before what other runs found: a rule that allows those must not pass the run that never looked.
        return EvidenceOutcome.INCONCLUSIVE
    return EvidenceOutcome.FAIL if counts["critical"] or counts["high"] else EvidenceOutcome.PASS


def _summary(log: _Log, counts: Counter[str]) -> str:
    if not log.runs:
        return "The log holds no run of a scanner."
    tool = clip(log.tools, 80)
    if log.gave_up:
        return f"{tool} says that it did not finish."
    if log.errors:
        return (
            f"{tool} logged errors while scanning ({log.errors}), so its results are incomplete. "
            "Fix the errors in the report's notifications and scan again."
        )
    if log.scanned_nothing:
        return f"{tool} reports no results, not even an empty list: nothing was scanned."
    found = [f"{counts[name]} {name}" for name in _COUNTED if counts[name]]
    return f"{tool} found {', '.join(found) or 'nothing'}."
