"""Extracts repositories and digests from image references and package URLs."""

import re
from collections.abc import Iterable
from typing import Final
from urllib.parse import unquote

_DIGEST: Final = re.compile(r"@(sha256:[0-9a-f]{64})(?![0-9a-f])")
_IMAGE_PURL_PREFIXES: Final = ("pkg:oci/", "pkg:docker/")


def strip_tag_and_digest(image: str) -> str:
    """Return an image reference without its tag and digest, which change with every build."""
    folder, slash, name = image.partition("@")[0].rpartition("/")
    return f"{folder}{slash}{name.partition(':')[0]}"


def extract_image_digests(names: Iterable[object]) -> tuple[str, ...]:
    """Return the digests in references such as `registry.example/api@sha256:…`."""
    matches = (_DIGEST.search(name) for name in names if isinstance(name, str))
    return tuple(dict.fromkeys(match[1] for match in matches if match))


def extract_purl_digests(purl: str) -> tuple[str, ...]:
    """Return the digest in an image's package URL, or an empty tuple for other package types."""
    return extract_image_digests([unquote(purl)]) if purl.startswith(_IMAGE_PURL_PREFIXES) else ()
