"""Token revocation, called inside an action's transaction."""

from functools import partial

from django.urls import reverse
from django.utils import timezone

from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.accounts.in_progress import (
    UnfinishedWorkItem,
    WorkInitiator,
    format_work_decision,
    get_ids_from_token_events,
    stop_pending_work,
)
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.models import ApiToken, User
from common.long_polls.channels import get_account_channel, publish_on_commit


def apply_token_revocation(token: ApiToken, *, keep_pending_work: bool, by: User) -> None:
    """Revoke a locked token and, unless ``keep_pending_work`` is set, stop the pending work it started.

    If the token is already revoked, its remaining work can still be stopped.
    """
    if token.revoked_at is None:
        token.revoked_at = timezone.now()
        publish_on_commit(get_account_channel(token.user_id))
        record(
            CatalogEvent.TOKEN_REVOKED,
            subject=token,
            by=by,
            private={"account": personal_name(token.user)},
            account_id=token.user.pseudonym,
            under_way=format_work_decision(keep_pending_work=keep_pending_work),
        )
    token.work_is_stopped = token.work_is_stopped or not keep_pending_work
    token.save(update_fields=["revoked_at", "work_is_stopped"])
    if not keep_pending_work:
        stop_pending_work(WorkInitiator(token.user, token), subject=token, by=by)


def find_issued_tokens(initiator: WorkInitiator) -> list[UnfinishedWorkItem]:
    """Return the usable tokens that the initiator issued.

    The issuer of a token has seen its value. Tokens issued with a revoked token are revoked too.
    Tokens that a user issued for a project's pipelines stay valid when the user leaves, and the
    pipeline owners rotate them.
    """
    usable = ApiToken.objects.usable().select_related("user__service_account")
    if initiator.token is not None:
        issued_ids = get_ids_from_token_events(
            initiator.token, CatalogEvent.TOKEN_ISSUED, "object__id"
        )
        rows = usable.filter(pk__in=issued_ids)
    else:
        rows = usable.filter(created_by=initiator.account).exclude(user=initiator.account)
    return [
        _build_work_item(row, revoke_with_issuer=initiator.token is not None)
        for row in rows.order_by("pk")
    ]


def _build_work_item(row: ApiToken, *, revoke_with_issuer: bool) -> UnfinishedWorkItem:
    service_account = getattr(row.user, "service_account", None)
    url_name = "catalog:service-account" if service_account else "catalog:person"
    return UnfinishedWorkItem(
        name=f"token {row.pk}",
        what=(
            f"Authenticates as {row.user.username} until {row.expires_at:%Y-%m-%d}. Its issuer "
            "may still know its value."
        ),
        url=reverse(url_name, args=[row.user.username]),
        project_id=service_account.project_id if service_account else None,
        has_begun=not revoke_with_issuer,
        stop=partial(_revoke, row),
    )


def _revoke(row: ApiToken, *, reason: str, by: User) -> bool:  # noqa: ARG001 -- the audit log already records both revocations
    token = lock_row(row)
    if token.revoked_at is not None:
        return False
    apply_token_revocation(token, keep_pending_work=False, by=by)
    return True
