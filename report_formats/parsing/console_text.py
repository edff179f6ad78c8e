"""Recognizes the text that `command > report 2>&1` mixes into a report."""

import re
from typing import Final

_SEARCH_LENGTH: Final = 1024 * 1024
_WHITESPACE: Final = re.compile(r"\s*")
_NOTICE: Final = re.compile(
    r"(?:go: (?:downloading|extracting|finding|found) |npm (?:WARN|warn|notice)\b|yarn run v|Done in \d"
    r"|\(node:\d+\) |\(Use `node |[>$+] )[^\r\n{]*+(?!\{)\s*"
)
"""A progress message, or an echoed command. Unlike other text, it never reports a failure."""
_JSON_START: Final = re.compile(r"\{|\[(?![A-Za-z]|\d{1,4}[-:/])")
"""Does not match a log line, such as `[INFO] …` or `[10:15:00] …`."""
_GO_EVENT: Final = re.compile(
    r'(?<![^\r\n])[ \t]{0,8}\{(?:"(?:Time|ImportPath)": ?"[^"\n]*+", ?)?"Action": ?"'
)


def skip_notices(text: str, offset: int = 0) -> int:
    """Return the offset after any whitespace and harmless messages."""
    match = _WHITESPACE.match(text, offset)
    while match:
        offset = match.end()
        match = _NOTICE.match(text, offset)
    return offset


def starts_with_json(text: str) -> bool:
    """Return whether an object or a list follows any harmless messages."""
    return bool(_JSON_START.match(text, skip_notices(text)))


def has_go_events(text: str) -> bool:
    """Return whether a line near the start is an event of `go test -json`."""
    head = text[:_SEARCH_LENGTH]
    return '"Action":' in head and not head.startswith("[{") and bool(_GO_EVENT.search(head))
