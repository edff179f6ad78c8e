"""Detect the format of a model card file and parse it."""

from collections.abc import Mapping
from typing import BinaryIO, Final

from releases.model_review.cards.cyclonedx_import import read_cyclonedx
from releases.model_review.cards.google_import import GOOGLE_CARD_SECTIONS, read_google_model_card
from releases.model_review.cards.hugging_face_import import read_hugging_face_card
from releases.model_review.cards.import_result import ParsedCard
from report_formats.errors import EvidenceRejected
from report_formats.parsing.bounded_read import iter_blocks
from report_formats.parsing.strict_json import read_json

MAX_CARD_BYTES: Final = 4 * 1024 * 1024
"""Cards with embedded images can exceed this. Remove the images before uploading."""

VERSION: Final = "1"
"""Increment this whenever the same file would produce a different card."""

_SUPPORTED_FORMATS_HINT: Final = (
    "Supported formats are Hugging Face README.md (starting with ---), Google Model Card Toolkit "
    "JSON and CycloneDX 1.5 to 1.7 JSON."
)


def read_card(stream: BinaryIO, *, digest: str = "") -> ParsedCard:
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
        card = read_hugging_face_card(_read_text(stream))
    elif head.startswith((b"{", b"[")):
        card = _read_json(stream, digest)
    else:
        raise EvidenceRejected(f"The file is not a model card. {_SUPPORTED_FORMATS_HINT}")
    if not card.content:
        raise EvidenceRejected(f"This {card.title} contains no fields that Gatehouse can import.")
    return card


def _read_json(stream: BinaryIO, digest: str) -> ParsedCard:
    document = read_json(stream, limit=MAX_CARD_BYTES)
    if isinstance(document, Mapping):
        if document.get("bomFormat") == "CycloneDX":
            return read_cyclonedx(document, digest=digest)
        if any(isinstance(document.get(part), Mapping) for part in GOOGLE_CARD_SECTIONS):
            return read_google_model_card(document)
    raise EvidenceRejected(f"The JSON file is not a model card. {_SUPPORTED_FORMATS_HINT}")


def _read_text(stream: BinaryIO) -> str:
    raw = b"".join(iter_blocks(stream, limit=MAX_CARD_BYTES))
    try:
        return raw.decode("utf-8-sig")
    except UnicodeDecodeError as error:
        raise EvidenceRejected(f"The file is not UTF-8 text (byte {error.start}).") from None
