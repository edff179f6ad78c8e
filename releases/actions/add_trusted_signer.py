"""Add a trusted signer, whose signatures on reports the project accepts."""

import hashlib
from typing import Any, Final

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.db.validation import check_fields, reject_duplicates
from catalog.errors import InvalidInput
from catalog.models import Project, User
from catalog.permissions import Permission, require_permission
from catalog.protection.review import require_second_approver, reviewed_action
from releases.audit_events import ReleaseEvent
from releases.models import TrustedSigner
from report_formats.signatures.dsse import load_public_key
from report_formats.signatures.errors import SignatureVerificationError

_REQUIRED_ROOT_FIELDS: Final = ("certificateAuthorities",)
_REVIEWED_FIELDS: Final = ("name", "public_key", "issuer", "identity", "repository", "trusted_root")


@reviewed_action("trust_signer")
def add_trusted_signer(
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
    project = lock_row(project)
    require_permission(Permission.MANAGE_PROJECT, by, project)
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
    _validate_signer(signer)
    with reject_duplicates(
        "name", f"A trusted signer named {signer.name} already exists in this project."
    ):
        signer.save(force_insert=True)
    if affected := project.environments.protected():
        require_second_approver(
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


def _validate_signer(signer: TrustedSigner) -> None:
    if signer.public_key:
        if signer.issuer or signer.identity or signer.trusted_root or signer.repository:
            raise InvalidInput.for_field(
                "public_key", "Enter either a public key or an identity, not both."
            )
        try:
            load_public_key(signer.public_key)
        except SignatureVerificationError as error:
            raise InvalidInput.for_field("public_key", str(error)) from None
        return
    if not signer.issuer or not signer.identity:
        raise InvalidInput.for_field(
            "identity", "Enter a public key, or an identity and its issuer."
        )
    if "*" in signer.identity.partition("@")[0]:
        raise InvalidInput.for_field(
            "identity",
            "The wildcard * is allowed only after the @. Before it, it could match identities "
            "that others control.",
        )
    root = signer.trusted_root
    if root is not None and not (
        isinstance(root, dict) and all(root.get(part) for part in _REQUIRED_ROOT_FIELDS)
    ):
        raise InvalidInput.for_field(
            "trusted_root", "The trusted root is invalid: it has no certificateAuthorities."
        )
