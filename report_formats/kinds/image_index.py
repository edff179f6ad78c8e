"""Parser for multi-platform image indexes.

Scanners report the digest of one platform, while a release has the digest of the index.
"""

import hashlib
from io import BytesIO
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.kind import Kind, as_mapping
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import iter_blocks
from report_formats.parsing.json_values import get_text, iter_objects
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Parsed
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 1024 * 1024
_MAX_MANIFESTS: Final = 500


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

    def looks_like(self, look: ReportPreview) -> bool:
        return {"schemaVersion", "manifests"} <= look.members.keys()

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Parse the index. The image's digest is the SHA-256 of the uploaded bytes."""
        raw = b"".join(iter_blocks(stream, limit=min(limit, MAX_REPORT_BYTES)))
        index = as_mapping(read_tool_json(BytesIO(raw), limit=MAX_REPORT_BYTES))
        manifests = [
            manifest
            for manifest in iter_objects(index.get("manifests"))
            if get_text(manifest, "digest")
        ]
        if not manifests or len(manifests) > _MAX_MANIFESTS:
            raise EvidenceRejected(
                "The file is not an image index. Generate one with docker buildx imagetools "
                "inspect --raw NAME."
            )
        platforms = [
            "/".join(
                filter(None, (get_text(manifest, "platform", part) for part in _PLATFORM_FIELDS))
            )
            for manifest in manifests
        ]
        facts: dict[str, Json] = {
            "platforms": list(dict.fromkeys(platform or "unknown" for platform in platforms)),
            "digests": [get_text(manifest, "digest") for manifest in manifests],
        }
        platform_list = ", ".join(map(str, platforms))
        digests = (f"sha256:{hashlib.sha256(raw).hexdigest()}",)
        return Parsed(
            EvidenceOutcome.PASS, facts, f"Built for {platform_list}."[:400], about=digests
        )


_PLATFORM_FIELDS: Final = ("os", "architecture", "variant")
