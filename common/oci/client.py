"""Read manifests and blobs from one repository (OCI Distribution Specification 1.1).

Digests are computed from the received bytes, never taken from a header.
"""

import hashlib
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

from common.oci.errors import ContentNotFound, RegistryError, RequestRejected
from common.oci.references import DIGEST_PATTERN, DOCKER_HUB, DOCKER_HUB_API, Reference
from common.oci.session import Credentials, Session, join_url, parse_json_object

MAX_MANIFEST_BYTES: Final = 4 * 1024 * 1024
"""The size that the specification asks clients to support."""
INDEX_TYPE: Final = "application/vnd.oci.image.index.v1+json"
MANIFEST_TYPES: Final = (
    INDEX_TYPE,
    "application/vnd.oci.image.manifest.v1+json",
    "application/vnd.docker.distribution.manifest.list.v2+json",
    "application/vnd.docker.distribution.manifest.v2+json",
)
"""All four must be accepted. Otherwise, a registry returns another manifest with another digest."""
_MAX_PLATFORM_LENGTH: Final = 100
_SCHEMA_VERSION: Final = 2
_MAX_REFERRER_PAGES: Final = 50
_MAX_TAG_PAGES: Final = 100
_NEXT_LINK: Final = re.compile(r'<([^<>]*)>[^<]*?\brel="?next\b')


@dataclass(frozen=True)
class Descriptor:
    """A manifest's reference to other content. ``platform`` is such as ``linux/arm64/v8``."""

    digest: str
    media_type: str
    annotations: dict[str, Any]
    platform: str


@dataclass(frozen=True)
class Manifest:
    """An image manifest, which has layers, or an index, which has manifests."""

    digest: str
    layers: list[Descriptor]
    manifests: list[Descriptor]

    @property
    def platforms(self) -> dict[str, str]:
        """The platform of each image in an index, by digest. BuildKit's attestations have none."""
        return {
            entry.digest: entry.platform
            for entry in self.manifests
            if entry.platform not in {"", "unknown/unknown"}
        }


class RepositoryClient:
    """The methods raise ``RegistryError`` or one of its subclasses."""

    def __init__(
        self, reference: Reference, credentials: Credentials | None = None, scheme: str = "https"
    ) -> None:
        host = DOCKER_HUB_API if reference.host == DOCKER_HUB else reference.host
        self.reference = reference
        self._url = f"{scheme}://{host}/v2/{reference.path}"
        self._session = Session(self._url, credentials, f"repository:{reference.path}:pull")

    def list_tags(self) -> list[str]:
        what, url = f"The tag list of {self.reference.repository}", f"{self._url}/tags/list"
        tags: list[str] = []
        for _ in range(_MAX_TAG_PAGES):
            response = self._session.get(url, what=what, max_bytes=MAX_MANIFEST_BYTES)
            page = parse_json_object(response.content, what).get("tags")
            tags += map(str, page if isinstance(page, list) else [])
            if not (link := _NEXT_LINK.search(response.headers.get("link", ""))):
                return tags
            url = join_url(url, link[1])
        raise RegistryError(f"{what} has more than {_MAX_TAG_PAGES} pages.")

    def get_manifest(self, tag_or_digest: str) -> Manifest:
        is_digest = ":" in tag_or_digest
        what = f"{self.reference.repository}{'@' if is_digest else ':'}{tag_or_digest}"
        content = self._session.get(
            f"{self._url}/manifests/{tag_or_digest}",
            what=what,
            max_bytes=MAX_MANIFEST_BYTES,
            accept=", ".join(MANIFEST_TYPES),
        ).content
        if is_digest:
            check_digest(content, tag_or_digest, what)
        return _parse_manifest(content, what)

    def check_manifest_exists(self, digest: str) -> None:
        """Use HEAD, which does not count as a pull (https://docs.docker.com/docker-hub/usage/pulls/)."""
        try:
            self._session.get(
                f"{self._url}/manifests/{digest}",
                what=f"{self.reference.repository}@{digest}",
                max_bytes=MAX_MANIFEST_BYTES,
                accept=", ".join(MANIFEST_TYPES),
                method="HEAD",
            )
        except RequestRejected:
            self.get_manifest(digest)

    def get_blob(self, digest: str, *, max_bytes: int) -> bytes:
        what = f"{self.reference.repository}@{digest}"
        response = self._session.get(f"{self._url}/blobs/{digest}", what=what, max_bytes=max_bytes)
        return check_digest(response.content, digest, what)

    def list_referrers(self, digest: str) -> Iterator[Descriptor]:
        """Yield the referrers on all pages, or without that API those under the fallback tag.

        Registries without the API answer 404, 400 or 406 (google/go-containerregistry,
        pkg/v1/remote/referrers.go).
        """
        what = f"The referrers list of {self.reference.repository}@{digest}"
        url = f"{self._url}/referrers/{digest}"
        for page in range(_MAX_REFERRER_PAGES):
            try:
                response = self._session.get(
                    url, what=what, max_bytes=MAX_MANIFEST_BYTES, accept=INDEX_TYPE
                )
            except ContentNotFound, RequestRejected:
                if page:
                    raise
                yield from self._list_tagged_referrers(digest)
                return
            yield from _parse_manifest(response.content, what).manifests
            if not (link := _NEXT_LINK.search(response.headers.get("link", ""))):
                return
            url = join_url(url, link[1])
        raise RegistryError(f"{what} has more than {_MAX_REFERRER_PAGES} pages.")

    def _list_tagged_referrers(self, digest: str) -> list[Descriptor]:
        """GitLab's registry can answer with the image itself (oras-project/oras-go#1396)."""
        try:
            index = self.get_manifest(digest.replace(":", "-"))
        except ContentNotFound:
            return []
        return [] if index.digest == digest else index.manifests


def compute_digest(content: bytes) -> str:
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


def check_digest(content: bytes, digest: str, what: str) -> bytes:
    """Return the content if it has the digest."""
    if (actual := compute_digest(content)) != digest:
        raise RegistryError(
            f"The content of {what} has the digest {actual} instead of {digest}. It was replaced or "
            "damaged. Register the new content under another version."
        )
    return content


def _parse_manifest(content: bytes, what: str) -> Manifest:
    document = parse_json_object(content, what)
    if document.get("schemaVersion") != _SCHEMA_VERSION:
        raise RegistryError(f"{what} is not an OCI or Docker schema 2 manifest. Push it again.")
    try:
        layers, manifests = (
            [_parse_descriptor(entry) for entry in document.get(name) or []]
            for name in ("layers", "manifests")
        )
    except AttributeError, KeyError, TypeError, ValueError:
        raise RegistryError(f"{what} is a malformed manifest. Push it again.") from None
    return Manifest(compute_digest(content), layers, manifests)


def _parse_descriptor(entry: dict[str, Any]) -> Descriptor:
    parts = entry.get("platform") or {}
    platform = "/".join(filter(None, map(parts.get, ("os", "architecture", "variant"))))
    if not DIGEST_PATTERN.fullmatch(entry["digest"]) or not platform.isprintable():
        raise ValueError
    return Descriptor(
        entry["digest"],
        str(entry.get("mediaType", "")),
        dict(entry.get("annotations") or {}),
        platform[:_MAX_PLATFORM_LENGTH],
    )
