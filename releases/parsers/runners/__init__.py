"""Readers for the native report formats of test runners, one module per runner."""

from collections.abc import Callable, Mapping
from typing import Final

from common.canonical import Json
from releases.parsers.runners import ctrf, cucumber, cypress, jest, playwright, pytest_json
from releases.parsers.runners.dotnet import nunit, nunit_2, trx, xunit
from releases.parsers.runners.port import Ran, Runner
from releases.parsers.runners.robot import LEFT_OUT, robot
from releases.parsers.xml_tree import Element

IN_XML: Final[Mapping[str, Callable[[Element], Ran]]] = {
    "test-run": nunit,
    "test-results": nunit_2,
    "assemblies": xunit,
    "assembly": xunit,
    "TestRun": trx,
    "robot": robot,
}
"""Reader by XML root element name."""
LEFT_OUT_OF_XML: Final = {"robot": LEFT_OUT}
_IN_JSON: Final[tuple[Runner, ...]] = (
    playwright.READER,
    pytest_json.READER,
    cypress.READER,
    cypress.READER_OF_MODULE,
    jest.READER,
    cucumber.READER,
    ctrf.READER,
    ctrf.READER_OF_IN_TOTO,
)


def runner_of(document: Json) -> Runner | None:
    """Return the reader for a JSON report, or None unless exactly one matches."""
    matches = [reader for reader in _IN_JSON if reader.recognizes(document)]
    return matches[0] if len(matches) == 1 else None
