"""Exchange a CI job's identity token for an API token of a service account."""

import hashlib
from datetime import UTC, datetime, timedelta
from typing import Final

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.actions.issue_token import issue_token
from catalog.errors import InvalidInput
from catalog.models import ApiToken, get_system_user
from common.governance import Safeguard, governed
from integrations.ci_identity.audit_events import CiIdentityEvent
from integrations.ci_identity.errors import IdentityNotTrusted, IdentityTokenReused
from integrations.ci_identity.issuers.base import Claims
from integrations.ci_identity.issuers.registry import get_issuer_types
from integrations.ci_identity.models import Trust, UsedToken
from integrations.ci_identity.verification import (
    LEEWAY_SECONDS,
    describe_run,
    hash_identity_token,
    verify_identity_token,
)

API_TOKEN_LIFETIME: Final = timedelta(minutes=15)
_CLEANUP_BATCH_SIZE: Final = 100


@governed(Safeguard.AUTHOR_RESPONSIBLE)
def exchange_identity_token(
    token: str, *, key: str = "", project: str = ""
) -> tuple[ApiToken, str]:
    """Return a new API token's row and its plaintext value.

    Args:
        token: the CI system's single-use identity token.
        key: a secret chosen by the caller. Some CI systems issue one identity token per job, so the
            first caller may reuse the token with the same key until it expires.
        project: selects the project if several trust the same job.

    Raises:
        InvalidIdentityToken, IdentityNotTrusted, IdentityTokenReused: the token was rejected.
        Unavailable: the issuer's keys cannot be fetched.
    """
    trusts, claims = verify_identity_token(token)
    selected = _select_trusts(trusts, project)
    _consume_token(token, claims, key, selected[0])
    scopes = {scope for trust in selected for scope in trust.scopes}
    issuer = get_issuer_types()[selected[0].kind]
    return issue_token(
        selected[0].account.user,
        name=f"CI job ({selected[0]})"[:100],
        scopes=scopes,
        expires_at=timezone.now() + API_TOKEN_LIFETIME,
        trust=selected[0],
        job_source=issuer.get_job_source(claims),
        job_starter=issuer.get_job_starter(claims),
        by=get_system_user(),
    )


def _select_trusts(trusts: list[Trust], project: str) -> list[Trust]:
    """Return the trusts of exactly one service account, and reject an ambiguous match."""
    matching = [trust for trust in trusts if project in ("", trust.account.project.slug)]
    if not matching:
        raise IdentityNotTrusted(f"Project {project:.80} has no OIDC trust for this job.")
    # An unconfirmed trust must not widen, or interfere with, a confirmed one for the same job.
    matching = [trust for trust in matching if trust.is_confirmed] or matching
    account_ids = {trust.account_id for trust in matching}
    if len(account_ids) > 1:
        raise InvalidInput.for_field(
            "project",
            "Several service accounts trust this job. Specify the project, and make sure that "
            "only one of its service accounts trusts the job.",
        )
    broadest = min(len(trust.claims) for trust in matching)
    matching = [
        row for row in matching if row.is_single_purpose and len(row.claims) > broadest
    ] or matching
    return matching if matching[0].is_confirmed else matching[:1]


@transaction.atomic(durable=True)
def _consume_token(token: str, claims: Claims, key: str, trust: Trust) -> None:
    now = datetime.now(UTC)
    until = datetime.fromtimestamp(claims["exp"], UTC) + timedelta(seconds=2 * LEEWAY_SECONDS)
    key_digest = hashlib.sha256(key.encode()).hexdigest() if key else ""
    used_token, is_new = UsedToken.objects.get_or_create(
        digest=hash_identity_token(token, claims),
        defaults={"key_digest": key_digest, "until": until},
    )
    if not is_new and not (key_digest and used_token.key_digest == key_digest):
        raise IdentityTokenReused(
            "This identity token has already been used. Request a new one from the CI system."
        )
    Trust.objects.filter(pk=trust.pk).update(last_used_at=now)
    _delete_expired_tokens(now)
    record(
        CiIdentityEvent.SIGNED_IN,
        subject=trust,
        by=trust.account.user,
        account=trust.account.user.username,
        job=describe_run(trust, claims),
    )


def _delete_expired_tokens(now: datetime) -> None:
    expired = UsedToken.objects.filter(until__lt=now).select_for_update(skip_locked=True)
    UsedToken.objects.filter(
        pk__in=list(expired.values_list("pk", flat=True)[:_CLEANUP_BATCH_SIZE])
    ).delete()
