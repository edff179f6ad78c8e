"""The risks in a release's vulnerability scans."""

from collections import Counter
from collections.abc import Iterator
from typing import Final

from common.text_lists import join_first
from releases.context.reports import SEVERE
from releases.reasons import Reason, Risk
from releases.rules.vulnerabilities import VulnerabilitySummary

_MAX_NAMED: Final = 5


def find_scan_risks(scans: VulnerabilitySummary) -> Iterator[Reason]:
    """Yield the vulnerabilities and the gaps in the scans."""
    yield from _name_severe_vulnerabilities(scans)
    if any(row.flaw.severity not in SEVERE for row in scans.unsuppressed):
        count = len(scans.unsuppressed)
        severities = Counter(row.flaw.severity or "unrated" for row in scans.unsuppressed)
        counts = ", ".join(f"{number} {severity}" for severity, number in severities.items())
        template = "{count} new " if scans.has_comparison else "{count} "
        template += "vulnerabilit{count:plural y,ies}: {severities}."
        risk = Risk.VULNERABILITY(template, count=count, severities=counts)
        yield risk.with_link("#cr-flaws", "View vulnerabilities")
    if scans.unscanned:
        risk = Risk.MISSING_SCAN("No scan of {artifacts}.", artifacts=scans.unscanned)
        yield risk.with_link("#cr-flaws", "View scans")
    if scans.has_results and (names := scans.without_package_scan):
        risk = Risk.MISSING_SCAN(
            "The packages of {artifacts} may not have been scanned.", artifacts=names
        )
        yield risk.with_link("#cr-flaws", "View scans")
    flaws = [row.flaw for rows in scans.suppressed.values() for row in rows]
    if ids := sorted({flaw.id for flaw in flaws if flaw.severity in SEVERE}):
        risk = Risk.SUPPRESSED_VULNERABILITY(
            "Suppressed or waived: {findings}.", findings=join_first(ids)
        )
        yield risk.with_link("#cr-flaws", "View details")


def _name_severe_vulnerabilities(scans: VulnerabilitySummary) -> Iterator[Reason]:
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
            is_deployed = all(row.is_deployed for row in rows)
            is_serious = rating == "critical" or not is_deployed
            risk = Risk.VULNERABILITY(
                "{rating} vulnerabilit{count:plural y,ies}: {findings}.",
                rating=rating.capitalize(),
                count=len(names),
                is_deployed=is_deployed,
                findings=join_first([*names.values()], _MAX_NAMED),
                named_ids=[*names][:_MAX_NAMED],
            )
            yield risk.with_link("#cr-flaws", "View details").serious(when=is_serious)
