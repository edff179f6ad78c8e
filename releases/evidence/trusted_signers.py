"""Convert a project's trusted signers to the form used for signature verification."""

import json
from functools import cache
from pathlib import Path
from typing import Any, Final

from catalog.models import Project
from releases.models import TrustedSigner
from report_formats import signatures
from report_formats.signatures.trust import SignerTrust

_PUBLIC_ROOT: Final = Path(signatures.__file__).parent / "sigstore_public_root.json"
"""From `sigstore/sigstore-python` (Apache-2.0) as of August 2026.

An outdated copy is safe: it only lacks authorities and logs that were added since.
"""


def get_project_signer_trusts(project: Project) -> list[SignerTrust]:
    """Return the project's active trusted signers; one query."""
    return [
        build_signer_trust(signer)
        for signer in TrustedSigner.objects.active().filter(project=project)
    ]


def build_signer_trust(signer: TrustedSigner) -> SignerTrust:
    return SignerTrust(
        signer.name,
        signer.public_key,
        signer.issuer,
        signer.identity,
        signer.repository,
        {} if signer.public_key else signer.trusted_root or load_sigstore_trusted_root(),
    )


@cache
def load_sigstore_trusted_root() -> dict[str, Any]:
    """Return the root of Sigstore's public instance."""
    root: dict[str, Any] = json.loads(_PUBLIC_ROOT.read_text("utf-8"))
    return root
