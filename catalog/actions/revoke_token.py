"""Revoke an API token."""

from django.db import transaction

from catalog.authority import require_superuser
from catalog.locking import locked
from catalog.models import ApiToken, User, UserKind
from catalog.permissions import Permission, require
from catalog.revoking import end_token


@transaction.atomic(durable=True)
def revoke_token(token: ApiToken, *, keep_pending_work: bool = False, by: User) -> ApiToken:
    """Revoke a token immediately and stop its pending work. Idempotent.

    Args:
        keep_pending_work: do not stop the work, for example when rotating a pipeline's token.

    Raises:
        NotPermitted: ``by`` is not the owner, a manager of the service account, or a superuser.
    """
    token = locked(token)
    if token.user.kind == UserKind.SERVICE:
        if token.user_id != by.pk:  # a leaked token can revoke itself
            project = token.user.service_account.project
            require(Permission.MANAGE_SERVICE_ACCOUNTS, by, project)
    elif token.user_id != by.pk:
        require_superuser(by, "revoke another user's token")
    end_token(token, may_go_on=keep_pending_work, by=by)
    return token
