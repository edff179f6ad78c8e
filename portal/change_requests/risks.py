"""Summarize what an approver should weigh, so that it fits on the first screen."""

from collections import Counter
from collections.abc import Iterator
from typing import Final

from django.template.defaultfilters import pluralize

from portal.change_requests.blockers import BlockerLink, link_confirmation
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.highlights import find_highlights
from portal.change_requests.vulnerabilities import (
    SEVERE,
    VulnerabilitySummary,
    summarize_vulnerabilities,
)
from releases.changes.list_rows import get_change_request_url, join_with_and
from releases.evaluation.warnings import AUTO_ROLLBACK_NOTICE
from releases.states import OPEN_STATES, GateVerdict

_MAX_NAMED_VULNERABILITIES: Final = 5


def collect_risks(detail: ChangeRequestDetail) -> list[BlockerLink]:
    """Return the risks that do not block the request. Once it starts, only its warnings remain."""
    warnings = [
        link_confirmation(notice) or BlockerLink(notice, "", "")
        for notice in detail.change_request.notices
        if notice != AUTO_ROLLBACK_NOTICE
    ]
    if detail.change_request.has_been_rolled_back:
        return []  # the banner shows its notice
    if detail.change_request.state not in OPEN_STATES:
        return warnings
    return [
        *_find_overtaking(detail),
        *find_highlights(detail),
        *warnings,
        *_find_in_content(detail),
        *_find_in_gates(detail),
    ]


def _find_overtaking(detail: ChangeRequestDetail) -> Iterator[BlockerLink]:
    if number := detail.data.overtaken_by:
        yield BlockerLink(
            f"Overtaken: CR-{number} has a newer release and is ahead of this request.",
            get_change_request_url(number),
            f"View CR-{number}",
        )


def _find_in_content(detail: ChangeRequestDetail) -> Iterator[BlockerLink]:
    scans = summarize_vulnerabilities(detail)
    yield from _name_severe_vulnerabilities(scans)
    if any(row.flaw.severity not in SEVERE for row in scans.unsuppressed):
        count = len(scans.unsuppressed)
        severities = Counter(row.flaw.severity or "unrated" for row in scans.unsuppressed)
        counts = ", ".join(f"{number} {severity}" for severity, number in severities.items())
        noun = f"{'new ' if scans.has_comparison else ''}vulnerabilit{pluralize(count, 'y,ies')}"
        yield BlockerLink(f"{count} {noun}: {counts}.", "#cr-flaws", "View vulnerabilities")
    if scans.unscanned:
        yield BlockerLink(
            f"No scan of {join_with_and(scans.unscanned)}.", "#cr-flaws", "View scans"
        )
    if count := len(detail.commits.taken_back):
        message = f"Removes {count} deployed commit{pluralize(count)}."
        yield BlockerLink(message, "#cr-commits", "View commits")


def _name_severe_vulnerabilities(scans: VulnerabilitySummary) -> Iterator[BlockerLink]:
    for severity in SEVERE:
        names: dict[str, str] = {}
        for row in (*scans.unsuppressed, *scans.unsuppressed_others):
            if row.flaw.severity == severity:
                note = " (already deployed)" if row.is_deployed else ""
                names.setdefault(
                    row.flaw.id, f"{row.flaw.id} in {row.flaw.where or row.artifact}{note}"
                )
        if count := len(names):
            listed = [*names.values()][:_MAX_NAMED_VULNERABILITIES]
            listed += [f"{count - len(listed)} more"] if count > len(listed) else []
            noun = f"{severity.capitalize()} vulnerabilit{pluralize(count, 'y,ies')}"
            yield BlockerLink(f"{noun}: {join_with_and(listed)}.", "#cr-flaws", "View details")


def _find_in_gates(detail: ChangeRequestDetail) -> Iterator[BlockerLink]:
    warned = {gate.name for gate in detail.gates if gate.outcome == GateVerdict.WARN}
    if warned and detail.policy:
        names = sorted(map(detail.policy.get_gate_title, warned))
        yield BlockerLink(
            f"Passed with a warning: {join_with_and(names)}.", "#gates-title", "View gates"
        )
    # Passed gates are collapsed, which would otherwise hide who supplied their evidence.
    if names := sorted({name for gate in detail.gates for name in gate.uploader_names}):
        yield BlockerLink(
            f"Gates read evidence that {join_with_and(names)} uploaded manually.", "", ""
        )
    if names := sorted({name for gate in detail.gates for name in gate.issuer_names}):
        issuers = join_with_and(names)
        yield BlockerLink(
            f"Gates read evidence from an unconfirmed credential that {issuers} issued.", "", ""
        )
