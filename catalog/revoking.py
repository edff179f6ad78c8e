"""Token revocation, called inside an action's transaction."""

from functools import partial

from django.urls import reverse
from django.utils import timezone

from audit.personal import name_of
from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.locking import locked
from catalog.models import ApiToken, User
from catalog.under_way import Cause, UnderWay, decided, named_by, stop_under_way


def end_token(token: ApiToken, *, may_go_on: bool, by: User) -> None:
    """Revoke a locked token and, unless ``keep_pending_work`` is set, stop the pending work it started.

    If the token is already revoked, its remaining work can still be stopped.
    """
    if token.revoked_at is None:
        token.revoked_at = timezone.now()
        record(
            CatalogEvent.TOKEN_REVOKED,
            subject=token,
            by=by,
            private={"account": name_of(token.user)},
            account_id=token.user.pseudonym,
            under_way=decided(may_go_on=may_go_on),
        )
    token.work_is_stopped = token.work_is_stopped or not may_go_on
    token.save(update_fields=["revoked_at", "work_is_stopped"])
    if not may_go_on:
        stop_under_way(Cause(token.user, token), subject=token, by=by)


def issued_by(initiator: Cause) -> list[UnderWay]:
    """Return the usable tokens that the initiator issued.

    The issuer of a token has seen its value. Tokens issued with a revoked token are revoked too.
    Tokens that a user issued for a project's pipelines stay valid when the user leaves, and the
    pipeline owners rotate them.
    """
    usable = ApiToken.objects.usable().select_related("user__service_account")
    if initiator.token is not None:
        issued_ids = named_by(initiator.token, CatalogEvent.TOKEN_ISSUED, "object__id")
        rows = usable.filter(pk__in=issued_ids)
    else:
        rows = usable.filter(created_by=initiator.account).exclude(user=initiator.account)
    return [_issued(row, ends_with_it=initiator.token is not None) for row in rows.order_by("pk")]


def _issued(row: ApiToken, *, ends_with_it: bool) -> UnderWay:
    service_account = getattr(row.user, "service_account", None)
    url_name = "catalog:service-account" if service_account else "catalog:person"
    return UnderWay(
        name=f"token {row.pk}",
        what=(
            f"Authenticates as {row.user.username} until {row.expires_at:%Y-%m-%d}. Its issuer "
            "may still know its value."
        ),
        address=reverse(url_name, args=[row.user.username]),
        project_id=service_account.project_id if service_account else None,
        has_begun=not ends_with_it,
        stop=partial(_revoke, row),
    )


def _revoke(row: ApiToken, *, why: str, by: User) -> bool:  # noqa: ARG001 -- the audit log already records both revocations
    token = locked(row)
    if token.revoked_at is not None:
        return False
    end_token(token, may_go_on=False, by=by)
    return True
