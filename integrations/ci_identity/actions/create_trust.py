"""Allow a repository's CI jobs to authenticate as a service account."""

import re
from collections.abc import Collection, Iterable, Mapping
from typing import Any

from django.db import transaction

from audit.recording.record import record
from catalog.actions.issue_token import clean_scopes, find_excess_scopes
from catalog.db.locking import lock_row
from catalog.db.validation import check_text, reject_duplicates
from catalog.errors import InvalidInput, NotPermitted
from catalog.models import ServiceAccount, User
from catalog.models.service_account import CI_JOB_SCOPES, TRUST_SCOPES
from catalog.permissions import Permission, require_permission
from catalog.protection.confirmations import request_ci_confirmation
from common.governance import Safeguard, governed
from integrations.ci_identity.audit_events import CiIdentityEvent
from integrations.ci_identity.issuers.base import ANY_TAG_REF_GLOB, OidcIssuerType
from integrations.ci_identity.issuers.registry import resolve_issuer_type
from integrations.ci_identity.keys import refresh_issuer_keys, validate_jwks
from integrations.ci_identity.models import Trust


@governed(Safeguard.AUTHOR_RESPONSIBLE)
def create_oidc_trust(  # noqa: PLR0913 -- mostly optional keyword arguments
    account: ServiceAccount,
    *,
    issuer: str,
    claims: Mapping[str, Any],
    scopes: Iterable[str] = CI_JOB_SCOPES,
    kind: str = "",
    keys: Any = None,
    within: Collection[str] | None = None,
    check_issuer: bool = True,
    by: User,
) -> Trust:
    """Create a trust for jobs with the given claims.

    The issuer's keys are fetched immediately, so that configuration errors are reported now.

    Args:
        issuer: the exact value of the ``iss`` claim.
        claims: required claim values. Must include the CI system's immutable IDs, because names can
            be reassigned.
        scopes: scopes of the API tokens that the jobs receive.
        kind: the type of CI system, if it cannot be inferred from the issuer URL.
        keys: a JWKS, for issuers that Gatehouse cannot reach.
        within: the scopes of the caller's API token, if one was used.
        check_issuer: False to skip fetching the keys of an issuer that is already in use.

    Raises:
        NotPermitted: the user lacks ``manage_service_accounts`` in the project.
        InvalidInput: a field is invalid, or an identity claim is missing.
        AlreadyExists: the service account already has this trust.
        Unavailable: the issuer's keys cannot be fetched.
    """
    require_permission(Permission.MANAGE_SERVICE_ACCOUNTS, by, account.project)
    issuer = check_text("issuer", issuer, max_length=500).strip()
    if not re.match(r"https?://[^/\s]", issuer):
        raise InvalidInput.for_field(
            "issuer", "Enter the issuer as a URL, such as https://gitlab.example.com."
        )
    issuer_type = resolve_issuer_type(issuer, kind)
    required_claims = _validate_claims(issuer_type, claims)
    row = Trust(
        account=account,
        kind=issuer_type.kind,
        issuer=issuer,
        identity=issuer_type.get_identity(required_claims) or "",
        claims=required_claims,
        scopes=_validate_scopes(scopes, within),
        keys=validate_jwks(keys),
        created_by=by,
    )
    if row.keys is None and check_issuer:
        refresh_issuer_keys(issuer)
    return _save_trust(row, by=by)


@transaction.atomic(durable=True)
def _save_trust(row: Trust, *, by: User) -> Trust:
    account = lock_row(row.account.user)
    require_permission(Permission.MANAGE_SERVICE_ACCOUNTS, by, row.account.project)
    if not account.is_active:
        raise InvalidInput.for_field("account", f"The account {account.username} is deactivated.")
    details = {"issuer": row.issuer, "claims": row.claims, "scopes": ", ".join(row.scopes)}
    keys = "fetched from the issuer" if row.keys is None else "entered manually"
    row.confirmation_ids = request_ci_confirmation(
        row.account, "OIDC trust", details | {"signing keys": keys}, by=by
    )
    with reject_duplicates(
        "claims", f"{account.username} already has an OIDC trust with these claims."
    ):
        row.save(force_insert=True)
    record(
        CiIdentityEvent.TRUST_CREATED,
        subject=row,
        by=by,
        account=account.username,
        account_id=account.pseudonym,
        issuer=row.issuer,
        claims=row.claims,
        scopes=row.scopes,
    )
    return row


def _validate_claims(kind: OidcIssuerType, claims: Mapping[str, Any]) -> dict[str, str]:
    """Return the claims as strings, after checking that they include the immutable IDs."""
    cleaned = {
        str(name): check_text(str(name), value, max_length=500).strip()
        for name, value in claims.items()
    }
    cleaned = {name: value for name, value in cleaned.items() if value}
    for name, pattern in kind.identity_claims.items():
        if name not in cleaned:
            raise InvalidInput.for_field(
                f"claims.{name}",
                f"The claim {name} is missing. A trust for {kind.title} requires "
                f"{' and '.join(kind.identity_claims)}.",
            )
        if not pattern.fullmatch(cleaned[name]):
            raise InvalidInput.for_field(
                f"claims.{name}",
                f"{cleaned[name]!r:.80} is not a valid {name} for {kind.title}. {kind.identity_help}",
            )
    for name, value in cleaned.items():
        _validate_optional_claim(kind, name, value)
    kind.validate_trust(cleaned)
    return cleaned


def _validate_optional_claim(kind: OidcIssuerType, name: str, value: str) -> None:
    if name not in kind.identity_claims and name not in kind.optional_claims:
        supported = ", ".join(kind.optional_claims) or "none"
        raise InvalidInput.for_field(
            "claims",
            f"The claim {name} is not supported for {kind.title}. Optional claims: {supported}.",
        )
    if "*" in value and not (value == ANY_TAG_REF_GLOB and name in kind.ref_claims):
        raise InvalidInput.for_field(
            "claims",
            f"The claim {name} must match exactly. The only supported wildcard is "
            f"{ANY_TAG_REF_GLOB}, for refs.",
        )


def _validate_scopes(scopes: Iterable[str], within: Collection[str] | None) -> list[str]:
    requested = clean_scopes(scopes)
    if forbidden := [scope for scope in requested if scope not in TRUST_SCOPES]:
        raise InvalidInput.for_field(
            "scopes",
            f"CI jobs cannot have the scope {', '.join(forbidden)}. Choose from {', '.join(TRUST_SCOPES)}.",
        )
    if missing := find_excess_scopes(requested, within):
        raise NotPermitted(
            f"Your API token lacks the scope {', '.join(missing)}, so it cannot grant that scope."
        )
    return requested
