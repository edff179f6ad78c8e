"""Parse image references (``repository[:tag][@digest]``) and resolve them to digests."""

import hashlib
import re
from dataclasses import dataclass

_DIGEST = re.compile(r"sha256:[0-9a-f]{64}")
_REPOSITORY = re.compile(
    r"[A-Za-z0-9](?:[A-Za-z0-9._-]*[A-Za-z0-9])?(?::[0-9]+)?(?:/[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*)*"
)
_TAG = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}")


@dataclass(frozen=True)
class Image:
    """A parsed image reference and the digest that it resolves to."""

    reference: str
    repository: str
    digest: str
    valid: bool = True

    @property
    def id(self) -> str:
        """The ``imageID`` that a node reports."""
        return f"{self.repository}@{self.digest}"


def parse_image_reference(reference: str) -> Image:
    """Parse an image reference.

    There is no registry, so a tag resolves to a digest derived from the reference and never
    changes.
    """
    tagged_name, at, digest = reference.partition("@")
    head, slash, last = tagged_name.rpartition("/")
    name, colon, tag = last.partition(":")
    repository = f"{head}{slash}{name}"
    valid = bool(
        _REPOSITORY.fullmatch(repository)
        and (not colon or _TAG.fullmatch(tag))
        and (not at or _DIGEST.fullmatch(digest))
    )
    if not at:
        tagged = f"{repository}:{tag or 'latest'}"
        digest = "sha256:" + hashlib.sha256(tagged.encode()).hexdigest()
    return Image(reference, repository, digest, valid)


def derive_digest(digest: str) -> str:
    """Derive a different, deterministic digest from ``digest``."""
    return "sha256:" + hashlib.sha256(b"another than " + digest.encode()).hexdigest()
