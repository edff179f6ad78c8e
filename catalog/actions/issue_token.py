"""Issue an API token."""

from collections.abc import Collection, Iterable
from datetime import UTC, datetime, timedelta

from django.db import transaction
from django.utils import timezone

from audit.entries.timestamps import format_utc
from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.access.account_authority import require_superuser
from catalog.accounts.passwords import TEMPORARY_PASSWORD_MESSAGE
from catalog.accounts.tokens import generate_token
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.db.validation import check_fields
from catalog.errors import InvalidInput, NotPermitted
from catalog.models import ApiToken, Confirmable, TokenScope, User, UserKind
from catalog.permissions import Permission, require_permission
from catalog.protection.confirmations import request_ci_confirmation
from common.governance import Safeguard, governed

MAX_TOKEN_LIFETIME = timedelta(days=366)


@governed(Safeguard.AUTHOR_RESPONSIBLE)
@transaction.atomic(durable=True)
def issue_token(  # noqa: PLR0913 -- the job's details are optional
    account: User,
    *,
    name: str,
    scopes: Iterable[str],
    expires_at: datetime,
    within: Collection[str] | None = None,
    trust: Confirmable | None = None,
    job_source: tuple[str, str] = ("", ""),
    job_starter: dict[str, str] | None = None,
    by: User,
) -> tuple[ApiToken, str]:
    """Create a token and return its row and its plaintext value, which cannot be retrieved again.

    Args:
        account: a service account or ``by``. Only superusers can issue tokens for other users.
        name: describes the token's purpose.
        scopes: ``TokenScope`` values.
        expires_at: at most 366 days from now.
        within: the scopes of the token that authenticated this request, if any. The new
            token cannot exceed them.
        trust: the OIDC trust that the token is exchanged for. The token is confirmed if the trust is.
        job_source: the repository and commit in the job's identity token.
        job_starter: who started the job, according to the same token.
        by: the issuer.

    Raises:
        NotPermitted: ``by`` cannot issue tokens for this account or with these scopes.
        InvalidInput: a field is invalid, or the account is deactivated.
    """
    account = lock_row(account)
    if by.password_is_given and within is None:
        raise NotPermitted(TEMPORARY_PASSWORD_MESSAGE)
    _authorize(account, by)
    requested = clean_scopes(scopes)
    _authorize_scopes(account, requested, within, by)
    _check_account_and_expiry(account, expires_at)
    plaintext, prefix, digest = generate_token()
    token = ApiToken(
        user=account,
        name=name,
        prefix=prefix,
        digest=digest,
        scopes=requested,
        expires_at=expires_at,
        created_by=by,
        job_starter=job_starter,
    )
    token.job_repository, token.job_commit = job_source
    check_fields(token, "name")
    if trust is not None:
        token.confirmation_ids = trust.confirmation_ids
    elif account.kind == UserKind.SERVICE:
        details = {
            "token": str(token),
            "scopes": ", ".join(requested),
            "expires": expires_at.astimezone(UTC).strftime("%Y-%m-%d %H:%M UTC"),
        }
        token.confirmation_ids = request_ci_confirmation(
            account.service_account, f"API token ({token.prefix}…)", details, by=by
        )
    token.save(force_insert=True)
    record(
        CatalogEvent.TOKEN_ISSUED,
        subject=token,
        by=by,
        private={"account": personal_name(account)},
        account_id=account.pseudonym,
        scopes=requested,
        expires_at=format_utc(expires_at),
        until=f"{expires_at:%Y-%m-%d}",
    )
    return token, plaintext


def _authorize(account: User, by: User) -> None:
    if account.kind == UserKind.SYSTEM:
        raise NotPermitted("The Gatehouse system account cannot have tokens.")
    if account.kind == UserKind.SERVICE:
        project = account.service_account.project
        require_permission(Permission.MANAGE_SERVICE_ACCOUNTS, by, project)
    elif account.pk != by.pk:
        require_superuser(by, "issue a token for another user")


def clean_scopes(scopes: Iterable[str]) -> list[str]:
    """Return the scopes in canonical order.

    Raises:
        InvalidInput: the list is empty or has an unknown scope.
    """
    values = [scopes] if isinstance(scopes, str) else list(scopes)
    unknown = [str(scope) for scope in values if scope not in TokenScope.values]
    if unknown or not values:
        raise InvalidInput.for_field(
            "scopes",
            f"Invalid scopes: {', '.join(unknown) or 'none given'}. Choose from "
            f"{', '.join(TokenScope.values)}.",
        )
    return [scope for scope in TokenScope.values if scope in values]


def find_excess_scopes(requested: list[str], caller_scopes: Collection[str] | None) -> list[str]:
    """Return the scopes that the caller's token cannot grant. ``changes`` covers those of other jobs."""
    if caller_scopes is None:
        return []
    if TokenScope.CHANGES in caller_scopes:
        caller_scopes = {*caller_scopes, TokenScope.DEPLOYMENTS, TokenScope.SNAPSHOTS}
    return [scope for scope in requested if scope not in caller_scopes]


def _authorize_scopes(
    account: User, requested: list[str], caller_scopes: Collection[str] | None, by: User
) -> None:
    if TokenScope.APPROVE in requested:
        _authorize_approve_scope(account, by)
    if excess := find_excess_scopes(requested, caller_scopes):
        raise NotPermitted(
            f"Cannot issue a token with scopes that the current token lacks: {', '.join(excess)}."
        )


def _authorize_approve_scope(account: User, by: User) -> None:
    if account.kind == UserKind.SERVICE:
        raise InvalidInput.for_field("scopes", "Service accounts cannot have the 'approve' scope.")
    if account.pk != by.pk and by.kind != UserKind.SYSTEM:
        raise NotPermitted(
            "A token with the 'approve' scope can be issued only by its owner or with the "
            "issue_token management command."
        )


def _check_account_and_expiry(account: User, expires_at: datetime) -> None:
    if not account.is_active:
        raise InvalidInput.for_field("account", f"The account {account.username} is deactivated.")
    now = timezone.now()
    if not now < expires_at <= now + MAX_TOKEN_LIFETIME:
        raise InvalidInput.for_field(
            "expires_at",
            f"The expiry must be in the future and at most {MAX_TOKEN_LIFETIME.days} days from now.",
        )
