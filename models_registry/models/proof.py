"""What the digest of a model's artifact version proves about its files."""

from collections.abc import Collection
from typing import Final

from django.db import models

from catalog.models import ArtifactVersion

MODEL_KINDS: Final = frozenset({"model", "hosted_model"})
"""The artifact kinds for which pages and the API state a proof."""


class DigestProof(models.TextChoices):
    """Strongest first. The first three values are those of ``DigestBasis``."""

    FILES = "files", "Files hashed"
    PINNED = "pinned", "Pinned by the store"
    RECORD = "record", "Metadata only"
    CLAIMED = "claimed", "Self-reported"

    @property
    def covers_files(self) -> bool:
        """Whether different files would give a different digest."""
        return self in {DigestProof.FILES, DigestProof.PINNED}

    @property
    def explanation(self) -> str:
        return _EXPLANATIONS[self]


_EXPLANATIONS: Final = {
    DigestProof.FILES: "Gatehouse read and hashed every file.",
    DigestProof.PINNED: "The store identifies the content by its SHA-256, and Gatehouse relies on that.",
    DigestProof.RECORD: "The digest covers the registry's metadata, so changed files go unnoticed.",
    DigestProof.CLAIMED: "The digest was supplied at registration, and Gatehouse has not seen the files.",
}


def get_digest_proofs(version_ids: Collection[int]) -> dict[int, DigestProof]:
    """Return the proof of each artifact version by ID. Runs one query."""
    rows = ArtifactVersion.objects.filter(pk__in=version_ids).values_list(
        "pk", "model_version__digest_basis", "uri", "digest"
    )
    return {
        pk: DigestProof(basis) if basis else _get_unimported_proof(uri, digest)
        for pk, basis, uri, digest in rows
    }


def get_digest_proof(version: ArtifactVersion) -> DigestProof:
    """Return the proof of one artifact version. Runs one query."""
    return get_digest_proofs([version.pk])[version.pk]


def _get_unimported_proof(uri: str, digest: str) -> DigestProof:
    is_content_addressed = uri.startswith("oci") and uri.endswith(f"@{digest}")
    return DigestProof.PINNED if is_content_addressed else DigestProof.CLAIMED
