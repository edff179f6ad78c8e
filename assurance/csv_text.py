"""RFC 4180 CSV output with protection against spreadsheet formula injection.

A cell gets a leading apostrophe if it starts with a tab or line break, or with ``=``, ``+``, ``-``
or ``@`` (including full-width forms, and after optional whitespace). Cells that already look
escaped get another apostrophe, so the escaping is reversible. The characters follow OWASP's CSV
injection guidance, plus whitespace.
"""

import re
from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import Any, Final

from audit.entries.timestamps import format_utc

WHITESPACE_CHARACTERS: Final = " \u00a0\t\r\n"
FORMULA_PREFIX_CHARACTERS: Final = "=+-@\uff1d\uff0b\uff0d\uff20"
_FORMULA: Final = re.compile(
    rf"'*(?:[{WHITESPACE_CHARACTERS}]*[{re.escape(FORMULA_PREFIX_CHARACTERS)}]|[\t\r\n])"
)
_QUOTED: Final = re.compile(r'[",;\t\r\n]')
"""LibreOffice also splits at semicolons and tabs, after which a formula could start."""
_SUSPECT: Final = frozenset(f"'{WHITESPACE_CHARACTERS}{FORMULA_PREFIX_CHARACTERS}")
"""Leading characters that may need escaping. Other cells take the fast path."""


def format_csv_cell(value: Any) -> str:
    """Format a value as a cell. None is empty, booleans are Y or N, and times are in UTC."""
    if type(value) is str and value[:1] not in _SUSPECT and _QUOTED.search(value) is None:
        return value
    if value is None:
        return ""
    if value is True or value is False:
        return "Y" if value else "N"
    return _escape(format_utc(value) if isinstance(value, datetime) else str(value))


def _escape(text: str) -> str:
    if _FORMULA.match(text):
        text = f"'{text}"
    if _QUOTED.search(text):
        return '"' + text.replace('"', '""') + '"'
    return text


def unescape_csv_cell(text: str) -> str:
    """Remove the apostrophe that protects a formula."""
    return text[1:] if text.startswith("'") and _FORMULA.match(text) else text


def format_csv_row(values: Sequence[Any]) -> str:
    """Format one row with its line ending. A single empty cell is quoted to keep the row."""
    return (",".join(map(format_csv_cell, values)) or '""') + "\r\n"


def build_csv(header: Sequence[str], rows: Iterable[Sequence[Any]]) -> bytes:
    """Return a complete CSV file, built in memory."""
    return "".join([format_csv_row(header), *map(format_csv_row, rows)]).encode()
