"""Non-blocking warnings for approvers, shown on pages and in the API."""

from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import Final

from django.template.defaultfilters import pluralize

from catalog.access.issuers import describe_unconfirmed_credentials
from releases.contents.deployed_versions import DeployedVersion
from releases.contents.version_changes import VersionChange
from releases.evaluation.evaluator import ChangeRequestEvaluation
from releases.evaluation.target_dry_run import WARNING_MARKER, DryRunResult
from releases.models import InProgressAction
from releases.risks.risk import Risk, Severity

FREEZE_WARNING_PERIOD: Final = timedelta(days=3)
"""How far ahead to warn about an upcoming freeze."""
ABSENCE_WARNING_PERIOD = timedelta(days=14)
"""How far ahead to warn that absences will leave too few approvers."""
AUTO_ROLLBACK_NOTICE: Final = (
    "If this change fails verification after deployment to a cluster, Gatehouse "
    "restores the previous state and submits a rollback request for the previous release."
)


def collect_warnings(evaluation: ChangeRequestEvaluation, expires_at: datetime | None) -> list[str]:
    """Return the warnings, most important first.

    Args:
        expires_at: when the change request expires.
    """
    return [
        *(risk.message for risk in find_warning_risks(evaluation)),
        *_warn_not_standard(evaluation),
        *_warn_absent_approvers(evaluation),
        *_warn_auto_rollback(evaluation),
        *_warn_request_expiry(evaluation, expires_at),
        *_warn_approval_expiry(evaluation),
        *_warn_upcoming_freeze(evaluation),
    ]


def find_warning_risks(evaluation: ChangeRequestEvaluation) -> Iterator[Risk]:
    """Yield the warnings about the change itself, as opposed to its schedule and approval rules."""
    for act in evaluation.self_service:
        severity = Severity.SERIOUS if act.needs_approver else Severity.WARNING
        yield Risk("self_service", act.notice, severity=severity)
    for code, severity, warn in (
        ("unconfirmed_credential", Severity.WARNING, _warn_unconfirmed_credentials),
        ("only_bots", Severity.WARNING, _warn_only_bots),
        ("waived_gate", Severity.SERIOUS, _warn_waived_gates),
        ("deleted_objects", Severity.SERIOUS, _warn_deleted_objects),
        ("manifests", Severity.WARNING, _warn_about_diff),
        ("dry_run", Severity.WARNING, _warn_about_dry_run),
        ("downgrade", Severity.SERIOUS, _warn_downgrades),
        ("built_later", Severity.SERIOUS, _warn_built_later),
        ("removed_quarantine", Severity.SERIOUS, _warn_removed_quarantines),
        ("dry_run", Severity.WARNING, _warn_dry_run_unreachable),
    ):
        yield from (Risk(code, message, severity=severity) for message in warn(evaluation))


def _warn_unconfirmed_credentials(evaluation: ChangeRequestEvaluation) -> Iterator[str]:
    if evaluation.confirmation_ids:
        yield describe_unconfirmed_credentials(evaluation.confirmation_ids)


def _warn_only_bots(evaluation: ChangeRequestEvaluation) -> Iterator[str]:
    if evaluation.authors.has_only_bots:
        yield "No person is among the authors of this change. Only service accounts wrote it."


def _warn_waived_gates(evaluation: ChangeRequestEvaluation) -> Iterator[str]:
    """Approvers implicitly accept waived gate failures, so list them."""
    starts_at = evaluation.start.next_opening
    for finding in evaluation.gates:
        if finding.waiver is not None:
            subject = f" for {finding.item.artifact_version}" if finding.item else ""
            ends = finding.waiver.expires_at
            early = (
                ", which is before this change can start" if starts_at and ends <= starts_at else ""
            )
            yield (
                f"The gate {finding.gate}{subject} is waived until {ends:%Y-%m-%d %H:%M} "
                f"UTC{early}. Its result: {finding.outcome.description}"
            )


def _warn_deleted_objects(evaluation: ChangeRequestEvaluation) -> Iterator[str]:
    diff = evaluation.dry_run.diff if evaluation.dry_run else {}
    if count := diff and diff["facts"]["removed"]:
        yield f"This change deletes {count} object{pluralize(count)} from the cluster."


def _warn_about_diff(evaluation: ChangeRequestEvaluation) -> Iterator[str]:
    diff = evaluation.dry_run.diff if evaluation.dry_run else {}
    if not diff:
        return
    facts = diff["facts"]
    if facts["rbac_objects"]:
        yield "This change affects roles, role bindings or service accounts."
    if count := len(facts["hooks"]):
        yield f"The manifests have {count} hook{pluralize(count)}. A rollback does not undo what hooks do."
    yield from diff["warnings"]
    yield from diff.get("image_warnings", ())


def _warn_upcoming_freeze(evaluation: ChangeRequestEvaluation) -> Iterator[str]:
    """Warn about the next freeze and its effect on a deployment in progress."""
    soon = evaluation.at + FREEZE_WARNING_PERIOD
    for freeze, span in evaluation.start.calendar.get_upcoming_freezes(evaluation.at, soon)[:1]:
        result = "is rolled back"
        if freeze.under_way == InProgressAction.FINISH:
            result = "continues"
        yield (
            f"The freeze {freeze.name} starts on {span.starts:%Y-%m-%d %H:%M} UTC. A "
            f"deployment that has not started by then must wait; one in progress {result}."
        )


def _warn_not_standard(evaluation: ChangeRequestEvaluation) -> Iterator[str]:
    """Explain why the change has no approval-free path."""
    against = " ".join(evaluation.standard.against) if evaluation.standard else ""
    if against:
        yield f"This is not a standard change. {against}"
    reasons = [reason for reason in evaluation.approval_reasons if reason not in against]
    if reasons and evaluation.policy is not None and evaluation.policy.approvals:
        yield f"This change needs approval. {' '.join(reasons)}"


def _warn_absent_approvers(evaluation: ChangeRequestEvaluation) -> Iterator[str]:
    """Warn in advance if absences will leave too few approvers."""
    policy, approvers = evaluation.policy, evaluation.approvers
    if policy is None or approvers is None or evaluation.quorum.met:
        return
    approver_ids = {approval.person_id for approval in evaluation.approvals}
    spans = [span for away in approvers.away.values() for span in away]
    soon = evaluation.at + ABSENCE_WARNING_PERIOD
    for time in sorted(
        {max(starts_at, evaluation.at) for starts_at, _ in spans if starts_at < soon}
    ):
        absent = {person for person in approvers.away if approvers.away_until(person, time)}
        feasibility = evaluation.review.check_feasibility(absent - approver_ids)
        if not feasibility:
            if time == evaluation.at:
                when, advice = "now", "A user who manages roles can assign a delegate."
            else:
                when, advice = (
                    f"from {time:%Y-%m-%d %H:%M} UTC",
                    "Approve before then, or assign a delegate.",
                )
            yield f"Too many approvers are absent {when}. {feasibility.message} {advice}"
            return


def _warn_downgrades(evaluation: ChangeRequestEvaluation) -> Iterator[str]:
    if changes := _list_undone(evaluation, downgrades=True):
        yield f"This is a downgrade: {changes}."


def _warn_built_later(evaluation: ChangeRequestEvaluation) -> Iterator[str]:
    """For example a hotfix of an older line, or a version whose label has no order."""
    if changes := _list_undone(evaluation, downgrades=False):
        yield (
            "The deployed version was built later and may contain fixes that this release "
            f"lacks: {changes}."
        )


def _list_undone(evaluation: ChangeRequestEvaluation, *, downgrades: bool) -> str:
    return ", ".join(
        _describe_version_change(step, deployed)
        for step in evaluation.steps
        for deployed in step.undone
        if step.is_downgrade_from(deployed) == downgrades
    )


def _describe_version_change(step: VersionChange, present: DeployedVersion) -> str:
    note = "" if present.is_certain else " (deployment unconfirmed)"
    return f"{present.version}{note} → {step.to.version}"


def _warn_auto_rollback(evaluation: ChangeRequestEvaluation) -> Iterator[str]:
    """Announce an automatic rollback."""
    if evaluation.policy is not None and evaluation.policy.rolls_back_automatically:
        yield AUTO_ROLLBACK_NOTICE


def _warn_removed_quarantines(evaluation: ChangeRequestEvaluation) -> Iterator[str]:
    for bar in evaluation.bars:
        if lifted := bar.bar.lifted_at:
            yield (
                f"{bar.what} was quarantined from {bar.bar.barred_at:%Y-%m-%d} to "
                f"{lifted:%Y-%m-%d}. See the Quarantine page for the reasons."
            )


def _warn_about_dry_run(evaluation: ChangeRequestEvaluation) -> Iterator[str]:
    dry_run = evaluation.dry_run
    if dry_run is not None and dry_run.result == DryRunResult.ACCEPTED:
        yield from dry_run.sentence.split(WARNING_MARKER)[1:]


def _warn_dry_run_unreachable(evaluation: ChangeRequestEvaluation) -> Iterator[str]:
    """Warn that the dry run could not reach the target; rollbacks and emergencies proceed without it."""
    dry_run = evaluation.dry_run
    if dry_run is not None and dry_run.result == DryRunResult.NO_ANSWER:
        yield dry_run.obstacle


def _warn_request_expiry(
    evaluation: ChangeRequestEvaluation, expires_at: datetime | None
) -> Iterator[str]:
    starts_at = evaluation.start.next_opening
    if starts_at is not None and expires_at is not None and starts_at >= expires_at:
        yield (
            f"This request expires on {expires_at:%Y-%m-%d %H:%M} UTC, before it can start. "
            "Submit it again later, or override the restriction."
        )


def _warn_approval_expiry(evaluation: ChangeRequestEvaluation) -> Iterator[str]:
    """Warn if approvals will expire before the earliest start."""
    policy, starts_at = evaluation.policy, evaluation.start.next_opening
    if starts_at is None or policy is None or not policy.approvals or not policy.approval_ttl_hours:
        return
    valid_from = starts_at - timedelta(hours=policy.approval_ttl_hours)
    if evaluation.at > valid_from and all(
        approval.given_at > valid_from for approval in evaluation.approvals
    ):
        return
    yield (
        f"Approvals are valid for {policy.approval_ttl_hours} hours, and this change cannot "
        f"start before {starts_at:%Y-%m-%d %H:%M} UTC. Approvals given before "
        f"{valid_from:%Y-%m-%d %H:%M} UTC must be renewed."
    )
