"""Manual evidence: reports uploaded by a person instead of a service account."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Final

from catalog.models import User, UserKind
from releases.approvals.duties.involvement import ChangeInvolvement
from releases.evidence.current_reports import CurrentReports, get_report_label
from releases.gates import GateItem, GateOutcome, GateReport
from releases.gates.messages import format_report_name
from releases.gates.violations import UNLISTED_FINDINGS_MARKER
from releases.models import Evidence
from releases.states import GateVerdict
from report_formats.kind import as_list, as_mapping
from report_formats.readers.vex.base import SUPPRESSING_STATUSES

IGNORED_VEX_MESSAGE: Final = (
    "VEX statements uploaded by someone involved in this change were ignored."
)

_MAX_NAMED: Final = 5


def find_manual_uploaders(reports: Iterable[Evidence]) -> frozenset[int]:
    """Return the uploaders of these reports who are people; at most one query."""
    uploaders = {report.added_by_id for report in reports}
    people = User.objects.filter(pk__in=uploaders, kind=UserKind.PERSON)
    return frozenset(people.values_list("pk", flat=True))


def block_manual_evidence(
    outcome: GateOutcome, item: GateItem, manual: Sequence[Evidence]
) -> GateOutcome:
    """Return the outcome of a gate with ``require_ci`` that read these manual reports.

    They block instead of being skipped: a manual report may have replaced a failing one from CI.
    """
    names = ", ".join(get_report_label(report) for report in manual[:_MAX_NAMED])
    problem = (
        f"This gate requires evidence from CI, but the {format_report_name(manual[0].kind)} for {item} "
        f"was uploaded manually: {names}."
    )
    return GateOutcome(
        GateVerdict.INCONCLUSIVE if outcome.outcome.is_passing else outcome.outcome,
        problem if outcome.outcome.is_passing else f"{problem} {outcome.message}",
        "Upload a report with the same name from the pipeline, using a service account.",
        {**outcome.violations, problem: 1, UNLISTED_FINDINGS_MARKER: 1},
    )


def exclude_self_uploaded_vex(
    vex: CurrentReports, people: frozenset[int], involvement: ChangeInvolvement
) -> list[GateReport]:
    """Return the VEX reports without the suppressions that involved people uploaded.

    Their other statements still count, so that ignoring a report never makes a gate pass.

    Args:
        people: the uploaders who are people. A service account's permission to upload VEX is enough.
    """
    return [
        _without_suppressions(report)
        if row.added_by_id in people and involvement.reason(row.added_by_id, row.added_at)
        else report
        for row, report in zip(vex.rows, vex.gate_inputs, strict=True)
    ]


def _without_suppressions(report: GateReport) -> GateReport:
    statements = as_list(report.facts.get("excuses"))
    remaining = [
        statement
        for statement in statements
        if as_mapping(statement).get("status") not in SUPPRESSING_STATUSES
    ]
    return replace(report, facts={**report.facts, "excuses": remaining})
