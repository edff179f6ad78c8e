"""Trust a signer: from now on, their signatures on reports are believed in the project."""

import hashlib
from typing import Any, Final

from audit.record import record
from catalog.errors import InvalidInput
from catalog.locking import locked
from catalog.models import Project, User
from catalog.permissions import Permission, require
from catalog.protection.review import require_second_person, reviewed_action
from catalog.validation import check_fields, refusing_duplicates
from releases.audit_events import ReleaseEvent
from releases.models import TrustedSigner
from releases.signatures.dsse import key_in
from releases.signatures.errors import NotVerified

_PARTS_OF_A_ROOT: Final = ("certificateAuthorities",)
_REVIEWED_FIELDS: Final = ("name", "public_key", "issuer", "identity", "repository", "trusted_root")


@reviewed_action("trust_signer")
def trust_signer(
    project: Project,
    *,
    name: str,
    public_key: str = "",
    issuer: str = "",
    identity: str = "",
    repository: str = "",
    trusted_root: Any = None,
    by: User,
) -> TrustedSigner:
    """Trust a public key, or an identity under a root.

    Args:
        identity: the name in the certificate, such as the address of a workflow with its ref; `*` may stand
            in the ref only.
        trusted_root: one root, as `cosign trusted-root create` and `gh attestation trusted-root` write it;
            None for Sigstore's public one.

    Raises:
        NotPermitted: without ``manage_project`` there.
        InvalidInput: it is neither a key nor an identity, or both, or not whole.
        AlreadyExists: the project trusts somebody of that name.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    project = locked(project)
    require(Permission.MANAGE_PROJECT, by, project)
    signer = TrustedSigner(
        project=project,
        name=name,
        public_key=public_key.strip(),
        issuer=issuer.strip(),
        identity=identity.strip(),
        repository=repository.strip().rstrip("/"),
        trusted_root=trusted_root or None,
        added_by=by,
    )
    check_fields(signer, "name", "public_key", "issuer", "identity", "repository")
    _check(signer)
    with refusing_duplicates("name", f"The project trusts a signer called {signer.name} already."):
        signer.save(force_insert=True)
    if affected := project.environments.protected():
        require_second_person(
            summary=f"Trust a new signer in {project.slug}",
            before={},
            after={field: getattr(signer, field) or None for field in _REVIEWED_FIELDS},
            permission=Permission.MANAGE_PROJECT,
            project=project,
            environments=affected,
        )
    record(
        ReleaseEvent.SIGNER_TRUSTED,
        subject=signer,
        by=by,
        private={"identity": signer.identity},  # it may be somebody's address
        key=hashlib.sha256(signer.public_key.encode()).hexdigest() if signer.public_key else "",
        issuer=signer.issuer,
        repository=signer.repository,
    )
    return signer


def _check(signer: TrustedSigner) -> None:
    if signer.public_key:
        if signer.issuer or signer.identity or signer.trusted_root or signer.repository:
            raise InvalidInput.of("public_key", "A signer is a key or an identity, not both.")
        try:
            key_in(signer.public_key)
        except NotVerified as error:
            raise InvalidInput.of("public_key", str(error)) from None
        return
    if not signer.issuer or not signer.identity:
        raise InvalidInput.of(
            "identity", "Give a public key, or an identity and the issuer that vouches for it."
        )
    if "*" in signer.identity.partition("@")[0]:
        raise InvalidInput.of(
            "identity", "A * may stand behind the @ only: before it, others could take such a name."
        )
    root = signer.trusted_root
    if root is not None and not (
        isinstance(root, dict) and all(root.get(part) for part in _PARTS_OF_A_ROOT)
    ):
        raise InvalidInput.of(
            "trusted_root", "This is no trusted root: it names no certificateAuthorities."
        )
