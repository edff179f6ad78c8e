"""Readers for the native report formats of test runners, one module per runner."""

from collections.abc import Callable, Mapping
from typing import Final

from common.canonical import Json
from report_formats.parsing.xml_tree import Element
from report_formats.readers.test_runners import (
    ctrf,
    cucumber,
    cypress,
    jest,
    playwright,
    pytest_json,
)
from report_formats.readers.test_runners.base import RunnerReader, RunnerReport
from report_formats.readers.test_runners.dotnet import (
    read_nunit,
    read_nunit_2,
    read_trx,
    read_xunit,
)
from report_formats.readers.test_runners.robot import SKIPPED_ELEMENTS, read_robot

XML_READERS: Final[Mapping[str, Callable[[Element], RunnerReport]]] = {
    "test-run": read_nunit,
    "test-results": read_nunit_2,
    "assemblies": read_xunit,
    "assembly": read_xunit,
    "TestRun": read_trx,
    "robot": read_robot,
}
"""Reader by XML root element name."""
SKIPPED_XML_ELEMENTS: Final = {"robot": SKIPPED_ELEMENTS}
_JSON_READERS: Final[tuple[RunnerReader, ...]] = (
    playwright.READER,
    pytest_json.READER,
    cypress.READER,
    cypress.MODULE_API_READER,
    jest.READER,
    cucumber.READER,
    ctrf.READER,
    ctrf.IN_TOTO_READER,
)


def find_runner_reader(document: Json) -> RunnerReader | None:
    """Return the reader for a JSON report, or None unless exactly one matches."""
    matches = [reader for reader in _JSON_READERS if reader.recognizes(document)]
    return matches[0] if len(matches) == 1 else None
