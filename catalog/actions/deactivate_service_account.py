"""Deactivate a service account."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.accounts.in_progress import WorkInitiator, format_work_decision, stop_pending_work
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.grants import sync_grants
from catalog.models import ServiceAccount, User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from common.long_polls.channels import get_account_channel, publish_on_commit


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def deactivate_service_account(
    account: ServiceAccount, *, keep_pending_work: bool = False, by: User
) -> ServiceAccount:
    """Permanently deactivate the account, revoke its tokens and remove its grants. Idempotent.

    Its pending work is stopped unless ``keep_pending_work`` is set.

    Raises:
        NotPermitted: without ``manage_service_accounts`` in its project.
    """
    user = lock_row(account.user)
    project = lock_row(account.project)
    require_permission(Permission.MANAGE_SERVICE_ACCOUNTS, by, project)
    if user.is_active:
        user.is_active = False
        user.save(update_fields=["is_active"])
        publish_on_commit(get_account_channel(user.pk))
        revoked = user.api_tokens.filter(revoked_at=None).update(
            revoked_at=timezone.now(), work_is_stopped=not keep_pending_work
        )
        sync_grants(project)
        record(
            CatalogEvent.SERVICE_ACCOUNT_DEACTIVATED,
            subject=project,
            by=by,
            account=user.username,
            account_id=user.pseudonym,
            tokens_revoked=revoked,
            under_way=format_work_decision(keep_pending_work=keep_pending_work),
        )
    if not keep_pending_work:
        stop_pending_work(WorkInitiator(user), subject=project, by=by)
    return ServiceAccount.objects.select_related("user", "project").get(pk=account.pk)
