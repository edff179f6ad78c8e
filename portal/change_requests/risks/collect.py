"""List a request's risks for the Overview, the inbox, train review, messages and the API."""

from collections.abc import Iterator, Sequence

from django.template.defaultfilters import pluralize

from portal.change_requests.comparisons import build_comparison_panels
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.query import load_unrestricted_data
from portal.change_requests.risks.models import find_model_risks
from portal.change_requests.risks.scans import find_scan_risks
from portal.change_requests.vulnerabilities import summarize_vulnerabilities
from releases.changes.list_rows import get_change_request_url, join_first
from releases.evaluation.gate_finding import KNOWN_AUTHORS_GATE
from releases.model_review.comparison.panel import ComparisonPanel
from releases.models import ChangeRequest, CommentKind
from releases.risks.risk import Risk, Severity
from releases.states import OPEN_STATES, GateVerdict


def collect_risks(
    detail: ChangeRequestDetail, stored: Sequence[Risk], comparisons: Sequence[ComparisonPanel]
) -> list[Risk]:
    """Return the risks, worst first. Once the request starts, they no longer change.

    Args:
        stored: the risks at the last evaluation.
    """
    if detail.change_request.state not in OPEN_STATES:
        return list(stored)
    risks = [
        *(risk for risk in stored if risk.is_evaluated),
        *find_scan_risks(summarize_vulnerabilities(detail)),
        *find_model_risks(detail, comparisons),
        *_find_in_versions(detail),
        *_find_open_items(detail),
        *_find_in_gates(detail),
    ]
    risks.sort(key=lambda risk: not risk.is_serious)
    unique: dict[str, Risk] = {}
    return [risk for risk in risks if unique.setdefault(risk.message, risk) is risk]


def load_risks(change_request: ChangeRequest, stored: Sequence[Risk]) -> list[Risk]:
    """Return the risks to store. They are the same for every viewer."""
    detail = ChangeRequestDetail(
        load_unrestricted_data(change_request), change_request.requested_by
    )
    return collect_risks(detail, stored, build_comparison_panels(detail))


def _find_in_versions(detail: ChangeRequestDetail) -> Iterator[Risk]:
    if number := detail.data.overtaken_by:
        message = f"Overtaken: CR-{number} has a newer release and is ahead of this request."
        yield Risk("overtaken", message, get_change_request_url(number), f"View CR-{number}")
    if count := len(detail.commits.taken_back):
        message = f"Removes {count} deployed commit{pluralize(count)}."
        yield Risk("removed_commits", message, "#cr-commits", "View commits")


def _find_open_items(detail: ChangeRequestDetail) -> Iterator[Risk]:
    if conditions := [condition for condition in detail.conditions if condition.is_open]:
        count, overdue = len(conditions), sum(row.state == "overdue" for row in conditions)
        message = f"{count} open condition{pluralize(count)}"
        message += f", {overdue} overdue." if overdue else "."
        yield Risk("open_condition", message, "#conditions", "View conditions")
    unresolved = [comment for comment in detail.data.comments if comment.is_unresolved]
    if questions := [comment for comment in unresolved if comment.kind == CommentKind.QUESTION]:
        message = f"{len(questions)} open question{pluralize(len(questions))}."
        yield Risk("open_question", message, f"#comment-{questions[0].pk}", "View discussion")
    if requests := [comment for comment in unresolved if comment.kind == CommentKind.CHANGES_ASKED]:
        names = join_first(sorted({comment.written_by.display_name for comment in requests}))
        message, anchor = f"{names} requested changes.", f"#comment-{requests[0].pk}"
        yield Risk("open_objection", message, anchor, "View discussion", Severity.SERIOUS)


def _find_in_gates(detail: ChangeRequestDetail) -> Iterator[Risk]:
    # Unknown authors that the policy allows are ordinary, and their gate's row stays expanded.
    warned = {gate.name for gate in detail.gates if gate.outcome == GateVerdict.WARN}
    if names := sorted(warned - {KNOWN_AUTHORS_GATE}):  # not titles, such as "All tests passed"
        message = f"Gate{pluralize(len(names))} with a warning: {join_first(names)}."
        yield Risk("gate_warning", message, "#gates-title", "View gates")
    # Passed gates are collapsed, which would otherwise hide who supplied their evidence.
    if names := sorted({name for gate in detail.gates for name in gate.uploader_names}):
        message = f"Gates read evidence that {join_first(names)} uploaded manually."
        yield Risk("manual_evidence", message)
    if names := sorted({name for gate in detail.gates for name in gate.issuer_names}):
        message = (
            f"Gates read evidence from an unconfirmed credential that {join_first(names)} issued."
        )
        yield Risk("unconfirmed_credential", message)
