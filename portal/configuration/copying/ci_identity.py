"""Give a copied project its own OIDC trusts or token."""

import re
from collections.abc import Sequence
from typing import Final
from urllib.parse import urlsplit

from catalog.errors import InvalidInput
from catalog.models import ServiceAccount, User
from integrations.ci_identity.actions.create_trust import create_oidc_trust
from integrations.ci_identity.issuers.registry import get_issuer_types
from integrations.ci_identity.models import Trust
from portal.configuration.copying.new_project import NewProject
from portal.configuration.copying.template import CI_ROLE
from portal.configuration.state import ProjectState

_OWNER_CLAIMS: Final = frozenset({"repository_owner_id", "namespace_id"})
_WORKFLOW_CLAIMS: Final = frozenset({"workflow_ref", "job_workflow_ref", "ci_config_ref_uri"})


def find_ci_identity(state: ProjectState) -> tuple[str, list[Trust]]:
    """Return the username of the project's CI account, and its trusts for one repository."""
    trusts = Trust.objects.active().filter(account__project=state.project).order_by("pk")
    trusted = set(trusts.values_list("account__user__username", flat=True))
    with_role = {
        row.user.username for row in state.memberships if row.user and row.role.slug == CI_ROLE
    }
    usual = f"{state.project.slug}-ci"
    username = min(
        state.service_accounts.keys() & {*with_role, *trusted, usual},
        key=lambda name: (name not in with_role, name not in trusted, name != usual, name),
        default="",
    )
    own = list(trusts.filter(account__user__username=username))
    return username, [
        row for row in own if (row.issuer, row.identity) == (own[0].issuer, own[0].identity)
    ]


def copy_trusts(
    trusts: Sequence[tuple[Trust, dict[str, str]]], account: ServiceAccount, *, by: User
) -> None:
    """Create a trust like each of the source's, with the claims from ``build_claims``."""
    created = []
    for trust, claims in trusts:
        if claims not in created:
            created.append(claims)
            create_oidc_trust(
                account, issuer=trust.issuer, kind=trust.kind, claims=claims, scopes=trust.scopes,
                keys=trust.keys, check_issuer=False, by=by,
            )  # fmt: skip


def _get_repository_claims(trust: Trust) -> Sequence[str]:
    kind = get_issuer_types()[trust.kind]
    return kind.repository_claims or list(kind.identity_claims)


def build_claims(
    trust: Trust, new: NewProject, source_url: str, *, has_same_owner: bool
) -> dict[str, str]:
    """Return the trust's conditions, with the new repository in place of the source's.

    Raises:
        InvalidInput: the line lacks an ID, or another value that cannot be derived.
    """
    kind = get_issuer_types()[trust.kind]
    own = {*_get_repository_claims(trust), *(() if has_same_owner else _OWNER_CLAIMS)}
    claims = {name: value for name, value in trust.claims.items() if name not in own}
    values = [*new.ids, new.repository.partition("://")[2]]
    for name in sorted(kind.identity_claims, key=lambda name: name not in own):
        if name not in new.claims and (
            value := next(filter(kind.identity_claims[name].fullmatch, values), None)
        ):
            claims[name] = value
            values.remove(value)
    claims |= _move_workflows(trust, source_url, new.repository) | new.claims
    if missing := [
        f"{name}=…" for name in {**kind.identity_claims, **trust.claims} if name not in claims
    ]:
        raise InvalidInput(
            f"Add {' '.join(missing)} for the {kind.title} trust, or select “Use tokens instead of "
            f"OIDC”. {kind.identity_help}"
        )
    return claims


def _move_workflows(trust: Trust, source_url: str, new_url: str) -> dict[str, str]:
    """Return the claims that name a workflow file. One in a shared repository stays there."""
    old, new = (urlsplit(url).path.strip("/") for url in (source_url, new_url))
    old = "/".join(trust.claims.get("workflow_ref", "").split("/")[:2]) or old
    if not (old and new):
        return {}
    # OWNER/NAME/FILE@REF on GitHub, and HOST/PATH//FILE@REF on GitLab.
    pattern = re.compile(rf"^{re.escape(old)}(?=/)|(?<=/){re.escape(old)}(?=//)", re.IGNORECASE)
    return {
        name: pattern.sub(lambda _: new, trust.claims[name], count=1)
        for name in _WORKFLOW_CLAIMS & trust.claims.keys()
    }
