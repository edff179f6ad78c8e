"""Parser for SARIF logs. Counts a scanner's findings by severity."""

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.facts.image_digests import strip_tag_and_digest
from report_formats.facts.severity import SEVERITIES
from report_formats.gate_presets import Preset
from report_formats.inventory import VULNERABILITY_ID, Inventory, ListedFinding, ListedPackage
from report_formats.kind import (
    Kind,
    Row,
    ScanFinding,
    as_list,
    as_mapping,
    get_shared_name,
    get_worst_outcome,
    join_summaries,
    sum_facts,
)
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Facts, Parsed
from report_formats.readers.sarif.findings import (
    SUPPRESSED,
    UNGRADED_SEVERITY,
    FindingWithSeverity,
    SarifObject,
    as_object,
    as_objects,
    build_finding_facts,
    get_tool_driver,
    iter_sarif_1_0_findings,
    iter_sarif_findings,
)
from report_formats.readers.sarif.gitlab import (
    contains_detected_secrets,
    convert_to_sarif,
    is_gitlab_code_scan,
)
from report_formats.readers.sarif.platforms import read_platform
from report_formats.readers.sarif.semgrep import convert_semgrep_scan, is_semgrep_scan
from report_formats.readers.sarif.vulnerabilities import iter_vulnerabilities
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 16 * 1024 * 1024
# More results than this indicate a misconfigured scanner. GitHub's limit is 25,000 per run.
MAX_RESULTS: Final = 100_000
_COUNTED_SEVERITIES: Final = (*SEVERITIES, UNGRADED_SEVERITY)
_MAX_LISTED_FINDINGS: Final = 500
_MAX_TABLE_ROWS: Final = 50
_NOTIFICATION_FIELDS: Final = (
    "toolExecutionNotifications",
    "toolConfigurationNotifications",
    # SARIF 1.0.0 stores notifications on the run.
    "toolNotifications",
    "configurationNotifications",
)


@dataclass(frozen=True, slots=True)
class _SarifLog:
    """The runs of a SARIF log and the version of their format."""

    runs: Sequence[SarifObject]
    is_1_0: bool

    def findings(self) -> Mapping[str, Sequence[FindingWithSeverity]]:
        """Return the findings grouped by severity."""
        iter_findings = iter_sarif_1_0_findings if self.is_1_0 else iter_sarif_findings
        by_severity: dict[str, list[FindingWithSeverity]] = defaultdict(list)
        for run in self.runs:
            for finding in iter_findings(run):
                by_severity[finding[0]].append(finding)
        return by_severity

    @property
    def tools(self) -> str:
        return ", ".join(self.tool_names)

    @property
    def tool_names(self) -> list[str]:
        return sorted({self._get_tool_name(run) for run in self.runs})

    @property
    def subjects(self) -> list[str]:
        return list(filter(None, map(_get_category, self.runs)))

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
            for field in _NOTIFICATION_FIELDS
            for notification in as_objects(container.get(field))
        )

    @property
    def name(self) -> str:
        """The report name: each run's scanner and category, as in GitHub code scanning."""
        return ", ".join(
            sorted({f"{self._get_tool_name(run)}{_get_category(run)}" for run in self.runs})
        )

    @property
    def has_failed_invocation(self) -> bool:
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
        driver_properties = [as_object(get_tool_driver(run).get("properties")) for run in self.runs]
        return all(properties.get("artifactsScanned") == 0 for properties in driver_properties)

    def _get_tool_name(self, run: SarifObject) -> str:
        container = as_object(run.get("tool")) if self.is_1_0 else get_tool_driver(run)
        name = container.get("name")
        return name if isinstance(name, str) and name else "an unnamed scanner"


class SarifParser(Kind):
    """The `sarif` evidence kind: static analysis findings by severity."""

    kind = "sarif"
    version = "4"
    title = "SARIF scan"
    report = "SARIF report"
    hint = "SARIF: scanner findings, including Semgrep JSON, GitLab SAST and secret detection"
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
    problem_nouns = {
        "critical": ("critical finding", "critical findings"),
        "high": ("high-severity finding", "high-severity findings"),
        "medium": ("medium-severity finding", "medium-severity findings"),
        "low": ("low-severity finding", "low-severity findings"),
        "ungraded": ("finding without a severity", "findings without a severity"),
        "total": ("finding", "findings"),
    }
    next_step = "Fix the findings"
    presets = (
        Preset(
            "scan",
            "No critical or high findings",
            "evidence.critical == 0 && evidence.high == 0 && evidence.ungraded == 0",
        ),
    )
    first_facts = (*_COUNTED_SEVERITIES, "total", SUPPRESSED, "tool")
    added_later = {UNGRADED_SEVERITY: 0, "findings": []}
    columns = ("Finding", "Location")
    names_flaws = True

    def looks_like(self, look: ReportPreview) -> bool:
        """Match a SARIF log, a GitLab code scanning report or Semgrep's JSON."""
        return (
            {"runs", "version"} <= look.members.keys()
            or is_gitlab_code_scan(look.document)
            or is_semgrep_scan(look.document)
        )

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_tool_json(stream, limit=min(limit, MAX_REPORT_BYTES))
        quotes_secrets = contains_detected_secrets(document)
        if is_semgrep_scan(document):
            document = convert_semgrep_scan(document)
        log = _parse_log(convert_to_sarif(document) if is_gitlab_code_scan(document) else document)
        findings = log.findings()
        counts = Counter({severity: len(group) for severity, group in findings.items()})
        worst_first = (
            finding for severity in _COUNTED_SEVERITIES for finding in findings.get(severity, ())
        )
        facts: dict[str, Json] = {name: counts[name] for name in (*_COUNTED_SEVERITIES, SUPPRESSED)}
        facts |= {
            "total": sum(counts[name] for name in _COUNTED_SEVERITIES),
            "tool": truncate_line(log.tools, 200),
            "findings": [
                build_finding_facts(finding)
                for finding in islice(worst_first, _MAX_LISTED_FINDINGS)
            ],
        }
        return Parsed(
            _evaluate_outcome(log, counts),
            facts,
            _format_summary(log, counts),
            truncate_line(log.name, 200),
            holds_secrets=quotes_secrets,
            tools=log.tool_names,
            subjects=log.subjects,
            platform=read_platform(log.runs),
            inventory=Inventory(findings=list(iter_vulnerabilities(findings))),
        )

    def recover_inventory(self, facts: Facts) -> tuple[Inventory, bool]:
        listed = [as_mapping(finding) for finding in as_list(facts.get("findings"))]
        findings = [
            ListedFinding(
                identifier,
                ListedPackage(""),
                str(finding["severity"]).replace(UNGRADED_SEVERITY, "unknown"),
            )
            for finding in listed
            for identifier in VULNERABILITY_ID.findall(str(finding.get("id")))
        ]
        return Inventory(findings=findings), len(listed) == facts.get("total")

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        facts = sum_facts(reports, (*_COUNTED_SEVERITIES, "total", SUPPRESSED))
        tools = dict.fromkeys(str(report.facts["tool"]) for report in reports)
        facts["tool"] = truncate_line(", ".join(tools), 200)
        findings = [
            finding for report in reports for finding in as_list(report.facts.get("findings"))
        ]
        findings.sort(
            key=lambda finding: _COUNTED_SEVERITIES.index(str(as_mapping(finding)["severity"]))
        )
        facts["findings"] = findings[:_MAX_LISTED_FINDINGS]
        return [
            Parsed(
                get_worst_outcome(reports), facts, join_summaries(reports), get_shared_name(reports)
            )
        ]

    def rows(self, facts: Facts) -> Sequence[Row]:
        return [
            Row(finding.id, f"{finding.severity} in {finding.where or 'an unknown location'}")
            for finding in self.flaws(facts)[:_MAX_TABLE_ROWS]
        ]

    def flaws(self, facts: Facts) -> Sequence[ScanFinding]:
        return [
            ScanFinding(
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
        ungraded, medium = facts[UNGRADED_SEVERITY], facts["medium"]
        if (
            UNGRADED_SEVERITY in names
            or not isinstance(ungraded, int)
            or not isinstance(medium, int)
        ):
            return facts
        return {**facts, "medium": medium + ungraded}

    def remark(self, facts: Facts, names: Collection[str]) -> str:
        """Return a warning about ungraded findings, unless the gate reads `ungraded`."""
        number = facts.get(UNGRADED_SEVERITY)
        if not number or UNGRADED_SEVERITY in names:
            return ""
        count_phrase = "1 finding is" if number == 1 else f"{number} findings are"
        return f"{count_phrase} ungraded and could be critical."


def _get_category(run: SarifObject) -> str:
    """Return a run's category, such as the language (CodeQL) or the image (Trivy).

    The part of the automation ID after the last slash is unique to one run and is dropped (SARIF
    2.1.0, section 3.17.3).
    """
    category = str(as_object(run.get("automationDetails")).get("id", "")).rpartition("/")[0]
    repository = strip_tag_and_digest(str(as_object(run.get("properties")).get("imageName", "")))
    return "".join(f" {part.strip('/')}" for part in (category, repository) if part)


def _parse_log(document: Json) -> _SarifLog:
    if not isinstance(document, Mapping) or not isinstance(document.get("runs"), list):
        raise EvidenceRejected("A SARIF log must be a JSON object with a list named runs.")
    version = document.get("version", "2.1.0")
    if version != "1.0.0" and not str(version).startswith("2.1."):
        raise EvidenceRejected(
            f"SARIF version {truncate_line(str(version), 30)} is not supported. Configure the tool to "
            "write SARIF 2.1.0 or 1.0.0. The drafts in between represent suppressions and rules "
            "differently."
        )
    runs = as_objects(document["runs"])
    if sum(len(as_objects(run.get("results"))) for run in runs) > MAX_RESULTS:
        raise EvidenceRejected(f"The SARIF log has more than {MAX_RESULTS} results.")
    return _SarifLog(runs, is_1_0=version == "1.0.0")


def _evaluate_outcome(log: _SarifLog, counts: Counter[str]) -> EvidenceOutcome:
    if log.has_failed_invocation or log.errors:
        return EvidenceOutcome.ERROR
    if log.scanned_nothing:
        # Checked first, so a gate that tolerates the other runs' findings cannot pass a run that
        # scanned nothing.
        return EvidenceOutcome.INCONCLUSIVE
    return EvidenceOutcome.FAIL if counts["critical"] or counts["high"] else EvidenceOutcome.PASS


def _format_summary(log: _SarifLog, counts: Counter[str]) -> str:
    if not log.runs:
        return "The SARIF log contains no runs."
    tool = truncate_line(log.tools, 80)
    if log.has_failed_invocation:
        return f"{tool} reports that the scan did not finish."
    if log.errors:
        return (
            f"{tool} logged errors while scanning ({log.errors}), so its results are incomplete. "
            "Fix the errors that the report lists and scan again."
        )
    if log.scanned_nothing:
        return (
            f"{tool} did not scan anything: the report has no results list or no scanned artifacts."
        )
    parts = [f"{counts[name]} {name}" for name in _COUNTED_SEVERITIES if counts[name]]
    if not parts and counts[SUPPRESSED]:
        return f"{tool} found only suppressed issues ({counts[SUPPRESSED]})."
    return f"{tool} found {', '.join(parts) or 'no issues'}."
