"""Digests of images in the names that tools give them."""

import re
from collections.abc import Iterable
from typing import Final
from urllib.parse import unquote

_DIGEST: Final = re.compile(r"@(sha256:[0-9a-f]{64})(?![0-9a-f])")
_OF_IMAGES: Final = ("pkg:oci/", "pkg:docker/")


def repository_of(image: str) -> str:
    """Return an image reference without its tag and digest, which change from build to build."""
    folder, slash, name = image.partition("@")[0].rpartition("/")
    return f"{folder}{slash}{name.partition(':')[0]}"


def digests_in(names: Iterable[object]) -> tuple[str, ...]:
    """Return the digests in names such as `registry.example/api@sha256:…`."""
    found = (_DIGEST.search(each) for each in names if isinstance(each, str))
    return tuple(dict.fromkeys(each[1] for each in found if each))


def digest_in_purl(purl: str) -> tuple[str, ...]:
    """Return the digest of an image named by a package URL; nothing for any other package."""
    return digests_in([unquote(purl)]) if purl.startswith(_OF_IMAGES) else ()
