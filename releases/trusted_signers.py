"""Convert a project's trusted signers to the form used for signature verification."""

import json
from functools import cache
from pathlib import Path
from typing import Any, Final

from catalog.models import Project
from releases.models import TrustedSigner
from releases.signatures.trust import Trust

_PUBLIC_ROOT: Final = Path(__file__).parent / "signatures" / "sigstore_public_root.json"
"""From `sigstore/sigstore-python` (Apache-2.0) as of August 2026.

An outdated copy is safe: it only lacks authorities and logs that were added since.
"""


def trusts_of(project: Project) -> list[Trust]:
    """Return the project's active trusted signers; one query."""
    return [trust_in(signer) for signer in TrustedSigner.objects.standing().filter(project=project)]


def trust_in(signer: TrustedSigner) -> Trust:
    """Convert one signer."""
    return Trust(
        signer.name,
        signer.public_key,
        signer.issuer,
        signer.identity,
        signer.repository,
        {} if signer.public_key else signer.trusted_root or public_root(),
    )


@cache
def public_root() -> dict[str, Any]:
    """Return the root of Sigstore's public instance."""
    root: dict[str, Any] = json.loads(_PUBLIC_ROOT.read_text("utf-8"))
    return root
