"""Pack file formats: CSV, OCSF, OSCAL, CycloneDX, PDF and ZIP."""

import csv
import io
import json
import re
import struct
import zipfile

import pytest
from hypothesis import given
from hypothesis import strategies as st
from trestle.oscal.assessment_results import AssessmentResults, Model

from assurance.csv_text import format_csv_cell, format_csv_row
from assurance.packs import zip_file
from assurance.packs.completeness import CompletenessStatement, CountComparison
from assurance.packs.formats.cyclonedx import build_cyclonedx_declarations
from assurance.packs.formats.oscal import OscalFinding, OscalInputs, build_assessment_results
from assurance.packs.printable_text import escape_missing_glyphs
from assurance.packs.recorded_change import ReconstructedChangeRequest, RecordedApproval
from assurance.packs.report import render_pack_report
from assurance.packs.samples import SampledChange
from assurance.packs.scope import PackScope
from audit.verify import gatehouse_verify as verifier

# ── CSV ──────────────────────────────────────────────────────────────────────────────────────────


@pytest.mark.parametrize(
    "value",
    [
        "=1+1",
        "+1",
        "-1",
        "@SUM(A1)",
        "\t=1",
        "\r=1",
        "'=1",
        '=HYPERLINK("http://x")',
        "=cmd|' /C calc'!A0",
        "\n=1",
        " =1",
        "\u00a0\t+1",
        "\uff1d1+1",
        "\uff20SUM(A1)",
    ],
)
def test_csv_formulas_are_escaped(value):
    [[cell]] = list(csv.reader(io.StringIO(format_csv_row([value]), newline="")))
    assert cell[0] == "'"
    assert cell[1:] == value


@given(st.lists(st.text(), min_size=1, max_size=5))
def test_csv_values_round_trip(values):
    values = [value.replace("\x00", "") for value in values]
    [row] = list(csv.reader(io.StringIO(format_csv_row(values), newline=""), strict=True))
    assert [item[1:] if verifier._GUARDED.match(item) else item for item in row] == values


@given(st.text(min_size=1))
def test_csv_cell_never_starts_with_formula_character(value):
    cell = format_csv_cell(value).lstrip('"')
    assert cell[:1] not in tuple("\t\r\n")
    assert cell.lstrip(" \u00a0\t\r\n")[:1] not in tuple("=+-@\uff1d\uff0b\uff0d\uff20")


def test_csv_formats_booleans_and_none():
    assert format_csv_row([True, False, None, 0]) == "Y,N,,0\r\n"


# ── OCSF ─────────────────────────────────────────────────────────────────────────────────────────


def test_every_event_is_exported_as_ocsf_with_log_index(folder):
    events = [json.loads(item) for item in (folder / "formats/ocsf.jsonl").read_text().splitlines()]
    lines = (folder / "formats/events.jsonl").read_bytes().splitlines()
    assert len(events) == len(lines)
    for event, raw in zip(events, lines, strict=True):
        for name in (
            "activity_id", "category_uid", "class_uid", "metadata", "severity_id", "time", "type_uid",
        ):  # fmt: skip
            assert name in event
        assert event["type_uid"] == event["class_uid"] * 100 + event["activity_id"]
        assert event["class_uid"] // 1000 == event["category_uid"]
        recorded = verifier.Event.from_line(raw)
        assert event["unmapped"]["leaf_index"] == recorded.index
        assert event["metadata"]["uid"] == recorded.uid
        assert event["metadata"]["version"] == "1.8.0"


def test_role_assignment_and_approval_have_expected_ocsf_classes(folder):
    events = [json.loads(item) for item in (folder / "formats/ocsf.jsonl").read_text().splitlines()]
    by_code = {event["metadata"]["event_code"]: event for event in reversed(events)}
    given_role = by_code["catalog.membership_given"]
    assert (given_role["class_uid"], given_role["activity_id"]) == (3005, 1)
    assert given_role["privileges"]
    approved = by_code["releases.approved"]
    assert (approved["class_uid"], approved["type_uid"]) == (3004, 300403)
    assert approved["entity"]["name"] == "CR-1"


def test_events_csv_matches_events_jsonl(folder):
    rows = list(
        csv.DictReader(io.StringIO((folder / "formats/events.csv").read_text(), newline=""))
    )
    lines = (folder / "formats/events.jsonl").read_bytes().splitlines()
    recorded = [verifier.Event.from_line(raw) for raw in lines]
    assert [(row["leaf_index"], row["event"]) for row in rows] == [
        (str(e.index), e.uid) for e in recorded
    ]


# ── OSCAL ────────────────────────────────────────────────────────────────────────────────────────


def test_compliance_trestle_reads_the_assessment_results(folder):
    raw = (folder / "formats/oscal-assessment-results.json").read_bytes()
    parsed = Model.model_validate_json(raw).assessment_results
    assert isinstance(parsed, AssessmentResults)
    [result] = parsed.results
    assert {finding.target.status.state.value for finding in result.findings} == {"satisfied"}
    assert len(result.observations) == 16


def test_oscal_finding_is_not_satisfied_when_counts_differ():
    results = OscalInputs(
        seed="x", at="2026-11-20T12:00:00.000000Z", since="2026-11-01T00:00:00.000000Z", title="Pack",
        findings=[OscalFinding("a", 1, 2, "cm-3"), OscalFinding("b", 1, 1, "au-10")],
        files=[("a.csv", "0" * 64)],
    )  # fmt: skip
    document = build_assessment_results(results)
    parsed = Model.model_validate(document).assessment_results.results[0].findings
    states = {item.target.target_id: item.target.status.state.value for item in parsed}
    assert states == {"cm-3_obj": "not-satisfied", "au-10_obj": "satisfied"}
    assert document == build_assessment_results(results)


# ── CycloneDX ────────────────────────────────────────────────────────────────────────────────────


def recorded_change(**changes):
    return ReconstructedChangeRequest(
        **{
            "label": "CR-1", "project": "payments", "release": "2026.1",
            "content_digest": "sha256:" + "0" * 64,
            "at": "2026-11-20T12:00:00.000000Z", "approved_first": True, "independently_approved": True,
        **changes,
        }
    )  # fmt: skip


def iter_references(value):
    """Yield every reference that must have a matching `bom-ref`."""
    if isinstance(value, dict):
        for key, inner in value.items():
            if key in {"claims", "evidence", "counterEvidence"} and isinstance(inner, list):
                yield from (item for item in inner if isinstance(item, str))
            elif key in {"target", "assessor", "requirement"}:
                yield inner
            yield from iter_references(inner)
    elif isinstance(value, list):
        for inner in value:
            yield from iter_references(inner)


def iter_definitions(value):
    if isinstance(value, dict):
        if "bom-ref" in value:
            yield value["bom-ref"]
        for inner in value.values():
            yield from iter_definitions(inner)
    elif isinstance(value, list):
        for inner in value:
            yield from iter_definitions(inner)


def test_cyclonedx_references_are_all_defined(folder):
    document = json.loads((folder / "formats/cyclonedx-attestations.json").read_bytes())
    assert (document["bomFormat"], document["specVersion"]) == ("CycloneDX", "1.6")
    assert re.fullmatch(r"urn:uuid:[0-9a-f-]{36}", document["serialNumber"])
    names = list(iter_definitions(document))
    assert len(names) == len(set(names))
    assert set(iter_references(document["declarations"])) <= set(names)


def test_cyclonedx_violation_is_counter_evidence():
    document = build_cyclonedx_declarations(
        [recorded_change(approved_first=False)], seed="x", at="2026-11-20T12:00:00.000000Z"
    )
    first, second = document["declarations"]["claims"]
    assert "counterEvidence" in first
    assert "evidence" in second
    scores = [
        item["conformance"]["score"] for item in document["declarations"]["attestations"][0]["map"]
    ]
    assert scores == [0, 1]


# PDF report


def test_report_is_tagged_pdf_a(folder):
    pdf = (folder / "report.pdf").read_bytes()
    assert pdf.startswith(b"%PDF-1.7")
    for marker in (
        b"/StructTreeRoot",
        b"/MarkInfo",
        b"<pdfaid:part>2",
        b"<pdfaid:conformance>A",
        b"/Lang",
    ):
        assert marker in pdf, marker


@given(st.text(max_size=200))
def test_unprintable_characters_are_escaped(text):
    assert all(item.isprintable() for item in escape_missing_glyphs(text))


def test_report_renders_arbitrary_text():
    signature = RecordedApproval(
        "e",
        "usr_1",
        "渡辺 🎉 עברית \u202e\x07 naïve",
        "approved",
        "r",
        "2026",
        "sha256:0",
        "ok\n\tfine",
    )
    change = recorded_change(
        requester_name="Ægir Þórsson", reason="]] #panic() $ \\ <b> _x_ *y*", signatures=[signature]
    )
    metadata = {
        "pack": 1, "requested_at": "2026-11-20T12:00:00.000000Z", "requested_by": "usr_1",
        "time_stamps": [],
        "log": {"origin": "x", "size": 3, "root": "00"},
    }  # fmt: skip
    statement = CompletenessStatement(compared=[CountComparison("=1", 1, 2)])
    pdf = render_pack_report(
        metadata, PackScope(purpose="#import 漢字"), statement, [SampledChange(change, [], {}, [])]
    )
    assert pdf.startswith(b"%PDF")


# ── ZIP ──────────────────────────────────────────────────────────────────────────────────────────


def build_archive(**members):
    archive = zip_file.PackZipArchive()
    for name, data in members.items():
        archive.add(name, data)
    out = io.BytesIO()
    digest, size = archive.assemble(out)
    archive.close()
    assert size == len(out.getvalue())
    return out.getvalue(), digest


@given(
    st.dictionaries(
        st.from_regex(r"[a-z]{1,8}", fullmatch=True), st.binary(max_size=3000), max_size=5
    )
)
def test_zip_round_trips_through_zipfile(members):
    data, _ = build_archive(**members)
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        assert {name: archive.read(name) for name in archive.namelist()} == members


def test_zip_members_can_be_written_concurrently_in_any_order():
    archive = zip_file.PackZipArchive()
    with archive.open_member("z") as last, archive.open_member("a") as first:
        for number in range(1000):
            last.write(b"%d" % number)
            first.write(b"x" * number)
    archive.copy("m", io.BytesIO(b"m" * 3_000_000))
    out = io.BytesIO()
    archive.assemble(out)
    archive.close()
    with zipfile.ZipFile(out) as read:
        assert read.namelist() == ["a", "m", "z"]
        assert read.testzip() is None
        assert len(read.read("m")) == 3_000_000


def test_duplicate_zip_member_is_rejected():
    archive = zip_file.PackZipArchive()
    archive.add("a", b"")
    with pytest.raises(ValueError, match="twice"):
        archive.add("a", b"")
    archive.close()


@pytest.mark.parametrize("limit", ["_MAX_UINT16", "_MAX_UINT32"])
def test_large_numbers_are_written_as_zip64(monkeypatch, limit):
    """The limit is lowered so that the test does not need a 4 GB file."""
    monkeypatch.setattr(zip_file, limit, 2)
    archive = zip_file.PackZipArchive()
    for name in "abc":
        archive.add(name, name.encode() * 500)
    out = io.BytesIO()
    archive.assemble(out)
    archive.close()
    data = out.getvalue()
    assert struct.pack("<I", 0x06064B50) in data
    assert struct.pack("<I", 0x07064B50) in data
    if limit == "_MAX_UINT16":
        with zipfile.ZipFile(io.BytesIO(data)) as read:
            assert read.namelist() == ["a", "b", "c"]
            assert read.testzip() is None
