"""Parser for multi-platform image indexes.

Scanners report the digest of one platform, while a release has the digest of the index.
"""

import hashlib
from io import BytesIO
from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import blocks
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import Kind, as_mapping
from releases.parsers.look import Look
from releases.parsers.port import Parsed
from releases.parsers.strict_json import read_json_of_a_tool
from releases.parsers.values import objects, text

LARGEST: Final = 1024 * 1024
_MOST: Final = 500


class ImageIndex(Kind):
    """The `image_index` evidence kind: an image's platforms and their manifest digests."""

    kind = "image_index"
    version = "1"
    title = "Image platforms"
    report = "image index"
    hint = "Image index: the platforms of a multi-platform image"
    facts = {
        "platforms": "platform names, such as linux/amd64",
        "digests": "the manifest digest of each platform",
    }
    facts_for_rules = ("digests",)

    def looks_like(self, look: Look) -> bool:
        return {"schemaVersion", "manifests"} <= look.members.keys()

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Parse the index. The image's digest is the SHA-256 of the uploaded bytes."""
        raw = b"".join(blocks(stream, limit=min(limit, LARGEST)))
        index = as_mapping(read_json_of_a_tool(BytesIO(raw), limit=LARGEST))
        manifests = [
            manifest for manifest in objects(index.get("manifests")) if text(manifest, "digest")
        ]
        if not manifests or len(manifests) > _MOST:
            raise EvidenceRejected(
                "The file is not an image index. Generate one with docker buildx imagetools "
                "inspect --raw NAME."
            )
        platforms = [
            "/".join(filter(None, (text(manifest, "platform", part) for part in _PARTS)))
            for manifest in manifests
        ]
        facts: dict[str, Json] = {
            "platforms": list(dict.fromkeys(platform or "unknown" for platform in platforms)),
            "digests": [text(manifest, "digest") for manifest in manifests],
        }
        platform_list = ", ".join(map(str, platforms))
        digests = (f"sha256:{hashlib.sha256(raw).hexdigest()}",)
        return Parsed(
            EvidenceOutcome.PASS, facts, f"Built for {platform_list}."[:400], about=digests
        )


_PARTS: Final = ("os", "architecture", "variant")
