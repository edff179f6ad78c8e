"""Who may withdraw a change request."""

from catalog.models import User
from catalog.permissions import Permission, require_permission
from releases.models import ChangeRequest


def get_withdrawal_permission(requester: User) -> Permission:
    """Return what it takes to withdraw a request of this other account."""
    return Permission.DEPLOY if requester.is_person else Permission.HANDLE_INCIDENTS


def require_may_withdraw(change_request: ChangeRequest, user: User) -> None:
    if change_request.requested_by_id != user.pk:
        permission = get_withdrawal_permission(change_request.requested_by)
        require_permission(permission, user, change_request.environment)
