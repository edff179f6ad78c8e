"""Parser for SARIF logs. Counts a scanner's findings by severity."""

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
# More results than this indicate a misconfigured scanner. GitHub's limit is 25,000 per run.
MOST_RESULTS: Final = 100_000
_COUNTED: Final = (*SEVERITIES, UNGRADED)
_LISTED: Final = 500
_SHOWN: Final = 50
_NOTIFICATIONS: Final = (
    "toolExecutionNotifications",
    "toolConfigurationNotifications",
    # SARIF 1.0.0 stores notifications on the run.
    "toolNotifications",
    "configurationNotifications",
)


@dataclass(frozen=True, slots=True)
class _Log:
    """The runs of a SARIF log and the version of their format."""

    runs: Sequence[Object]
    is_1_0: bool

    def findings(self) -> Mapping[str, Sequence[Graded]]:
        """Return the findings grouped by severity."""
        iter_findings = graded_in_1_0 if self.is_1_0 else graded
        by_severity: dict[str, list[Graded]] = defaultdict(list)
        for run in self.runs:
            for finding in iter_findings(run):
                by_severity[finding[0]].append(finding)
        return by_severity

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
        """The number of `error` notifications, which mean that results are incomplete (3.20.21, 3.20.22)."""
        containers = [
            *self.runs,
            *(invocation for run in self.runs for invocation in as_objects(run.get("invocations"))),
        ]
        return sum(
            notification.get("level") == "error"
            for container in containers
            for field in _NOTIFICATIONS
            for notification in as_objects(container.get(field))
        )

    @property
    def name(self) -> str:
        """The report name: each run's scanner and category, as in GitHub code scanning."""
        return ", ".join(sorted({f"{self._tool(run)}{_category(run)}" for run in self.runs}))

    @property
    def gave_up(self) -> bool:
        return any(
            invocation.get("executionSuccessful") is False
            for run in self.runs
            for invocation in as_objects(run.get("invocations"))
        )

    @property
    def scanned_nothing(self) -> bool:
        """Whether a run has no `results` list, meaning that it scanned nothing (section 3.14.23).

        Snyk writes an empty list even then, but reports the number of scanned packages.
        """
        if any(not isinstance(run.get("results"), list) for run in self.runs):
            return True
        driver_properties = [as_object(driver_of(run).get("properties")) for run in self.runs]
        return all(properties.get("artifactsScanned") == 0 for properties in driver_properties)

    def _tool(self, run: Object) -> str:
        container = as_object(run.get("tool")) if self.is_1_0 else driver_of(run)
        name = container.get("name")
        return name if isinstance(name, str) and name else "an unnamed scanner"


class SarifParser(Kind):
    """The `sarif` evidence kind: static analysis findings by severity."""

    kind = "sarif"
    version = "4"
    title = "SARIF scan"
    report = "SARIF report"
    hint = "SARIF: scanner findings, including GitLab SAST and secret detection"
    facts = {
        "critical": "number of critical findings",
        "high": "number of high-severity findings",
        "medium": "number of medium-severity findings",
        "low": "number of low-severity findings",
        "ungraded": "number of findings without a severity",
        "total": "total number of findings",
        "suppressed": "number of suppressed findings",
        "tool": "the scanner names",
        "findings": "the 500 most severe findings",
    }
    presets = (
        Preset(
            "scan",
            "No critical or high findings",
            "evidence.critical == 0 && evidence.high == 0 && evidence.ungraded == 0",
        ),
    )
    first_facts = (*_COUNTED, "total", SUPPRESSED, "tool")
    added_later = {UNGRADED: 0, "findings": []}
    columns = ("Finding", "Location")
    names_flaws = True

    def looks_like(self, look: Look) -> bool:
        """Match a SARIF log or a GitLab code scanning report."""
        return {"runs", "version"} <= look.members.keys() or is_of_gitlab(look.document)

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_json_of_a_tool(stream, limit=min(limit, LARGEST))
        quotes_secrets = quotes_what_it_found(document)
        log = _read(as_sarif(document) if is_of_gitlab(document) else document)
        findings = log.findings()
        counts = Counter({severity: len(group) for severity, group in findings.items()})
        worst_first = (finding for severity in _COUNTED for finding in findings.get(severity, ()))
        facts: dict[str, Json] = {name: counts[name] for name in (*_COUNTED, SUPPRESSED)}
        facts |= {
            "total": sum(counts[name] for name in _COUNTED),
            "tool": clip(log.tools, 200),
            "findings": [named(finding) for finding in islice(worst_first, _LISTED)],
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
        facts = summed(reports, (*_COUNTED, "total", SUPPRESSED))
        tools = dict.fromkeys(str(report.facts["tool"]) for report in reports)
        facts["tool"] = clip(", ".join(tools), 200)
        findings = [
            finding for report in reports for finding in as_list(report.facts.get("findings"))
        ]
        findings.sort(key=lambda finding: _COUNTED.index(str(as_mapping(finding)["severity"])))
        facts["findings"] = findings[:_LISTED]
        return [Parsed(worst(reports), facts, summaries(reports), name_of_all(reports))]

    def rows(self, facts: Facts) -> Sequence[Row]:
        return [
            Row(finding.id, f"{finding.severity} in {finding.where or 'an unknown location'}")
            for finding in self.flaws(facts)[:_SHOWN]
        ]

    def flaws(self, facts: Facts) -> Sequence[Flaw]:
        return [
            Flaw(
                str(finding.get("id", "no id")),
                str(finding["severity"]),
                str(finding.get("where", "")),
                str(finding.get("title", "")),
            )
            for finding in map(as_mapping, as_list(facts.get("findings")))
        ]

    def as_asked(self, facts: Facts, names: Collection[str]) -> Facts:
        """Return the facts, counting ungraded findings as medium unless the gate reads `ungraded`.

        Medium is the default for a missing level (SARIF 2.1.0, section 3.27.10), and such gates
        rely on it.
        """
        facts = super().as_asked(facts, names)
        ungraded, medium = facts[UNGRADED], facts["medium"]
        if UNGRADED in names or not isinstance(ungraded, int) or not isinstance(medium, int):
            return facts
        return {**facts, "medium": medium + ungraded}

    def remark(self, facts: Facts, names: Collection[str]) -> str:
        """Return a warning about ungraded findings, unless the gate reads `ungraded`."""
        number = facts.get(UNGRADED)
        if not number or UNGRADED in names:
            return ""
        count_phrase = "1 finding is" if number == 1 else f"{number} findings are"
        return f"{count_phrase} ungraded and could be critical."


def _category(run: Object) -> str:
    """Return a run's category, such as the language (CodeQL) or the image (Trivy).

    The part of the automation ID after the last slash is unique to one run and is dropped (SARIF
    2.1.0, section 3.17.3).
    """
    category = str(as_object(run.get("automationDetails")).get("id", "")).rpartition("/")[0]
    repository = repository_of(str(as_object(run.get("properties")).get("imageName", "")))
    return "".join(f" {part.strip('/')}" for part in (category, repository) if part)


def _read(document: Json) -> _Log:
    if not isinstance(document, Mapping) or not isinstance(document.get("runs"), list):
        raise EvidenceRejected("A SARIF log must be a JSON object with a list named runs.")
    version = document.get("version", "2.1.0")
    if version != "1.0.0" and not str(version).startswith("2.1."):
        raise EvidenceRejected(
            f"SARIF version {clip(str(version), 30)} is not supported. Configure the tool to "
            "write SARIF 2.1.0 or 1.0.0. The drafts in between represent suppressions and rules "
            "differently."
        )
    runs = as_objects(document["runs"])
    if sum(len(as_objects(run.get("results"))) for run in runs) > MOST_RESULTS:
        raise EvidenceRejected(f"The SARIF log has more than {MOST_RESULTS} results.")
    return _Log(runs, is_1_0=version == "1.0.0")


def _outcome(log: _Log, counts: Counter[str]) -> EvidenceOutcome:
    if log.gave_up or log.errors:
        return EvidenceOutcome.ERROR
    if log.scanned_nothing:
        # Checked first, so a gate that tolerates the other runs' findings cannot pass a run that
        # scanned nothing.
        return EvidenceOutcome.INCONCLUSIVE
    return EvidenceOutcome.FAIL if counts["critical"] or counts["high"] else EvidenceOutcome.PASS


def _summary(log: _Log, counts: Counter[str]) -> str:
    if not log.runs:
        return "The SARIF log contains no runs."
    tool = clip(log.tools, 80)
    if log.gave_up:
        return f"{tool} reports that the scan did not finish."
    if log.errors:
        return (
            f"{tool} logged errors while scanning ({log.errors}), so its results are incomplete. "
            "Fix the errors in the report's notifications and scan again."
        )
    if log.scanned_nothing:
        return (
            f"{tool} did not scan anything: the report has no results list or no scanned artifacts."
        )
    parts = [f"{counts[name]} {name}" for name in _COUNTED if counts[name]]
    return f"{tool} found {', '.join(parts) or 'no issues'}."
