"""The risks in a release's vulnerability scans."""

from collections import Counter
from collections.abc import Iterator

from django.template.defaultfilters import pluralize

from portal.change_requests.vulnerabilities import SEVERE, VulnerabilitySummary
from releases.changes.list_rows import join_first
from releases.risks.risk import Risk, Severity


def find_scan_risks(scans: VulnerabilitySummary) -> Iterator[Risk]:
    """Yield the vulnerabilities and the gaps in the scans."""
    yield from _name_severe_vulnerabilities(scans)
    if any(row.flaw.severity not in SEVERE for row in scans.unsuppressed):
        count = len(scans.unsuppressed)
        severities = Counter(row.flaw.severity or "unrated" for row in scans.unsuppressed)
        counts = ", ".join(f"{number} {severity}" for severity, number in severities.items())
        noun = f"{'new ' if scans.has_comparison else ''}vulnerabilit{pluralize(count, 'y,ies')}"
        yield Risk(
            "vulnerability", f"{count} {noun}: {counts}.", "#cr-flaws", "View vulnerabilities"
        )
    if scans.unscanned:
        message = f"No scan of {join_first(scans.unscanned)}."
        yield Risk("missing_scan", message, "#cr-flaws", "View scans")
    if scans.has_results and (names := scans.without_package_scan):
        message = f"The packages of {join_first(names)} may not have been scanned."
        yield Risk("missing_scan", message, "#cr-flaws", "View scans")
    flaws = [row.flaw for rows in scans.suppressed.values() for row in rows]
    if ids := sorted({flaw.id for flaw in flaws if flaw.severity in SEVERE}):
        message = f"Suppressed or waived: {join_first(ids)}."
        yield Risk("suppressed_vulnerability", message, "#cr-flaws", "View details")


def _name_severe_vulnerabilities(scans: VulnerabilitySummary) -> Iterator[Risk]:
    unsuppressed = (*scans.unsuppressed, *scans.unsuppressed_others)
    for rating in SEVERE:
        rows = [row for row in unsuppressed if row.flaw.severity == rating]
        names: dict[str, str] = {}
        for row in rows:
            note = " (already deployed)" if row.is_deployed else ""
            names.setdefault(
                row.flaw.id, f"{row.flaw.id} in {row.flaw.where or row.artifact}{note}"
            )
        if names:
            noun = f"{rating.capitalize()} vulnerabilit{pluralize(len(names), 'y,ies')}"
            is_serious = rating == "critical" or not all(row.is_deployed for row in rows)
            yield Risk(
                "vulnerability",
                f"{noun}: {join_first([*names.values()])}.",
                "#cr-flaws",
                "View details",
                Severity.SERIOUS if is_serious else Severity.WARNING,
            )
