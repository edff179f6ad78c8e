"""The `document` evidence kind."""

import io
import zipfile

import pytest
from django.urls import reverse

from releases.actions.add_evidence import add_evidence
from releases.actions.add_mixed_reports import add_mixed_reports
from releases.context.change import ChangeContext
from releases.evaluation.evaluator import evaluate
from releases.evidence.multi_file import ReportFile
from report_formats.kinds.document import detect_document_format

PDF = b"%PDF-1.7\n%\xe2\xe3\xcf\xd3\n"
HTML = b"<!DOCTYPE html><html><script>alert(1)</script></html>"


def archive(*names, content="x"):
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as zipped:
        for name in names:
            zipped.writestr(name, content)
    return packed.getvalue()


FILES = {
    "pdf": (PDF, "pdf"),
    "docx": (archive("_rels/.rels", "word/document.xml"), "office"),
    "odt": (archive("mimetype", content="application/vnd.oasis.opendocument.text"), "office"),
    "doc": (bytes.fromhex("d0cf11e0a1b11ae1") + bytes(8), "office"),
    "zip": (archive("password/junit.xml"), "other"),
    "html": (HTML, "html"),
    "utf-16 html": (HTML.decode().encode("utf-16"), "html"),
    "png": (b"\x89PNG\r\n", "other"),
}


@pytest.mark.parametrize("name", FILES)
def test_format_is_detected_from_the_content(name):
    content, expected = FILES[name]
    assert detect_document_format(content) == expected


def test_gate_requires_a_document_by_name(scene):
    gate = {"name": "doc", "evidence": "document", "expression": '"threats" in evidence.names'}
    scene.use_policy(gates=[gate])
    version = scene.version()
    request = scene.request(scene.release(version))

    def passes():
        return evaluate(ChangeContext(request)).gates[0].is_passing

    def upload(*names):
        files = [ReportFile(io.BytesIO(PDF + name.encode()), name) for name in names]
        assert all(result.evidence for result in add_mixed_reports(version, files, by=scene.ci))

    assert not passes()
    upload("pentest.pdf")
    assert not passes()
    upload("threats.pdf", "pentest.docx")
    assert passes()
    current = version.evidence.current().filter(kind="document")
    assert sorted(row.file_name for row in current) == ["pentest.docx", "threats.pdf"]


def test_html_needs_the_kind_and_is_only_downloaded(scene, client):
    version = scene.version()
    (result,) = add_mixed_reports(version, [ReportFile(io.BytesIO(HTML), "a.html")], by=scene.ci)
    assert "specify the kind document" in result.why_not
    evidence = add_evidence(
        version, kind="document", stream=io.BytesIO(HTML), file_name="a.html", by=scene.ci
    )
    client.force_login(scene.tom)
    response = client.get(reverse("releases:evidence-raw", args=[evidence.pk]))
    assert response["Content-Type"] == "application/octet-stream"
    assert response["Content-Disposition"].startswith("attachment")
    assert response["X-Content-Type-Options"] == "nosniff"
    assert b"".join(response.streaming_content) == HTML
    page = client.get(reverse("releases:artifact-version", args=[version.pk])).content
    assert f"/evidence/{evidence.pk}/raw/".encode() in page
    assert b"alert(1)" not in page
