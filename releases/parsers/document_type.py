"""Removes the harmless DOCTYPE declarations that Istanbul, gcovr, PHPUnit and JaCoCo write.

If the XML parser accepted a DOCTYPE, it would drop unknown entities from values and add default
attributes. A DOCTYPE without an internal subset is therefore overwritten with spaces, which
preserves line and column numbers. Any other DOCTYPE is still rejected.
"""

import re
from typing import Final

_WITHIN: Final = 64 * 1024
_LITERAL: Final = rb"""(?:"[^"<>]{0,300}"|'[^'<>]{0,300}')"""
_HARMLESS: Final = re.compile(
    rb"<!DOCTYPE\s+[\w:.-]{1,100}"
    rb"(?:\s+SYSTEM\s+" + _LITERAL + rb"|\s+PUBLIC\s+" + _LITERAL + rb"\s+" + _LITERAL + rb")?"
    rb"\s*(?:\[\s*\]\s*)?>"
)
_NOT_WHITE: Final = re.compile(rb"[^\s]")
_BEFORE: Final = ((b"<?", b"?>"), (b"<!--", b"-->"))


def without_document_type(block: bytes) -> bytes:
    """Return the report's first block with a harmless DOCTYPE replaced by spaces."""
    offset = _after_prologue(block[:_WITHIN])
    match = _HARMLESS.match(block, offset)
    if match is None:
        return block
    return block[:offset] + _NOT_WHITE.sub(b" ", match[0]) + block[match.end() :]


def _after_prologue(text: bytes) -> int:
    """Return the offset after the XML declaration, processing instructions and comments."""
    offset = 3 if text.startswith(b"\xef\xbb\xbf") else 0
    while True:
        while text[offset : offset + 1].isspace():
            offset += 1
        end = next((end for begin, end in _BEFORE if text.startswith(begin, offset)), None)
        end_offset = text.find(end, offset) if end else -1
        if end is None or end_offset < 0:
            return offset
        offset = end_offset + len(end)
