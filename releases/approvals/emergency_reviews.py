"""Open the post-implementation review of an emergency change and assign an uninvolved reviewer."""

from datetime import timedelta

from django.db.models import Count, Exists, OuterRef, Q, QuerySet
from django.utils import timezone

from audit.models import Event
from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.models import Absence, EnvironmentUserObjectPermission, User, UserKind
from catalog.permissions import Permission
from releases.approvals.duties.involvement import (
    ChangeInvolvement,
    admit_authors_if_needed,
    get_recorded_involvement,
)
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest, Review
from releases.policy.baselines.effective import get_evaluated_policy

MANUAL_DEPLOYMENT_EVENT = "deployments.attested"
"""The event of the deployments app that records who deployed a change manually."""


def open_emergency_review(change_request: ChangeRequest, *, by: User) -> None:
    """Open the review when an emergency change or an immediate rollback ends, whatever its result."""
    if not change_request.is_reviewed_afterward or change_request.report_only:
        return
    if Review.objects.filter(change_request=change_request).exists():
        return
    owner = choose_reviewer(change_request)
    due_at = timezone.now() + timedelta(hours=_get_review_hours(change_request))
    Review.objects.create(change_request=change_request, owner=owner, due_at=due_at)
    record(
        ReleaseEvent.REVIEW_OPENED,
        subject=change_request,
        by=by,
        private={"owner": personal_name(owner)} if owner else None,
        due=f"{due_at:%Y-%m-%d %H:%M} UTC",
        **({} if owner else {"owner": "no one (no eligible reviewer was found)"}),
    )


def get_review_involvement(change_request: ChangeRequest) -> ChangeInvolvement:
    """Return who may not review the change: everyone involved, and anyone who deployed it manually.

    The manual deployer is admitted if there is no other reviewer.
    """
    attestations = Event.objects.filter(
        stream=change_request.audit_stream, type=MANUAL_DEPLOYMENT_EVENT
    )
    operators = User.objects.filter(pseudonym__in=attestations.values("actor"))
    recorded = get_recorded_involvement(change_request)
    involvement = recorded.including(
        operators.values_list("pk", flat=True), "were involved in this change"
    )
    involvement = admit_authors_if_needed(involvement, change_request, Permission.APPROVE_CHANGE)
    involved = involvement.get_involved(timezone.now())
    if _select_approvers(change_request).exclude(pk__in=involved).exists():
        return involvement
    return admit_authors_if_needed(recorded, change_request, Permission.APPROVE_CHANGE)


def _select_approvers(change_request: ChangeRequest) -> QuerySet[User]:
    grants = EnvironmentUserObjectPermission.objects.filter(
        content_object_id=change_request.environment_id, user__kind=UserKind.PERSON
    ).with_permission("approve_change")
    return User.objects.filter(pk__in=grants.values("user"))


def choose_reviewer(change_request: ChangeRequest) -> User | None:
    """Choose an uninvolved approver of the environment.

    Prefer users who are not absent, then those who did not approve the change, then those with the
    fewest open reviews.
    """
    approver_ids = set(
        change_request.approvals.filter(voided_at=None).values_list("person", flat=True)
    )
    approvers = _select_approvers(change_request)
    involvement, now = get_review_involvement(change_request), timezone.now()
    owed = Count("reviews_owed", filter=Q(reviews_owed__reviewed_at=None))
    away = Exists(select_current_absences().filter(person=OuterRef("pk")))
    candidates = approvers.annotate(owed=owed, away=away).order_by("away", "owed", "pk")
    uninvolved = [person for person in candidates if not involvement.reason(person.pk, now)]
    return min(
        uninvolved,
        key=lambda candidate: (candidate.away, candidate.pk in approver_ids),
        default=None,
    )


def select_current_absences() -> QuerySet[Absence]:
    return Absence.objects.current_or_upcoming().filter(starts_at__lte=timezone.now())


def _get_review_hours(change_request: ChangeRequest) -> int:
    policy = get_evaluated_policy(change_request)
    return policy.emergency.review_within_hours if policy else 72
