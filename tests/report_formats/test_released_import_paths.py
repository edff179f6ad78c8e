"""A custom parser written for 0.2.0 keeps working."""

import io

import pytest

from releases.outcomes import EvidenceOutcome
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import Kind
from releases.parsers.port import Parsed
from releases.parsers.preset import Preset
from report_formats.discovery import get_uploadable_kind


class LineCount(Kind):
    kind = "line_count"
    version = "1"
    title = "Line count"
    facts = {"lines": "lines in the file"}
    presets = (Preset("short", "At most {lines} lines", "evidence.lines <= {lines}", {"lines": 9}),)

    def parse(self, stream, *, limit):
        lines = len(stream.read(limit).splitlines())
        if not lines:
            raise EvidenceRejected("The file is empty.")
        return Parsed(outcome=EvidenceOutcome.PASS, facts={"lines": lines}, summary="Counted.")


def test_custom_parser_using_released_paths_is_loaded_from_settings(settings):
    settings.EVIDENCE_PARSERS = {"line_count": f"{__name__}.LineCount"}
    parser = get_uploadable_kind("line_count")

    assert parser.parse(io.BytesIO(b"a\nb\n"), limit=100).facts == {"lines": 2}
    with pytest.raises(EvidenceRejected, match="empty"):
        parser.parse(io.BytesIO(b""), limit=100)
