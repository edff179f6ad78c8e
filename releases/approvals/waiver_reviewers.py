"""Who can request a waiver, and who can grant the request."""

from django.db.models import QuerySet
from django.utils import timezone

from catalog.access.delegations import load_delegations
from catalog.models import EnvironmentUserObjectPermission, User, UserKind
from catalog.permissions import (
    GlobalPermission,
    Permission,
    has_global_permission,
    has_permission,
    require_permission,
)
from common.text_lists import join_first
from releases.approvals.duties.involvement import ChangeInvolvement
from releases.errors import SelfApproval
from releases.models import ChangeRequest, Waiver, WaiverRequest
from releases.policy.document import is_baseline_name


def require_may_request_waiver(change_request: ChangeRequest, user: User) -> None:
    """Require ``submit_change``, unless the user is a project member who contributed to the change."""
    if change_request.contributors.filter(person=user).exists():
        require_permission(Permission.VIEW_PROJECT, user, change_request.project)
    else:
        require_permission(Permission.SUBMIT_CHANGE, user, change_request.environment)


def require_may_confirm_waiver(waiver: Waiver, user: User) -> None:
    """Require another person who may waive or approve in the environment."""
    environment, now = waiver.environment, timezone.now()
    if not has_permission(user, Permission.WAIVE_GATE, environment):
        require_permission(Permission.APPROVE_CHANGE, user, environment)
    principals_of = load_delegations(environment.project_id).principals_of
    first = {waiver.waived_by_id, *principals_of(waiver.waived_by_id, waiver.waived_at)}
    if not user.is_person or first & {user.pk, *principals_of(user.pk, now)}:
        raise SelfApproval(
            "A second person must confirm this waiver. A user and their delegate count once."
        )


def get_users_who_may_waive(environment_id: int) -> QuerySet[User]:
    """Return the people with ``waive_gate`` in the environment."""
    return _get_people(Permission.WAIVE_GATE, environment_id)


def list_who_can_waive(change_request: ChangeRequest, *, besides: User) -> list[str]:
    """Return the names of the other people with the permission who are not excluded from the change."""
    excluded = change_request.contributors.filter(may_approve=False).values("person")
    users = get_users_who_may_waive(change_request.environment_id).exclude(pk__in=excluded)
    return sorted(user.display_name for user in users.exclude(pk=besides.pk))


def describe_who_can_waive(change_request: ChangeRequest, *, besides: User) -> str:
    if names := list_who_can_waive(change_request, besides=besides):
        return f"The gate blocks until {join_first(names, conjunction='or')} grants the waiver."
    return (
        f"No other user can waive gates in {change_request.environment.name}. Ask a project "
        "administrator to give someone who is not involved a role such as Security."
    )


def _get_people(permission: Permission, environment_id: int) -> QuerySet[User]:
    grants = EnvironmentUserObjectPermission.objects.with_permission(permission.codename).filter(
        content_object_id=environment_id
    )
    return User.objects.filter(pk__in=grants.values("user"), kind=UserKind.PERSON)


def can_grant_waiver(user: User, gate: str, involvement: ChangeInvolvement) -> bool:
    """Return whether a user with ``waive_gate`` also meets the other conditions for this gate."""
    return not involvement.without_cross_reviewers().reason(user.pk, timezone.now()) and (
        not is_baseline_name(gate) or has_global_permission(user, GlobalPermission.EDIT_POLICIES)
    )


def get_waiver_reviewer_ids(request: WaiverRequest) -> set[int]:
    """Return the users to notify. The inbox selects the same users in SQL."""
    change_request = request.change_request
    users = get_users_who_may_waive(change_request.environment_id)
    if request.waiver_id:  # an author's waiver, which any second person can confirm
        users |= _get_people(Permission.APPROVE_CHANGE, change_request.environment_id)
    else:
        users = users.exclude(
            pk__in=change_request.contributors.filter(may_approve=False).values("person")
        )
    return set(users.exclude(pk__in=request.excluded_ids).values_list("pk", flat=True))
