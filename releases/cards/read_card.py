"""Detect the format of a model card file and parse it."""

from collections.abc import Mapping
from typing import BinaryIO, Final

from releases.cards.cyclonedx_in import read_cyclonedx
from releases.cards.found import Found
from releases.cards.google import PARTS, read_google
from releases.cards.hugging_face_in import read_hugging_face
from releases.parsers.bounded_read import blocks
from releases.parsers.errors import EvidenceRejected
from releases.parsers.strict_json import read_json

LARGEST: Final = 4 * 1024 * 1024
"""Cards with embedded images can exceed this. Remove the images before uploading."""

VERSION: Final = "1"
"""Increment this whenever the same file would produce a different card."""

_KNOWN: Final = (
    "Supported formats are Hugging Face README.md (starting with ---), Google Model Card Toolkit "
    "JSON and CycloneDX 1.5 to 1.7 JSON."
)


def read_card(stream: BinaryIO, *, digest: str = "") -> Found:
    """Parse a model card. ``digest`` is the digest of the target artifact version.

    Raises:
        EvidenceRejected: The format is unknown or the file is invalid.
    """
    stream.seek(0)
    head = stream.read(4096).removeprefix(b"\xef\xbb\xbf").lstrip()
    stream.seek(0)
    if not head:
        raise EvidenceRejected("The file is empty.")
    if head.startswith(b"---"):
        card = read_hugging_face(_text(stream))
    elif head.startswith((b"{", b"[")):
        card = _read_json(stream, digest)
    else:
        raise EvidenceRejected(f"The file is not a model card. {_KNOWN}")
    if not card.content:
        raise EvidenceRejected(f"This {card.title} contains no fields that Gatehouse can import.")
    return card


def _read_json(stream: BinaryIO, digest: str) -> Found:
    document = read_json(stream, limit=LARGEST)
    if isinstance(document, Mapping):
        if document.get("bomFormat") == "CycloneDX":
            return read_cyclonedx(document, digest=digest)
        if any(isinstance(document.get(part), Mapping) for part in PARTS):
            return read_google(document)
    raise EvidenceRejected(f"The JSON file is not a model card. {_KNOWN}")


def _text(stream: BinaryIO) -> str:
    raw = b"".join(blocks(stream, limit=LARGEST))
    try:
        return raw.decode("utf-8-sig")
    except UnicodeDecodeError as error:
        raise EvidenceRejected(f"The file is not UTF-8 text (byte {error.start}).") from None
