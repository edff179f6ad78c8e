"""What an emergency change owes afterwards: a review by somebody who neither asked for it nor made it."""

from datetime import timedelta

from django.db.models import Count, Exists, OuterRef, Q
from django.utils import timezone

from audit.models import Event
from audit.personal import name_of
from audit.record import record
from catalog.models import Absence, EnvironmentUserObjectPermission, User, UserKind
from releases.audit_events import ReleaseEvent
from releases.baselines.effective import evaluated_policy
from releases.duties.involvement import Involvement, recorded_involvement
from releases.models import ChangeKind, ChangeRequest, Review

CARRIED_OUT_BY = "deployments.attested"
"""The event that names who carried a change out by hand; it is of the app above."""


def open_review(change_request: ChangeRequest, *, by: User) -> None:
    """Open the review of an emergency change that has ended, however it ended; others owe none."""
    if change_request.kind != ChangeKind.EMERGENCY:
        return
    if Review.objects.filter(change_request=change_request).exists():
        return
    owner = _owner(change_request)
    due_at = timezone.now() + timedelta(hours=_hours(change_request))
    Review.objects.create(change_request=change_request, owner=owner, due_at=due_at)
    record(
        ReleaseEvent.REVIEW_OPENED,
        subject=change_request,
        by=by,
        private={"owner": name_of(owner)} if owner else None,
        due=f"{due_at:%Y-%m-%d %H:%M} UTC",
        **({} if owner else {"owner": "nobody, for nobody could be found"}),
    )


def review_involvement(change_request: ChangeRequest) -> Involvement:
    """Return who may not review the change: everyone involved, and anyone who deployed it manually."""
    attestations = Event.objects.filter(stream=change_request.audit_stream, type=CARRIED_OUT_BY)
    operators = User.objects.filter(pseudonym__in=attestations.values("actor"))
    return recorded_involvement(change_request).including(
        operators.values_list("pk", flat=True), "had a part in this change"
    )


def _owner(change_request: ChangeRequest) -> User | None:
    """Return who may sign there and had no part in it.

    Rather one who is there, then one who did not sign, then one with the least to do.
    """
    may_sign = EnvironmentUserObjectPermission.objects.filter(
        content_object_id=change_request.environment_id, user__kind=UserKind.PERSON
    ).with_permission("approve_change")
    signed = set(change_request.approvals.filter(voided_at=None).values_list("person", flat=True))
    people = User.objects.filter(pk__in=may_sign.values("user"))
    involvement, now = review_involvement(change_request), timezone.now()
    owed = Count("reviews_owed", filter=Q(reviews_owed__reviewed_at=None))
    away = Exists(
        Absence.objects.ahead().filter(person=OuterRef("pk"), starts_at__lte=timezone.now())
    )
    found = people.annotate(owed=owed, away=away).order_by("away", "owed", "pk")
    uninvolved = [person for person in found if not involvement.reason(person.pk, now)]
    return min(uninvolved, key=lambda each: (each.away, each.pk in signed), default=None)


def _hours(change_request: ChangeRequest) -> int:
    policy = evaluated_policy(change_request)
    return policy.emergency.review_within_hours if policy else 72
