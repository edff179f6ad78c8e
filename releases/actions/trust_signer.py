"""Add a trusted signer, whose signatures on reports the project accepts."""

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
    """Trust a public key, or a certificate identity under a trust root.

    Args:
        identity: the name in the certificate, such as a workflow URL with its ref; `*` is allowed
            only in the ref.
        trusted_root: one root, as written by `cosign trusted-root create` or `gh attestation
            trusted-root`; None for Sigstore's public root.

    Raises:
        NotPermitted: without ``manage_project`` in the project.
        InvalidInput: not exactly one of a valid key and a complete identity was given.
        AlreadyExists: the name is taken.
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
    with refusing_duplicates(
        "name", f"A trusted signer named {signer.name} already exists in this project."
    ):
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
        private={"identity": signer.identity},  # may be an email address
        key=hashlib.sha256(signer.public_key.encode()).hexdigest() if signer.public_key else "",
        issuer=signer.issuer,
        repository=signer.repository,
    )
    return signer


def _check(signer: TrustedSigner) -> None:
    if signer.public_key:
        if signer.issuer or signer.identity or signer.trusted_root or signer.repository:
            raise InvalidInput.of(
                "public_key", "Enter either a public key or an identity, not both."
            )
        try:
            key_in(signer.public_key)
        except NotVerified as error:
            raise InvalidInput.of("public_key", str(error)) from None
        return
    if not signer.issuer or not signer.identity:
        raise InvalidInput.of("identity", "Enter a public key, or an identity and its issuer.")
    if "*" in signer.identity.partition("@")[0]:
        raise InvalidInput.of(
            "identity",
            "The wildcard * is allowed only after the @. Before it, it could match identities "
            "that others control.",
        )
    root = signer.trusted_root
    if root is not None and not (
        isinstance(root, dict) and all(root.get(part) for part in _PARTS_OF_A_ROOT)
    ):
        raise InvalidInput.of(
            "trusted_root", "The trusted root is invalid: it has no certificateAuthorities."
        )
