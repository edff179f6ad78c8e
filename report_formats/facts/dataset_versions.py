"""Digest algorithms for datasets and how reliably each identifies the content.

``strength`` is whether the digest identifies the content. ``is_cryptographic`` is whether it also
resists deliberate collisions: MD5, for example, detects accidental changes but not forgery.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final

STRONG: Final = "strong"
WEAK: Final = "weak"
NONE: Final = "none"
DIGEST_STRENGTHS: Final = (NONE, WEAK, STRONG)
"""Ordered from weakest to strongest."""

_HEX_PATTERN: Final = re.compile(r"[0-9a-fA-F]+")


@dataclass(frozen=True, slots=True)
class DigestAlgorithm:
    """A way of identifying a dataset version.

    Attributes:
        label: the display name.
        guarantee: what a matching digest proves, as a short phrase.
    """

    label: str
    strength: str
    guarantee: str
    is_cryptographic: bool = False


DIGEST_ALGORITHMS: Final[Mapping[str, DigestAlgorithm]] = {
    "sha256": DigestAlgorithm("SHA-256", STRONG, "identifies the content", is_cryptographic=True),
    "sha512": DigestAlgorithm("SHA-512", STRONG, "identifies the content", is_cryptographic=True),
    "md5": DigestAlgorithm("MD5", STRONG, "detects accidental changes, but not forgery (MD5)"),
    "md5-dos2unix": DigestAlgorithm(
        "MD5 (DVC before 3.0)", WEAK, "weak: line endings are normalized before hashing"
    ),
    "git": DigestAlgorithm("Git commit", STRONG, "identifies a commit in the dataset's repository"),
    "delta": DigestAlgorithm(
        "Delta version", STRONG, "pins the content until VACUUM removes that version"
    ),
    "version-id": DigestAlgorithm(
        "object version ID", STRONG, "pins the content while the object store retains that version"
    ),
    "etag": DigestAlgorithm(
        "ETag", WEAK, "weak: set by the object store and not always a content hash"
    ),
    "checksum": DigestAlgorithm("HDFS checksum", WEAK, "weak: detects only accidental changes"),
    "mlflow": DigestAlgorithm("MLflow digest", WEAK, "weak: covers only the first rows"),
    "": DigestAlgorithm("no digest", NONE, "no digest"),
}


def format_dataset_digest(algorithm: str, value: str) -> str:
    """Return ``algorithm:value``, or an empty string if there is no value."""
    return f"{algorithm}:{value}" if value else ""


def detect_digest_algorithm(digest: str, *, strength: str = "") -> str:
    """Return the key in ``DIGEST_ALGORITHMS`` for a digest.

    Args:
        strength: the strength reported by the model registry, used if the format is not recognized.
    """
    if not digest:
        return ""
    name, separator, value = digest.partition(":")
    if separator and name in DIGEST_ALGORITHMS:
        return name
    hex_digits = (value or name).removesuffix(".dir")
    if _HEX_PATTERN.fullmatch(hex_digits):
        algorithm = {64: "sha256", 32: "md5", 128: "sha512"}.get(len(hex_digits))
        if algorithm:
            return algorithm
    return "version-id" if strength == STRONG else "mlflow"


def get_weakest_strength(strengths: Iterable[str]) -> str:
    """Return the lowest strength, or ``none`` if there are no values."""
    return min(strengths, key=DIGEST_STRENGTHS.index, default=NONE)
