"""A form field for a table, with one input per cell and buttons that add and remove rows.

Inputs have names like ``metrics-0-type``. The buttons submit the whole form, so they work without
JavaScript. With htmx, only the rows are rendered again.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from django import forms

from releases.model_review.cards.fields import MAX_LINE_LENGTH, MAX_TABLE_ROWS, CardField

ADD_ROW_BUTTON, REMOVE_ROW_BUTTON = "add_row", "remove_row"
"""Button names. Their values are ``<field>`` and ``<field>-<row index>``."""

_ROW_KEY_PATTERN: Final = re.compile(r"([a-z_]+)-([0-9]{1,6})")

TableRows = list[dict[str, str]]


class TableWidget(forms.Widget):
    """Read the submitted cells. A template renders them."""

    def __init__(self, field: CardField) -> None:
        super().__init__()
        self.columns = field.columns

    def value_from_datadict(self, data: Mapping[str, Any], _files: Any, name: str) -> TableRows:
        """Return the rows in order, including blank ones."""
        indexes = {
            int(match[2])
            for key in data
            if (match := _ROW_KEY_PATTERN.match(key))
            and match[1] == name
            and key[match.end() :][:1] == "-"
        }
        return [
            {
                column.name: str(data.get(f"{name}-{index}-{column.name}", ""))
                for column in self.columns
            }
            for index in sorted(indexes)
        ]

    def value_omitted_from_data(self, _data: Any, _files: Any, _name: str) -> bool:
        """Treat missing inputs as an empty table."""
        return False


class TableField(forms.Field):
    """A list of rows, which the form must still validate."""

    def __init__(self, field: CardField, **options: Any) -> None:
        super().__init__(required=False, widget=TableWidget(field), **options)
        self.columns = field.columns


@dataclass(frozen=True, kw_only=True)
class TableCell:
    """One table input. It is a select if it has ``choices``."""

    id: str
    name: str
    title: str
    value: str
    max_length: int
    choices: Sequence[str]

    @property
    def is_multiline(self) -> bool:
        """Whether the cell needs a textarea."""
        return self.max_length > MAX_LINE_LENGTH


@dataclass(frozen=True, kw_only=True)
class TableRowContext:
    """One rendered row. ``key`` is the value of its remove button."""

    number: int
    key: str
    cells: Sequence[TableCell]
    is_new: bool


@dataclass(frozen=True, kw_only=True)
class TableContext:
    """The rendered rows of a field. There is always at least one."""

    field: forms.BoundField
    rows: Sequence[TableRowContext]
    can_add_row: bool


def build_table_context(field: forms.BoundField, *, new: str = "") -> TableContext | None:
    """Return the rows for the template, or None if the field is not a table.

    Args:
        new: The name of the field that just gained a row. That row gets the focus.
    """
    if not isinstance(field.field, TableField):
        return None
    rows: TableRows = field.value() or [{}]
    last = len(rows) if field.name == new else 0
    row_contexts = [
        TableRowContext(
            number=number,
            key=f"{field.name}-{number - 1}",
            cells=list(_build_cells(field.name, field.field, row, number - 1)),
            is_new=number == last,
        )
        for number, row in enumerate(rows, 1)
    ]
    return TableContext(field=field, rows=row_contexts, can_add_row=len(rows) < MAX_TABLE_ROWS)


def apply_row_button(form: forms.Form, data: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return the form values after adding or removing a row, or None if neither button was used."""
    if ADD_ROW_BUTTON not in data and REMOVE_ROW_BUTTON not in data:
        return None
    values = {
        name: field.widget.value_from_datadict(data, {}, name)
        for name, field in form.fields.items()
    }
    name, match = (
        str(data.get(ADD_ROW_BUTTON, "")),
        _ROW_KEY_PATTERN.fullmatch(str(data.get(REMOVE_ROW_BUTTON, ""))),
    )
    if isinstance(form.fields.get(name), TableField):
        values[name] = [*values[name], {}][:MAX_TABLE_ROWS]
    if match and isinstance(form.fields.get(match[1]), TableField):
        del values[match[1]][int(match[2]) : int(match[2]) + 1]
    return values


def _build_cells(
    name: str, field: TableField, row: Mapping[str, str], index: int
) -> Iterator[TableCell]:
    for column in field.columns:
        yield TableCell(
            id=f"id_{name}-{index}-{column.name}",
            name=f"{name}-{index}-{column.name}",
            title=column.title,
            value=row.get(column.name, ""),
            max_length=column.max_length,
            choices=column.choices,
        )
