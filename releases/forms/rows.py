"""A form field for a table, with one input per cell and buttons that add and remove rows.

Inputs have names like ``metrics-0-type``. The buttons submit the whole form, so they work without
JavaScript. With htmx, only the rows are rendered again.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from django import forms

from releases.cards.fields import LONGEST_LINE, MOST_ROWS, CardField

ADD, REMOVE = "add_row", "remove_row"
"""Button names. Their values are ``<field>`` and ``<field>-<row index>``."""

_PLACE: Final = re.compile(r"([a-z_]+)-([0-9]{1,6})")

Rows = list[dict[str, str]]


class RowsWidget(forms.Widget):
    """Read the submitted cells. A template renders them."""

    def __init__(self, field: CardField) -> None:
        super().__init__()
        self.columns = field.columns

    def value_from_datadict(self, data: Mapping[str, Any], _files: Any, name: str) -> Rows:
        """Return the rows in order, including blank ones."""
        indexes = {
            int(match[2])
            for key in data
            if (match := _PLACE.match(key)) and match[1] == name and key[match.end() :][:1] == "-"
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


class RowsField(forms.Field):
    """A list of rows, which the form must still validate."""

    def __init__(self, field: CardField, **options: Any) -> None:
        super().__init__(required=False, widget=RowsWidget(field), **options)
        self.columns = field.columns


@dataclass(frozen=True, kw_only=True)
class Cell:
    """One table input. It is a select if it has ``choices``."""

    id: str
    name: str
    title: str
    value: str
    longest: int
    words: Sequence[str]

    @property
    def is_high(self) -> bool:
        """Whether the cell needs a textarea."""
        return self.longest > LONGEST_LINE


@dataclass(frozen=True, kw_only=True)
class RowShown:
    """One rendered row. ``key`` is the value of its remove button."""

    number: int
    place: str
    cells: Sequence[Cell]
    is_new: bool


@dataclass(frozen=True, kw_only=True)
class RowsShown:
    """The rendered rows of a field. There is always at least one."""

    field: forms.BoundField
    rows: Sequence[RowShown]
    may_grow: bool


def shown(field: forms.BoundField, *, new: str = "") -> RowsShown | None:
    """Return the rows for the template, or None if the field is not a table.

    Args:
        new: The name of the field that just gained a row. That row gets the focus.
    """
    if not isinstance(field.field, RowsField):
        return None
    rows: Rows = field.value() or [{}]
    last = len(rows) if field.name == new else 0
    row_contexts = [
        RowShown(
            number=number,
            place=f"{field.name}-{number - 1}",
            cells=list(_cells(field.name, field.field, row, number - 1)),
            is_new=number == last,
        )
        for number, row in enumerate(rows, 1)
    ]
    return RowsShown(field=field, rows=row_contexts, may_grow=len(rows) < MOST_ROWS)


def regrown(form: forms.Form, data: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return the form values after adding or removing a row, or None if neither button was used."""
    if ADD not in data and REMOVE not in data:
        return None
    values = {
        name: field.widget.value_from_datadict(data, {}, name)
        for name, field in form.fields.items()
    }
    name, match = str(data.get(ADD, "")), _PLACE.fullmatch(str(data.get(REMOVE, "")))
    if isinstance(form.fields.get(name), RowsField):
        values[name] = [*values[name], {}][:MOST_ROWS]
    if match and isinstance(form.fields.get(match[1]), RowsField):
        del values[match[1]][int(match[2]) : int(match[2]) + 1]
    return values


def _cells(name: str, field: RowsField, row: Mapping[str, str], index: int) -> Iterator[Cell]:
    for column in field.columns:
        yield Cell(
            id=f"id_{name}-{index}-{column.name}",
            name=f"{name}-{index}-{column.name}",
            title=column.title,
            value=row.get(column.name, ""),
            longest=column.longest,
            words=column.words,
        )
