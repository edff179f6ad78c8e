"""Let the jobs of a repository act as a machine."""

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
"""What a job may ever do: whoever writes a pipeline must not get to decide or to administer."""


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
    """Trust jobs with these claims; the issuer's keys are read once, so that mistakes show now.

    Args:
        issuer: as it stands in ``iss``, byte for byte.
        claims: name → value. The kind's identity has to be among them: names change hands, numbers do not.
        scopes: what their tokens open.
        kind: of the CI, where the issuer's address does not tell.
        keys: a JWKS, where the issuer cannot be reached from here.
        within: the scopes of the token by which the call came, if it came by one.

    Raises:
        NotPermitted: without ``manage_service_accounts`` in its project.
        InvalidInput: a field does not fit, or the identity is missing.
        AlreadyExists: the machine trusts them already.
        Unavailable: the issuer does not tell its keys.
    """
    require(Permission.MANAGE_SERVICE_ACCOUNTS, by, account.project)
    issuer = check_text("issuer", issuer, longest=500).strip()
    if not re.match(r"https?://[^/\s]", issuer):
        raise InvalidInput.of("issuer", "An issuer is an address, as https://gitlab.example.com.")
    known = kind_for(issuer, kind)
    wanted = _checked(known, claims)
    row = Trust(
        account=account,
        kind=known.kind,
        issuer=issuer,
        identity=known.identity_in(wanted) or "",
        claims=wanted,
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
    with refusing_duplicates("claims", f"{account.username} trusts exactly these jobs already."):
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
    """Return the claims as texts, when they name who cannot be somebody else tomorrow."""
    facts = {
        str(name): check_text(str(name), value, longest=500).strip()
        for name, value in claims.items()
    }
    facts = {name: value for name, value in facts.items() if value}
    for name, form in kind.identity.items():
        if name not in facts:
            raise InvalidInput.of(
                f"claims.{name}",
                f"{kind.title} has to be trusted by {' and '.join(kind.identity)}; {name} is missing.",
            )
        if not form.fullmatch(facts[name]):
            raise InvalidInput.of(
                f"claims.{name}", f"{facts[name]!r:.80} is no {name} of {kind.title}. {kind.where}"
            )
    for name, value in facts.items():
        _check_further(kind, name, value)
    return facts


def _check_further(kind: Issuer, name: str, value: str) -> None:
    if name not in kind.identity and name not in kind.further:
        others = ", ".join(kind.further) or "none"
        raise InvalidInput.of(
            "claims", f"{name} decides nothing at {kind.title}. Further claims: {others}."
        )
    if "*" in value and not (value == ANY_TAG and name in kind.refs):
        raise InvalidInput.of(
            "claims", f"{name}: claims are compared as they are; only a ref may be {ANY_TAG}."
        )


def _opened(scopes: Iterable[str], within: Collection[str] | None) -> list[str]:
    wanted = check_scopes(scopes)
    if beyond := [scope for scope in wanted if scope not in OPENED]:
        raise InvalidInput.of(
            "scopes", f"A job never gets {', '.join(beyond)}. Choose from {', '.join(OPENED)}."
        )
    if within is not None and (missing := [scope for scope in wanted if scope not in within]):
        raise NotPermitted(
            f"The token of this call does not open {', '.join(missing)}, so it cannot let others do so."
        )
    return wanted
