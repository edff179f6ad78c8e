"""The parser registry loads each evidence kind's parser from a dotted path."""

import pytest

from report_formats import EvidenceRejected, ParserLoadError, ParserRegistry
from report_formats.kinds.junit import JUnitParser

PATHS = {
    "junit": "report_formats.kinds.junit.JUnitParser",
    "metrics": "report_formats.kinds.metrics.MetricsParser",
    "sarif": "report_formats.kinds.sarif.SarifParser",
}


def test_parser_is_loaded_once():
    registry = ParserRegistry(PATHS)
    parser = registry.get("junit")
    assert isinstance(parser, JUnitParser)
    assert registry.get("junit") is parser


def test_every_parser_has_its_kind_and_a_version():
    registry = ParserRegistry(PATHS)
    assert registry.kinds == ("junit", "metrics", "sarif")
    for kind in registry.kinds:
        assert registry.get(kind).kind == kind
        assert registry.get(kind).version


def test_unknown_kind_error_lists_known_kinds():
    with pytest.raises(EvidenceRejected) as error:
        ParserRegistry(PATHS).get("cyclonedx")
    assert error.value.message == (
        "Unknown evidence kind 'cyclonedx'. Known kinds: junit, metrics, sarif."
    )
    assert list(error.value.fields) == ["kind"]


@pytest.mark.parametrize(
    "path",
    ["nothing", "", "releases.nowhere.Parser", "report_formats.kinds.junit.Nothing", "json.dumps"],
)
def test_invalid_path_raises_load_error(path):
    with pytest.raises(ParserLoadError, match="Cannot load the parser"):
        ParserRegistry({"junit": path}).get("junit")


def test_parser_for_another_kind_is_rejected():
    with pytest.raises(ParserLoadError, match="kind metrics, not junit"):
        ParserRegistry({"junit": PATHS["metrics"]}).get("junit")
