"""Allow a repository's CI jobs to authenticate as a service account."""

import re
from collections.abc import Collection, Iterable, Mapping
from typing import Any, Final

from django.db import transaction

from audit.record import record
from catalog.actions.issue_token import check_scopes
from catalog.errors import InvalidInput, NotPermitted
from catalog.locking import locked
from catalog.models import ServiceAccount, TokenScope, User
from catalog.permissions import Permission, require
from catalog.validation import check_text, refusing_duplicates
from integrations.ci_identity.audit_events import CiIdentityEvent
from integrations.ci_identity.issuers.known import kind_for
from integrations.ci_identity.issuers.port import ANY_TAG, Issuer
from integrations.ci_identity.keys import checked_keys, keep_keys_of
from integrations.ci_identity.models import Trust

OPENED: Final = (TokenScope.READ, TokenScope.ARTIFACTS, TokenScope.RELEASES, TokenScope.CHANGES)
"""The scopes a CI job can receive. Pipeline authors must not be able to approve or administer."""


def trust(
    account: ServiceAccount,
    *,
    issuer: str,
    claims: Mapping[str, Any],
    scopes: Iterable[str] = OPENED,
    kind: str = "",
    keys: Any = None,
    within: Collection[str] | None = None,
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

    Raises:
        NotPermitted: the user lacks ``manage_service_accounts`` in the project.
        InvalidInput: a field is invalid, or an identity claim is missing.
        AlreadyExists: the service account already has this trust.
        Unavailable: the issuer's keys cannot be fetched.
    """
    require(Permission.MANAGE_SERVICE_ACCOUNTS, by, account.project)
    issuer = check_text("issuer", issuer, longest=500).strip()
    if not re.match(r"https?://[^/\s]", issuer):
        raise InvalidInput.of(
            "issuer", "Enter the issuer as a URL, such as https://gitlab.example.com."
        )
    issuer_type = kind_for(issuer, kind)
    required_claims = _checked(issuer_type, claims)
    row = Trust(
        account=account,
        kind=issuer_type.kind,
        issuer=issuer,
        identity=issuer_type.identity_in(required_claims) or "",
        claims=required_claims,
        scopes=_opened(scopes, within),
        keys=checked_keys(keys),
        created_by=by,
    )
    if row.keys is None:
        keep_keys_of(issuer)
    return _store(row, by=by)


@transaction.atomic(durable=True)
def _store(row: Trust, *, by: User) -> Trust:
    account = locked(row.account.user)
    require(Permission.MANAGE_SERVICE_ACCOUNTS, by, row.account.project)
    if not account.is_active:
        raise InvalidInput.of("account", f"The account {account.username} is deactivated.")
    with refusing_duplicates(
        "claims", f"{account.username} already has an OIDC trust with these claims."
    ):
        row.save(force_insert=True)
    record(
        CiIdentityEvent.TRUSTED,
        subject=row,
        by=by,
        account=account.username,
        account_id=account.pseudonym,
        issuer=row.issuer,
        claims=row.claims,
        scopes=row.scopes,
    )
    return row


def _checked(kind: Issuer, claims: Mapping[str, Any]) -> dict[str, str]:
    """Return the claims as strings, after checking that they include the immutable IDs."""
    cleaned = {
        str(name): check_text(str(name), value, longest=500).strip()
        for name, value in claims.items()
    }
    cleaned = {name: value for name, value in cleaned.items() if value}
    for name, pattern in kind.identity.items():
        if name not in cleaned:
            raise InvalidInput.of(
                f"claims.{name}",
                f"The claim {name} is missing. A trust for {kind.title} requires "
                f"{' and '.join(kind.identity)}.",
            )
        if not pattern.fullmatch(cleaned[name]):
            raise InvalidInput.of(
                f"claims.{name}",
                f"{cleaned[name]!r:.80} is not a valid {name} for {kind.title}. {kind.where}",
            )
    for name, value in cleaned.items():
        _check_further(kind, name, value)
    return cleaned


def _check_further(kind: Issuer, name: str, value: str) -> None:
    if name not in kind.identity and name not in kind.further:
        supported = ", ".join(kind.further) or "none"
        raise InvalidInput.of(
            "claims",
            f"The claim {name} is not supported for {kind.title}. Optional claims: {supported}.",
        )
    if "*" in value and not (value == ANY_TAG and name in kind.refs):
        raise InvalidInput.of(
            "claims",
            f"The claim {name} must match exactly. The only supported wildcard is {ANY_TAG}, for refs.",
        )


def _opened(scopes: Iterable[str], within: Collection[str] | None) -> list[str]:
    requested = check_scopes(scopes)
    if forbidden := [scope for scope in requested if scope not in OPENED]:
        raise InvalidInput.of(
            "scopes",
            f"CI jobs cannot have the scope {', '.join(forbidden)}. Choose from {', '.join(OPENED)}.",
        )
    if within is not None and (missing := [scope for scope in requested if scope not in within]):
        raise NotPermitted(
            f"Your API token lacks the scope {', '.join(missing)}, so it cannot grant that scope."
        )
    return requested
