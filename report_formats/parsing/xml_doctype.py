"""Removes the harmless DOCTYPE declarations that Istanbul, gcovr, PHPUnit and JaCoCo write.

If the XML parser accepted a DOCTYPE, it would drop unknown entities from values and add default
attributes. A DOCTYPE without an internal subset is therefore overwritten with spaces, which
preserves line and column numbers. Any other DOCTYPE is still rejected.
"""

import re
from typing import Final

_MAX_PROLOG_BYTES: Final = 64 * 1024
_LITERAL: Final = rb"""(?:"[^"<>]{0,300}"|'[^'<>]{0,300}')"""
_HARMLESS_DOCTYPE: Final = re.compile(
    rb"<!DOCTYPE\s+[\w:.-]{1,100}"
    rb"(?:\s+SYSTEM\s+" + _LITERAL + rb"|\s+PUBLIC\s+" + _LITERAL + rb"\s+" + _LITERAL + rb")?"
    rb"\s*(?:\[\s*\]\s*)?>"
)
_NON_WHITESPACE: Final = re.compile(rb"[^\s]")
_PROLOG_DELIMITERS: Final = ((b"<?", b"?>"), (b"<!--", b"-->"))


def blank_out_doctype(block: bytes) -> bytes:
    """Return the report's first block with a harmless DOCTYPE replaced by spaces."""
    offset = _skip_prolog(block[:_MAX_PROLOG_BYTES])
    match = _HARMLESS_DOCTYPE.match(block, offset)
    if match is None:
        return block
    return block[:offset] + _NON_WHITESPACE.sub(b" ", match[0]) + block[match.end() :]


def _skip_prolog(text: bytes) -> int:
    """Return the offset after the XML declaration, processing instructions and comments."""
    offset = 3 if text.startswith(b"\xef\xbb\xbf") else 0
    while True:
        while text[offset : offset + 1].isspace():
            offset += 1
        end = next(
            (end for begin, end in _PROLOG_DELIMITERS if text.startswith(begin, offset)), None
        )
        end_offset = text.find(end, offset) if end else -1
        if end is None or end_offset < 0:
            return offset
        offset = end_offset + len(end)
