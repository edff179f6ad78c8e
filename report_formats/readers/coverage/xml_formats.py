"""Readers for XML coverage reports: Cobertura, Clover and JaCoCo.

Totals are used only if the report has no better data. Sources: coverage.py (`xmlreport.py`),
Istanbul (`istanbul-reports`), JaCoCo (`report.dtd`) and OpenClover.
"""

import re
from collections.abc import Callable, Mapping
from typing import BinaryIO, Final, Protocol

from report_formats.errors import EvidenceRejected
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_values import strip_checkout_path
from report_formats.parsing.xml_stream import feed_xml
from report_formats.readers.coverage.lines import LineCoverage, parse_count
from report_formats.readers.coverage.measurements import CoverageCounts, CoverageData

_Attributes = Mapping[str, str]
#: `condition-coverage="50% (1/2)"`
_BRANCH_COUNTS_PATTERN: Final = re.compile(r"\((\d{1,9})/(\d{1,9})\)")

_SOURCE_PATH: Final = ["sources", "source"]
_SOURCE_DEPTH: Final = 3
_MAX_PATH_LENGTH: Final = 1000

_HIT_COUNT_LABEL: Final = "The hit count of a line in {}"

# Pester adds a timestamp to the report name. It is removed so that a rerun has the same name.
_TIMESTAMP_SUFFIX: Final = re.compile(r"\s*\(\d\d/\d\d/\d{4} [\d:]+\)$")


class _Reader(Protocol):
    """Event handler for one format. `path` lists the element's ancestors and its own name."""

    def start(self, path: list[str], attributes: _Attributes) -> None: ...

    def end(self, path: list[str]) -> None: ...

    def get_coverage(self) -> CoverageData: ...


class _CoberturaReader:
    """Reads Cobertura. Lines appear under each class and again, or only, under its methods."""

    def __init__(self, root: _Attributes) -> None:
        self._lines = LineCoverage()
        self._file = ""
        self._class_lines: list[_Attributes] = []
        self._method_lines: list[_Attributes] = []
        self._root = root

    def start(self, path: list[str], attributes: _Attributes) -> None:
        if path[-1] == "class":
            self._file = (attributes.get("filename") or attributes.get("name", "")).replace(
                "\\", "/"
            )
            self._class_lines, self._method_lines = [], []
        elif path[-1] == "line":
            (self._method_lines if "method" in path else self._class_lines).append(attributes)

    def end(self, path: list[str]) -> None:
        if path[-1] != "class":
            return
        for line in self._class_lines or self._method_lines:
            number = line.get("number", "")
            self._lines.add_line(
                self._file, number, hits=parse_count(line.get("hits"), _HIT_COUNT_LABEL, self._file)
            )
            if match := _BRANCH_COUNTS_PATTERN.search(line.get("condition-coverage", "")):
                self._lines.add_branches(self._file, number, int(match[1]), int(match[2]))

    def get_coverage(self) -> CoverageData:
        files = self._lines.counts()
        declared = _parse_line_rate(self._root) if "lines-valid" in self._root else None
        # Ignore a rate without a total: coverage.py writes 1 when no lines were measured.
        return CoverageData(files, None if files else self._totals(), declared_percent=declared)

    def _totals(self) -> CoverageCounts:
        names = ("lines-valid", "lines-covered", "branches-valid", "branches-covered")
        return CoverageCounts(*(parse_count(self._root.get(name) or "0", name) for name in names))


class _CloverReader:
    """Reads Clover from file metrics, or from lines if a file has none. Test code is excluded."""

    def __init__(self, _root: _Attributes) -> None:
        self._file = ""
        self._files: dict[str, CoverageCounts] = {}
        self._lines = LineCoverage()
        self._totals: CoverageCounts | None = None

    def start(self, path: list[str], attributes: _Attributes) -> None:
        if "testproject" in path:
            return
        match path[-2:]:
            case [_, "file"]:
                self._file = attributes.get("path") or attributes.get("name", "")
            case ["file", "metrics"]:
                self._files[self._file] = _parse_clover_metrics(attributes)
            case ["project", "metrics"]:
                self._totals = _parse_clover_metrics(attributes)
            case ["file", "line"] if attributes.get("type") in {"stmt", "cond"}:
                hits = parse_count(attributes.get("count", "0"), _HIT_COUNT_LABEL, self._file)
                self._lines.add_line(self._file, attributes.get("num", ""), hits=hits)

    def end(self, path: list[str]) -> None:
        """Do nothing: all data is in the start tag."""

    def get_coverage(self) -> CoverageData:
        return CoverageData({**self._lines.counts(), **self._files}, self._totals)


class _JaCoCoReader:
    """Reads JaCoCo from report and source file counters. The other levels repeat the same data."""

    def __init__(self, root: _Attributes) -> None:
        self._name = _TIMESTAMP_SUFFIX.sub("", root.get("name", ""))
        self._package = self._file = ""
        self._totals: dict[str, tuple[int, int]] = {}
        self._files: dict[str, dict[str, tuple[int, int]]] = {}

    def start(self, path: list[str], attributes: _Attributes) -> None:
        match path[-2:]:
            case [_, "package"]:
                self._package = attributes.get("name", "")
            case [_, "sourcefile"]:
                self._file = f"{self._package}/{attributes.get('name', '')}".lstrip("/")
                self._files[self._file] = {}
            case ["sourcefile", "counter"]:
                self._files[self._file] |= _parse_jacoco_counter(attributes)
            case ["report", "counter"]:
                self._totals |= _parse_jacoco_counter(attributes)

    def end(self, path: list[str]) -> None:
        """Do nothing: all data is in the start tag."""

    def get_coverage(self) -> CoverageData:
        files = {name: _convert_jacoco_counters(counters) for name, counters in self._files.items()}
        return CoverageData(
            files, _convert_jacoco_counters(self._totals) if self._totals else None, name=self._name
        )


class _FormatDispatcher:
    """Selects a reader based on the root element and forwards parser events to it."""

    def __init__(self) -> None:
        self._path: list[str] = []
        self._reader: _Reader | None = None
        self._sources: list[str] = []

    def start(self, tag: str, attributes: _Attributes) -> None:
        self._path.append(tag.rpartition("}")[2])
        if len(self._path) == _SOURCE_DEPTH and self._path[1:] == _SOURCE_PATH:
            self._sources.append("")
        if self._reader is None:
            self._reader = _create_reader(self._path[0], attributes)
        else:
            self._reader.start(self._path, attributes)

    def end(self, tag: str) -> None:
        if self._reader is not None:
            self._reader.end(self._path)
        self._path.pop()

    def data(self, text: str) -> None:
        """Collect Cobertura's source directories. All other data is in attributes."""
        if len(self._path) == _SOURCE_DEPTH and self._path[1:] == _SOURCE_PATH:
            self._sources[-1] = (self._sources[-1] + text)[:_MAX_PATH_LENGTH]

    def get_coverage(self) -> CoverageData:
        measured = self._reader.get_coverage() if self._reader else CoverageData()
        measured.root = ",".join(
            sorted(set(filter(None, map(strip_checkout_path, self._sources))))
        )[:_MAX_PATH_LENGTH]
        return measured


def read_xml_coverage(stream: BinaryIO, *, limit: int) -> CoverageData:
    """Parse an XML coverage report. Raise EvidenceRejected for any other XML."""
    document = _FormatDispatcher()
    feed_xml(stream, document, limit=limit, allow_doctype=True)
    return document.get_coverage()


def _create_reader(root: str, attributes: _Attributes) -> _Reader:
    if root == "coverage":
        is_clover = "clover" in attributes or "generated" in attributes
        reader_class: Callable[[_Attributes], _Reader] = (
            _CloverReader if is_clover else _CoberturaReader
        )
        return reader_class(attributes)
    if root == "report":
        return _JaCoCoReader(attributes)
    raise EvidenceRejected(
        f"The report's root element is {truncate_line(root, 60)}. Expected coverage (Cobertura, Clover) or "
        "report (JaCoCo)."
    )


def _parse_line_rate(root: _Attributes) -> float | None:
    try:
        percentage = float(root.get("line-rate", "")) * 100
    except ValueError:
        return None
    return percentage if 0 <= percentage <= 100 else None  # noqa: PLR2004 -- per cent


def _parse_clover_metrics(metrics: _Attributes) -> CoverageCounts:
    names = ("statements", "coveredstatements", "conditionals", "coveredconditionals")
    return CoverageCounts(*(parse_count(metrics.get(name, "0"), name) for name in names))


def _parse_jacoco_counter(attributes: _Attributes) -> dict[str, tuple[int, int]]:
    kind = attributes.get("type", "")
    missed, covered = (
        parse_count(attributes.get(name), f"{name} of {kind}") for name in ("missed", "covered")
    )
    return {kind: (missed + covered, covered)}


def _convert_jacoco_counters(counters: Mapping[str, tuple[int, int]]) -> CoverageCounts:
    return CoverageCounts(*counters.get("LINE", (0, 0)), *counters.get("BRANCH", (0, 0)))
