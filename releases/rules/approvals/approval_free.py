"""Approval-free paths: standard changes, and rollbacks or emergency changes without approval rules.

A change with any reason against them follows the ordinary approval rules instead.
"""

from collections.abc import Iterator, Sequence

from catalog.models import ArtifactVersion
from releases.contents.earlier_requests import EarlierRequest
from releases.contents.past_decisions import find_repeated_report_only
from releases.context.change import ChangeContext
from releases.context.loaders.claims import get_new_versions
from releases.models import ChangeKind
from releases.policy.baselines.effective import EffectivePolicy
from releases.reasons import ApprovalNeed, Reason
from releases.rules.failed_reports import Replacement, find_failed_reports
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.gates.running_vulnerabilities import is_vulnerability_scan
from releases.states import ChangeRequestState, GateVerdict


def find_content_reasons(
    context: ChangeContext, gates: Sequence[GateFinding], *, accepts_scans: bool = False
) -> Iterator[Reason]:
    """Yield why the content does not qualify for an approval-free path, even without a new risk.

    Args:
        accepts_scans: whether the requester may accept a failed vulnerability scan.
    """
    request, is_protected = context.change_request, context.environment.protected
    if is_protected:
        yield from _find_unread_failures(context, gates, accepts_scans=accepts_scans)
        yield from _find_unseen_claims(context, () if context.restored else gates)
    if context.restored is None and not request.is_report_only:
        numbers = {row.number for row in find_repeated_report_only(context.steps)}
        yield from map(explain_never_approved, sorted(numbers, reverse=True))
    if request.kind != ChangeKind.PROMOTION:  # standard changes have stricter rules
        yield from _find_standing_rejections(context)
        yield from _find_rejected_values(context)


def explain_never_approved(number: int) -> Reason:
    return ApprovalNeed.NEVER_APPROVED(
        "CR-{change_request} deployed this content in report-only mode, without approval.",
        change_request=number,
    )


def explain_outcome(version: ArtifactVersion, request: EarlierRequest) -> Reason:
    return ApprovalNeed.EARLIER_OUTCOME(
        "The content of {version} was in CR-{change_request} ({state}).",
        version=version,
        change_request=request.number,
        state=ChangeRequestState(request.state).label.lower(),
    )


def has_approval_free_path(effective: EffectivePolicy, kind: str) -> bool:
    """Return whether a change of this kind may be exempt from any ordinary approval rule."""
    if kind == ChangeKind.PROMOTION:
        return any(row and row.standard for row in (effective.own, *effective.baselines.values()))
    policy = effective.policy
    if policy is None or not policy.has_approval_rules:
        return False
    return not policy.for_change_kind(kind).has_approval_rules


def _find_unread_failures(
    context: ChangeContext, gates: Sequence[GateFinding], *, accepts_scans: bool
) -> Iterator[Reason]:
    """A rollback keeps its path if the report had failed already when its content was deployed."""
    since = context.restored.deployed_at if context.restored else None
    # One person can add a gate, so a gate that tolerates failed tests must not restore the path.
    strict = set(GateVerdict) - {GateVerdict.PASS, GateVerdict.WARN}
    titles = {
        failure.title
        for failure in find_failed_reports(context, gates)
        if failure.still_counts(
            unless=strict if failure.report.kind == "junit" else set(GateVerdict)
        )
        and failure.replacement != Replacement.INCOMPLETE  # a risk, but not part of the statement
        and not (accepts_scans and is_vulnerability_scan(failure.report))
        and (since is None or failure.report.added_at > since)
    }
    return (ApprovalNeed.UNRESOLVED_FAILURE("{report}.", report=title) for title in sorted(titles))


def _find_unseen_claims(context: ChangeContext, gates: Sequence[GateFinding]) -> Iterator[Reason]:
    """Only confirmed CI and registry syncs are trusted without an approver."""
    for claim in context.people.get_unseen_claims(get_new_versions(context.steps)):
        yield ApprovalNeed.NOT_FROM_CI(
            "{version} was registered {method}.", version=claim.version, method=claim.method
        )
    manual = (
        row for row in gates if row.uploaders or context.people.get_uploaders(row.vex_reports.rows)
    )
    for name in dict.fromkeys(gate.gate for gate in manual):
        yield ApprovalNeed.NOT_FROM_CI(
            "The gate {gate} reads a report that does not come from confirmed CI.", gate=name
        )


def _find_standing_rejections(context: ChangeContext) -> Iterator[Reason]:
    """A rejection stands until the content is deployed."""
    for version in context.changed:
        history = context.past.outcomes
        outcomes = [*history.of(version), *history.of_other_settings(version)]
        decisive = (row for row in outcomes if row.was_rejected() or row.deployed_at)
        if (last := max(decisive, key=lambda row: row.at, default=None)) and last.was_rejected():
            yield explain_outcome(version, last)


def _find_rejected_values(context: ChangeContext) -> Iterator[Reason]:
    """Yield a rejection of the same content with the same values, unless they have run since."""
    decisive = (
        row
        for row in context.past.requests_with_values
        if row.content_digest == context.release.content_digest
        and (row.was_rejected() or row.deployed_at)
    )
    if (last := next(decisive, None)) and last.was_rejected():
        yield ApprovalNeed.EARLIER_OUTCOME(
            "Its Helm values were in CR-{change_request} (rejected).", change_request=last.number
        )
