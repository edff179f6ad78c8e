"""The index of a multi-platform image: scanners name one platform, releases name the whole."""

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
    """Facts: platforms, each with the digest of its manifest."""

    kind = "image_index"
    version = "1"
    title = "Platforms of an image"
    report = "image index"
    hint = "Image index: which platforms belong to a multi-platform image"
    facts = {
        "platforms": "such as linux/amd64",
        "digests": "of each platform's manifest",
    }
    facts_for_rules = ("digests",)

    def looks_like(self, look: Look) -> bool:
        """Return whether it lists manifests."""
        return {"schemaVersion", "manifests"} <= look.members.keys()

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return the platforms. It is about the image whose digest is that of these very bytes."""
        raw = b"".join(blocks(stream, limit=min(limit, LARGEST)))
        members = as_mapping(read_json_of_a_tool(BytesIO(raw), limit=LARGEST))
        manifests = [each for each in objects(members.get("manifests")) if text(each, "digest")]
        if not manifests or len(manifests) > _MOST:
            raise EvidenceRejected(
                "The report is no image index. docker buildx imagetools inspect --raw NAME writes one."
            )
        platforms = [
            "/".join(filter(None, (text(each, "platform", part) for part in _PARTS)))
            for each in manifests
        ]
        facts: dict[str, Json] = {
            "platforms": list(dict.fromkeys(each or "unknown" for each in platforms)),
            "digests": [text(each, "digest") for each in manifests],
        }
        named = ", ".join(map(str, platforms))
        about = (f"sha256:{hashlib.sha256(raw).hexdigest()}",)
        return Parsed(EvidenceOutcome.PASS, facts, f"Made for {named}."[:400], about=about)


_PARTS: Final = ("os", "architecture", "variant")
