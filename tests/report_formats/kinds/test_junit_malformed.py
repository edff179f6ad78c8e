"""Malformed JUnit XML is rejected with a clear message and never passes."""

import io
import zlib

import pytest
from hypothesis import given
from hypothesis import strategies as st

from report_formats import EvidenceRejected
from report_formats.kinds.junit import JUnitParser
from report_formats.outcomes import EvidenceOutcome

LIMIT = 10 * 1024 * 1024
PYTEST = """<?xml version="1.0" encoding="utf-8"?>
<testsuites name="pytest tests"><testsuite name="pytest" errors="1" failures="1" skipped="1"
 tests="4" time="0.123" timestamp="2026-01-01T00:00:00+00:00" hostname="ci">
<testcase classname="tests.test_a" name="test_ok" time="0.001"/>
<testcase classname="tests.test_a" name="test_no[é]" time="0.002">
<failure message="assert 1 == 2">def test_no(): &gt; assert 1 == 2</failure></testcase>
<testcase classname="tests.test_a" name="test_setup"><error message="failed on setup">tb</error>
</testcase>
<testcase classname="tests.test_a" name="test_skip"><skipped type="pytest.skip" message="why"/>
</testcase></testsuite></testsuites>"""


def parse(document, limit=LIMIT):
    raw = document if isinstance(document, bytes) else document.encode()
    return JUnitParser().parse(io.BytesIO(raw), limit=limit)


BOMB = (
    '<!DOCTYPE lolz [<!ENTITY a "lol"><!ENTITY b "&a;&a;&a;&a;&a;&a;&a;&a;&a;&a;">]>'
    "<testsuite><testcase name='&b;'/></testsuite>"
)


@pytest.mark.parametrize(
    ("document", "message"),
    [
        (b"", "is an empty file"),
        (b"   ", "ends unexpectedly"),
        (b"no xml", "not well-formed XML"),
        (b"{}", "not well-formed XML"),
        (PYTEST[:200].encode(), "ends unexpectedly"),
        (PYTEST[:-20].encode(), "ends unexpectedly"),
        (PYTEST.encode() + b"<again/>", "not well-formed XML: junk after document element"),
        (b"<testsuite><testcase></testsuite>", "mismatched tag (line 1, column 24)"),
        (b"<testsuite>\0</testsuite>", "a NUL"),
        (b"<testsuite name='a<b'/>", "column 19 has an unexpected '<'"),
        ("<testsuite name='a<b'/>".encode("utf-16"), "has an unexpected '<'"),
        (b"<testsuite name='a & b'/>", "& as &amp;"),
        (b"<testsuite>&#0;</testsuite>", "not well-formed XML"),
        (b"<testsuite><testcase name='a\x01'/></testsuite>", "a control character"),
        (b"<testsuite><testcase name='f\xfcr'/></testsuite>", "not in the declared encoding"),
        (b"<?xml version='1.0' encoding='klingon'?><testsuite/>", "XML declaration is unknown"),
        (b"<?xml version='1.0' encoding='utf-16'?><testsuite/>", "does not match its content"),
        (b"<?xml version='1.0' encoding='shift-jis'?><testsuite/>", "XML declaration is unknown"),
        (b"<testsuite>&unknown;</testsuite>", "undefined entity"),
        (BOMB.encode(), "declares a DOCTYPE"),
        (
            b'<!DOCTYPE t SYSTEM "file:///etc/passwd"><testsuite/>',
            "declares a DOCTYPE",
        ),
        (b"<html><body/></html>", "root element is <html>"),
        (b"<testcase name='a'/>", "root element is <testcase>"),
        (b"<testsuite>" * 65, "nested deeper than 64"),
        (b"<testsuite><testcase>" + b"<a>" * 100, "nested deeper than 64"),
        (zlib.compress(PYTEST.encode()), "not valid UTF-8 text"),
    ],
)
def test_malformed_report_is_rejected(document, message):
    with pytest.raises(EvidenceRejected) as error:
        parse(document)
    assert message in error.value.message
    assert error.value.message.endswith(".")
    assert error.value.fields == {"file": [error.value.message]}


class EndlessStream(io.RawIOBase):
    """An endless report that counts the bytes read from it."""

    read_bytes = 0

    def seek(self, offset):
        assert offset == 0
        self.read_bytes = 0

    def read(self, size=-1):
        assert 0 < size <= 1024 * 1024
        self.read_bytes += size
        if self.read_bytes == size:
            return b"<testsuite>".ljust(size)
        return b" " * size


def test_report_is_read_in_blocks_up_to_size_limit():
    stream = EndlessStream()
    with pytest.raises(EvidenceRejected, match="larger than 3 MiB"):
        JUnitParser().parse(stream, limit=3 * 1024 * 1024)
    assert stream.read_bytes <= 4 * 1024 * 1024


@pytest.mark.parametrize(("limit", "message"), [(100, "100 bytes"), (2048, "2 KiB")])
def test_error_states_size_limit(limit, message):
    with pytest.raises(EvidenceRejected, match=message):
        parse(PYTEST * 10, limit=limit)


def test_report_of_exactly_size_limit_is_parsed():
    assert parse(PYTEST, limit=len(PYTEST.encode())).facts["tests"] == 4


@given(st.binary(max_size=200))
def test_arbitrary_bytes_do_not_crash_parser(raw):
    try:
        parsed = parse(raw)
    except EvidenceRejected:
        return
    assert parsed.outcome is not EvidenceOutcome.PASS or parsed.facts["passed"]


@given(st.integers(0, len(PYTEST)), st.binary(min_size=1, max_size=6))
def test_corruption_never_turns_failure_into_pass(position, damage):
    raw = PYTEST.encode()
    try:
        parsed = parse(raw[:position] + damage + raw[position:])
    except EvidenceRejected:
        return
    assert parsed.outcome is not EvidenceOutcome.PASS
