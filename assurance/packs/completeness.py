"""The statement of completeness: each file's query and row count, and the reconciliation.

Auditors call this IPE (information produced by the entity). All counts use one snapshot.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

import orjson

from assurance.csv_text import build_csv, format_csv_row
from assurance.packs.change_summary import CHANGE_REPORT_PATH, ChangeSummary
from assurance.packs.lists import get_column_descriptions
from assurance.packs.lists.references import PEOPLE, get_references
from assurance.packs.population import POPULATION_SQL_PARAMETERS, AuditPopulation, PopulationSource
from assurance.packs.samples import TIMELINE_COLUMNS
from assurance.packs.scope import PackScope
from assurance.packs.snapshot import DatabaseSnapshot
from assurance.packs.zip_file import PackZipArchive
from audit.entries.timestamps import format_utc

VERSION: Final = "gatehouse.ipe/v1"
_CHUNK: Final = 500
_COMPARED: Final = ("check", "expected", "actual", "result")
_COLUMNS: Final = ("file", "place", "column", "meaning", "references")


@dataclass(frozen=True)
class PackFile:
    """A tabular file in the pack. ``columns`` maps column names to descriptions."""

    path: str
    title: str
    rows: int
    source: Sequence[str]
    sql: str = ""
    columns: Mapping[str, str] = field(default_factory=dict)

    @property
    def document(self) -> dict[str, Any]:
        return {
            "path": self.path,
            "title": self.title,
            "rows": self.rows,
            "source": list(self.source),
            "sql": " ".join(self.sql.split()),
            "columns": [
                {"name": name, "meaning": meaning} for name, meaning in self.columns.items()
            ],
        }


@dataclass(frozen=True)
class CountComparison:
    """The result of one reconciliation check."""

    check: str
    expected: int
    actual: int

    @property
    def result(self) -> str:
        """``equal`` or ``different``."""
        return "equal" if self.expected == self.actual else "different"

    @property
    def document(self) -> dict[str, Any]:
        return {
            "check": self.check,
            "expected": self.expected,
            "actual": self.actual,
            "result": self.result,
        }


@dataclass
class CompletenessStatement:
    """Collects the pack's file descriptions and reconciliation results."""

    files: list[PackFile] = field(default_factory=list)
    compared: list[CountComparison] = field(default_factory=list)
    control: Mapping[str, Any] | None = None
    """The content of ``control.json``, if the pack covers a control."""
    changes: ChangeSummary = field(default_factory=ChangeSummary)
    people: set[str] = field(default_factory=set)
    """The pseudonyms that the files refer to."""
    _meanings: Mapping[str, str] = field(default_factory=get_column_descriptions)

    def describe_columns(
        self, columns: Iterable[str], own: Mapping[str, str] | None = None
    ) -> dict[str, str]:
        """Return the columns' descriptions in order. ``own`` overrides the shared descriptions."""
        descriptions = {**self._meanings, **(own or {})}
        return {name: descriptions[name] for name in columns}

    def add_population(
        self,
        archive: PackZipArchive,
        snapshot: DatabaseSnapshot,
        population: AuditPopulation,
        parameters: dict[str, Any],
    ) -> None:
        """Stream a list into the archive as CSV."""
        path = f"population/{population.name}.csv"
        number = 0
        with (
            snapshot.streaming(population.sql, parameters) as (columns, rows),
            archive.open_member(path) as out,
        ):
            out.write(format_csv_row(columns).encode())
            batch: list[str] = []
            people = [at for at, name in enumerate(columns) if get_references(path, name) == PEOPLE]
            for row in rows:
                for at in people:
                    self.people.update((row[at] or "").split())
                batch.append(format_csv_row(row))
                number += 1
                if len(batch) == _CHUNK:
                    out.write("".join(batch).encode())
                    batch.clear()
            out.write("".join(batch).encode())
        self.files.append(
            PackFile(
                path,
                population.title,
                number,
                population.source,
                population.sql,
                self.describe_columns(columns, population.columns),
            )
        )

    def compare(
        self,
        snapshot: DatabaseSnapshot,
        sources: Sequence[PopulationSource],
        parameters: dict[str, Any],
    ) -> None:
        """Run the reconciliation checks."""
        for source in sources:
            for reconciliation in source.reconciliations:
                expected = int(snapshot.one(reconciliation.expected, parameters))
                actual = int(snapshot.one(reconciliation.actual, parameters))
                self.compared.append(CountComparison(reconciliation.check, expected, actual))

    @property
    def in_reading_order(self) -> list[PackFile]:
        """The files in display order: the change report, the lists, the event files."""
        return sorted(
            self.files,
            key=lambda item: (
                item.path != CHANGE_REPORT_PATH,
                not item.path.startswith("population/"),
            ),
        )

    @property
    def exceptions(self) -> list[CountComparison]:
        """The reconciliation checks whose counts differ."""
        return [item for item in self.compared if item.result != "equal"]

    def add_to(self, archive: PackZipArchive, metadata: dict[str, Any], scope: PackScope) -> None:
        """Add the statement, the reconciliation table and the column descriptions to the archive."""
        rows = [(item.check, item.expected, item.actual, item.result) for item in self.compared]
        self._add_table(
            archive,
            "reconciliation",
            "Reconciliation of the database with the audit log",
            _COMPARED,
            rows,
        )
        tables = {file.path: file.columns for file in self.files}
        tables["population/columns.csv"] = self.describe_columns(_COLUMNS)
        tables["samples/*/timeline.csv"] = self.describe_columns(TIMELINE_COLUMNS)
        column_rows = [
            (path, number, name, meaning, get_references(path, name))
            for path in sorted(tables)
            for number, (name, meaning) in enumerate(tables[path].items(), 1)
        ]
        self._add_table(archive, "columns", "Descriptions of all columns", _COLUMNS, column_rows)
        values = {
            name: _to_json_value(scope.parameters.get(name))
            for name in POPULATION_SQL_PARAMETERS
            if name != "size"
        }
        content = {
            "statement": VERSION,
            **metadata,
            "parameters": {
                **values,
                "at": metadata["requested_at"],
                "size": metadata["log"]["size"],
            },
            "files": [file.document for file in sorted(self.files, key=lambda item: item.path)],
            "reconciliation": [item.document for item in self.compared],
        }
        option = orjson.OPT_INDENT_2 | orjson.OPT_SORT_KEYS
        archive.add("ipe_statement.json", orjson.dumps(content, option=option) + b"\n")

    def _add_table(
        self,
        archive: PackZipArchive,
        name: str,
        title: str,
        columns: Sequence[str],
        rows: Sequence[Sequence[Any]],
    ) -> None:
        path = f"population/{name}.csv"
        archive.add(path, build_csv(columns, rows))
        self.files.append(
            PackFile(path, title, len(rows), (), columns=self.describe_columns(columns))
        )


def _to_json_value(value: Any) -> Any:
    return format_utc(value) if hasattr(value, "astimezone") else value
