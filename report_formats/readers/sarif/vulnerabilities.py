"""Recognizes known vulnerabilities among SARIF results. SARIF has no fields for packages."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from report_formats.facts.severity import SEVERITIES
from report_formats.inventory import VULNERABILITY_ID, ListedFinding, ListedPackage
from report_formats.parsing.json_values import get_text
from report_formats.readers.sarif.findings import SUPPRESSED, FindingWithSeverity

_TRIVY_MESSAGE: Final = re.compile(
    r"Package: (.*)\nInstalled Version: (.*)\nVulnerability .*\nSeverity: .*\nFixed Version: ?(.*)"
)
_CVE: Final = re.compile(r"CVE-[0-9]{4}-[0-9]+")
_MAX_TEXT_LENGTH: Final = 2000


def iter_vulnerabilities(
    findings: Mapping[str, Sequence[FindingWithSeverity]],
) -> Iterator[ListedFinding]:
    """Yield the findings whose rule ID names a vulnerability. Only Trivy's messages name the package."""
    for severity, group in findings.items():
        for _, result, rule in group:
            rule_id = result.get("ruleId") or rule.get("id")
            if isinstance(rule_id, str) and (ids := VULNERABILITY_ID.findall(rule_id)):
                message = _TRIVY_MESSAGE.match(get_text(result, "message", "text"))
                name, version, fixed_in = message.groups() if message else ("", "", "")
                if rule_id.startswith("SNYK-"):
                    ids += _CVE.findall(
                        get_text(rule, "fullDescription", "text")[:_MAX_TEXT_LENGTH]
                    )
                yield ListedFinding(
                    ids[0],
                    ListedPackage(name, version),
                    severity if severity in SEVERITIES else "unknown",
                    tuple(ids[1:]),
                    fixed_in,
                    is_ignored=severity == SUPPRESSED,
                )
