"""Bring a request's stored approvals in line with its evaluation."""

from collections.abc import Sequence

from django.db.models import prefetch_related_objects

from audit.recording.data_subjects import PersonalText
from audit.recording.record import record
from catalog.models import User
from releases.approvals.accepted_risks import get_acceptances
from releases.audit_events import ReleaseEvent
from releases.evaluation.result import ChangeRequestEvaluation
from releases.models import Approval, ChangeRequest


def invalidate_approvals(
    change_request: ChangeRequest,
    evaluation: ChangeRequestEvaluation,
    *,
    by: User,
) -> None:
    """Invalidate approvals that are outdated, expired, or by users who are no longer eligible."""
    invalidated = evaluation.invalid_approvals
    if not invalidated:
        return
    cause = evaluation.invalidation_cause
    Approval.objects.filter(pk__in=[approval.pk for approval in invalidated]).update(
        voided_at=evaluation.at, void_reason=f"{cause} changed"[:500]
    )
    record(
        ReleaseEvent.APPROVALS_VOIDED,
        subject=change_request,
        by=by,
        private={"people": _get_approver_names(invalidated)},
        approvals=[approval.pk for approval in invalidated],
        what=cause,
    )


def _get_approver_names(invalidated: Sequence[Approval]) -> PersonalText:
    prefetch_related_objects(invalidated, "person")
    names = ", ".join(approval.person_name for approval in invalidated)
    return PersonalText(names, *(approval.person.pseudonym for approval in invalidated))


def complete_legacy_approvals(evaluation: ChangeRequestEvaluation) -> None:
    """Store which risks an approval from 0.6.0 or earlier covers, so that a rerun does not change that."""
    for approval in evaluation.approvals:
        if approval.accepted_risks is None:
            approval.accepted_risks = get_acceptances(approval, evaluation.findings)
            approval.save(update_fields=["accepted_risks"])
