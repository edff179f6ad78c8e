"""Write the inventory as CSV, and read it back as spreadsheets save it."""

import codecs
import csv
import io
import re
from collections.abc import Iterator, Sequence
from typing import Any, Final

from django.utils.text import Truncator

from assurance.csv_text import format_csv_row, unescape_csv_cell
from catalog.errors import InvalidInput
from catalog.models import RiskTier
from models_registry.inventory.actions.import_records import ImportRow
from models_registry.inventory.editing import FIELDS
from models_registry.inventory.models import InventoryModel, Lifecycle
from models_registry.inventory.names import DEPENDENCY_SEPARATOR

COLUMNS: Final = ("project", "name", *FIELDS)
HEADER: Final = format_csv_row(COLUMNS)
MAX_BYTES: Final = 10 * 1024 * 1024
MAX_ROWS: Final = 10_000
_HEADER_SEARCH_ROWS: Final = 10
_CHOICES: Final = {
    "risk_tier": {
        text.lower(): value for value, label in RiskTier.choices for text in (value, label)
    },
    "lifecycle": {
        text.lower(): value for value, label in Lifecycle.choices for text in (value, label)
    },
}


def format_record(row: InventoryModel) -> str:
    """Return the record's line. Load its project, people and dependencies first."""
    return format_csv_row(
        [
            row.project.slug, row.name, row.owner and row.owner.username,
            row.validator and row.validator.username, row.purpose, row.vendor, row.risk_tier,
            row.lifecycle,
            f" {DEPENDENCY_SEPARATOR} ".join(other.name for other in row.dependencies.all()),
        ]
    )  # fmt: skip


def parse_inventory(content: bytes) -> list[ImportRow]:
    """Return the file's rows, numbered as in a spreadsheet.

    Raises:
        InvalidInput: the file as a whole cannot be read.
    """
    if len(content) > MAX_BYTES:
        raise _reject(f"The file is larger than {MAX_BYTES // 2**20} MB. Split it.")
    header, lines = _find_header(_decode(content))
    rows = [_build_row(number, header, cells) for number, cells in lines if any(cells)]
    if not rows:
        raise _reject("The file has no rows below its header.")
    if len(rows) > MAX_ROWS:
        raise _reject(f"The file has {len(rows):,} rows. Import at most {MAX_ROWS:,} at a time.")
    return rows


def describe_ignored_columns(content: bytes) -> str:
    """Return a notice about the columns that ``parse_inventory`` ignores, or an empty string."""
    header, _ = _find_header(_decode(content))
    ignored = [name for name in dict.fromkeys(header) if name and name not in COLUMNS]
    if not ignored:
        return ""
    listed = Truncator(", ".join(ignored)).chars(300)
    return f"These columns were ignored: {listed}. The import reads only: {', '.join(COLUMNS)}."


def _reject(message: str) -> InvalidInput:
    return InvalidInput.for_field("file", message)


def _decode(content: bytes) -> str:
    is_utf16 = content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    fallbacks = () if content.startswith(codecs.BOM_UTF8) else ("cp1252",)
    for encoding in ("utf-16",) if is_utf16 else ("utf-8-sig", *fallbacks):
        try:
            text = content.decode(encoding)
        except UnicodeDecodeError:
            continue
        if "\x00" not in text:
            return text
    raise _reject("The file is not text in UTF-8 or Windows-1252. In Excel, save it as CSV UTF-8.")


def _find_header(text: str) -> tuple[list[str], Iterator[tuple[int, list[str]]]]:
    """Return the column names and the remaining rows, using the delimiter that reveals a header."""
    for delimiter in ",;\t":
        lines = _read(text, delimiter)
        try:
            for number, cells in lines:
                names = [re.sub(r"[\s-]+", "_", cell.lower()) for cell in cells]
                if "project" in names and "name" in names:
                    break
                if number >= _HEADER_SEARCH_ROWS:
                    names = []
                    break
            else:
                names = []
        except InvalidInput:
            continue  # quoted cells are malformed under the wrong delimiter
        if names:
            _check_columns(names)
            return names, lines
    raise _reject(
        "The file has no header row with the columns project and name. Export the inventory to get "
        "a template."
    )


def _read(text: str, delimiter: str) -> Iterator[tuple[int, list[str]]]:
    stream = io.StringIO(text, newline="")
    reader = csv.reader(stream, delimiter=delimiter, skipinitialspace=True, strict=True)
    number = 0
    try:
        for number, cells in enumerate(reader, start=1):
            yield number, [unescape_csv_cell(cell).strip() for cell in cells]
    except csv.Error as error:
        raise _reject(f"Row {number + 1} is not valid CSV ({error}). Check its quotes.") from error


def _check_columns(names: Sequence[str]) -> None:
    for name in COLUMNS:
        if names.count(name) > 1:
            raise _reject(f"The column {name} appears twice. Remove one.")


def _build_row(number: int, header: Sequence[str], cells: Sequence[str]) -> ImportRow:
    unnamed = [cell for at, cell in enumerate(cells) if at >= len(header) or not header[at]]
    if any(unnamed):
        raise _reject(
            f"Row {number} has a value in a column without a name. Put quotes around text that "
            "contains the delimiter."
        )
    # Cells missing from a short row leave their fields unchanged.
    values: dict[str, Any] = {
        name: cell for name, cell in zip(header, cells, strict=False) if name in COLUMNS
    }
    for name, choices in _CHOICES.items():
        if text := values.pop(name, ""):
            values[name] = choices.get(text.lower(), text)
    if "dependencies" in values:
        names = (name.strip() for name in values["dependencies"].split(DEPENDENCY_SEPARATOR))
        values["dependencies"] = [name for name in names if name]
    return ImportRow(number, values.pop("project", "").lower(), values.pop("name", ""), values)
