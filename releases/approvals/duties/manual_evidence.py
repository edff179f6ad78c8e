"""Manual evidence: reports that a person uploaded, directly or with an unconfirmed credential."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from catalog.access.issuers import format_confirmation_hint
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

CONFIRM_OR_UPLOAD_HINT: Final = (
    "Upload it again with a confirmed credential, or have this one confirmed."
)
_MAX_NAMED: Final = 5


def block_manual_evidence(
    outcome: GateOutcome,
    item: GateItem,
    manual: Sequence[Evidence],
    pending: frozenset[int] = frozenset(),
) -> GateOutcome:
    """Return the outcome of a gate with ``require_ci`` that read these manual reports.

    They block instead of being skipped: a manual report may have replaced a failing one from CI.

    Args:
        pending: the confirmations that can still be approved.
    """
    names = ", ".join(get_report_label(report) for report in manual[:_MAX_NAMED])
    confirmations = {pk for report in manual for pk in report.confirmation_ids}
    how = f"manually: {names}"
    remedy = "Upload a report with the same name from the pipeline, using a service account."
    if confirmations:
        how = f"as {names} with an unconfirmed credential"
        remedy = "Upload it again with a confirmed credential."
        if confirmations <= pending:
            remedy = f"{CONFIRM_OR_UPLOAD_HINT} {format_confirmation_hint(confirmations)}"
    problem = (
        f"This gate requires evidence from CI, but the {format_report_name(manual[0].kind)} for {item} "
        f"was uploaded {how}."
    )
    return GateOutcome(
        GateVerdict.INCONCLUSIVE if outcome.outcome.is_passing else outcome.outcome,
        problem if outcome.outcome.is_passing else f"{problem} {outcome.message}",
        remedy,
        {**outcome.violations, problem: 1, UNLISTED_FINDINGS_MARKER: 1},
        "" if outcome.outcome.is_passing else f"{problem} {outcome.description}",
    )


def exclude_self_uploaded_vex(
    vex: CurrentReports, uploaders: Mapping[int, frozenset[int]], involvement: ChangeInvolvement
) -> list[GateReport]:
    """Return the VEX reports without the suppressions that involved people uploaded.

    Their other statements still count, so that ignoring a report never makes a gate pass.

    Args:
        uploaders: of the manual reports. A confirmed service account's permission to upload VEX is enough.
    """
    return [
        _without_suppressions(report)
        if any(involvement.reason(user, row.added_at) for user in uploaders.get(row.pk, ()))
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
