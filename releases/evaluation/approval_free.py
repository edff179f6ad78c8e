"""Approval-free paths: standard changes, and rollbacks or emergency changes without approval rules.

A change with any reason against them follows the ordinary approval rules instead.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace

from releases.approvals.duties.manual_evidence import find_manual_uploaders
from releases.contents.change_history import ChangeHistory
from releases.contents.claims import find_unseen_claims, get_new_versions
from releases.contents.locations import find_relocated_labels
from releases.contents.past_decisions import find_repeated_report_only
from releases.contents.version_changes import VersionChange
from releases.evaluation.content_reports import load_content_reports
from releases.evaluation.failed_reports import FailedReport, Replacement, find_failed_reports
from releases.evaluation.gate_finding import GateFinding
from releases.evaluation.regrouping import find_regrouped_releases
from releases.evaluation.report_only_content import describe_unapproved
from releases.evaluation.target_dry_run import DryRun
from releases.history.refused_commits import find_refused_commits
from releases.history.rejections import find_standing_rejections
from releases.history.reused_uris import find_reused_uris
from releases.models import ChangeKind, ChangeRequest
from releases.policy.baselines.effective import EffectivePolicy
from releases.policy.document import Policy, StandardChangeRules
from releases.policy.standard_change_result import StandardChangeResult
from releases.states import GateVerdict


def find_content_reasons(
    change_request: ChangeRequest,
    effective: EffectivePolicy,
    steps: Sequence[VersionChange],
    restored: ChangeRequest | None,
    dry_run: DryRun | None,
    gates: Sequence[GateFinding],
    history: ChangeHistory,
) -> Iterator[str]:
    """Yield what the content's history, its reports and its effect hold against approval-free paths.

    Args:
        restored: the request that a rollback returns to.
    """
    if not effective.policy or not _has_approval_free_path(effective, change_request.kind):
        return
    kinds = None
    if change_request.environment.protected:
        yield from _find_unread_failures(change_request, steps, gates, restored)
        yield from _find_unseen_claims(change_request, steps, () if restored else gates)
    else:
        kinds = {gate.evidence for gate in effective.policy.gates if gate.evidence}
    if restored is None and not change_request.is_report_only:
        yield from map(describe_unapproved, find_repeated_report_only(steps))
    yield from find_regrouped_releases(change_request, steps, kinds, restored)
    if change_request.kind != ChangeKind.PROMOTION:  # standard changes have stricter rules
        yield from find_standing_rejections(change_request, steps)
    yield from find_refused_commits(
        change_request, steps, history.commits, is_rollback=restored is not None
    )
    if dry_run and change_request.kind != ChangeKind.EMERGENCY:
        yield from dry_run.side_effects


def find_location_problems(
    change_request: ChangeRequest, steps: Sequence[VersionChange], restored: ChangeRequest | None
) -> Iterator[str]:
    """Yield why a URI may have other content than its digest says, which ends approval-free paths."""
    if restored is None and not change_request.imported:
        yield from find_reused_uris(change_request, steps)
        if change_request.kind != ChangeKind.EMERGENCY:  # it claims nothing from earlier labels
            yield from _find_other_locations(change_request, steps)


def _find_unseen_claims(
    change_request: ChangeRequest, steps: Sequence[VersionChange], gates: Sequence[GateFinding]
) -> Iterator[str]:
    """Only confirmed CI and registry syncs are trusted without an approver."""
    for claim in find_unseen_claims(change_request.environment_id, get_new_versions(steps)):
        yield f"{claim.version} was registered {claim.method}."
    vex = find_manual_uploaders([row for gate in gates for row in gate.vex_reports.rows])
    manual = (
        gate
        for gate in gates
        if gate.uploaders or any(row.pk in vex for row in gate.vex_reports.rows)
    )
    for name in dict.fromkeys(gate.gate for gate in manual):
        yield f"The gate {name} reads a report that does not come from confirmed CI."


def _find_unread_failures(
    change_request: ChangeRequest,
    steps: Sequence[VersionChange],
    gates: Sequence[GateFinding],
    restored: ChangeRequest | None,
) -> list[str]:
    """A rollback keeps its path if the report had failed already when its content was deployed."""
    since = restored.deployed_at if restored else None
    reports = load_content_reports(steps, change_request.release.sources)
    titles = {
        failure.title
        for failure in find_failed_reports(reports, gates)
        if failure.is_changed
        and failure.replacement != Replacement.OTHER_PATH
        and not _is_decided_by_gates(failure)
        and (since is None or failure.report.added_at > since)
    }
    return [f"{title}." for title in sorted(titles)]


def _is_decided_by_gates(failure: FailedReport) -> bool:
    """One person can add a gate, so a gate that tolerates failed tests must not restore the path."""
    verdicts = {gate.outcome.outcome for gate in failure.gates}
    if failure.report.kind == "junit":
        verdicts -= {GateVerdict.PASS, GateVerdict.WARN}
    return bool(verdicts)


def _has_approval_free_path(effective: EffectivePolicy, kind: str) -> bool:
    """Return whether a change of this kind may be exempt from any ordinary approval rule."""
    if kind == ChangeKind.PROMOTION:
        return any(row and row.standard for row in (effective.own, *effective.baselines.values()))
    policy = effective.policy
    return bool(policy and policy.approvals and not policy.for_change_kind(kind).approvals)


def _find_other_locations(
    change_request: ChangeRequest, steps: Sequence[VersionChange]
) -> Iterator[str]:
    """Labels of one digest share their reports and history, which may describe another label's files."""
    pairs = find_relocated_labels(change_request.environment_id, [step.to for step in steps])
    others = dict(reversed(pairs))
    for step in steps:
        is_deployed = {deployed.version.uri for deployed in step.present} == {step.to.uri}
        if step.to in others and (step.changes_content or not is_deployed):
            yield (
                f"{step.to} has the digest of {others[step.to].version}, but nothing ensures that its "
                "URI has the same content."
            )


def select_approval_rules(
    effective: EffectivePolicy,
    policy: Policy,
    kind: str,
    classify: Callable[[StandardChangeRules], StandardChangeResult],
    reasons: Sequence[str],
) -> tuple[Policy, StandardChangeResult | None]:
    """Return the policy with the approval rules that apply, and the standard change classification.

    Args:
        policy: the effective policy for this kind of change.
        reasons: why the change has no approval-free path.
    """

    def classify_with_reasons(section: StandardChangeRules) -> StandardChangeResult:
        result = classify(section)
        return replace(result, against=tuple(dict.fromkeys([*result.against, *reasons])))

    policy, standard = effective.apply_standard_changes(policy, kind, classify_with_reasons)
    if reasons and not policy.approvals and effective.policy:
        policy = replace(policy, approvals=effective.policy.approvals)
    return policy, standard
