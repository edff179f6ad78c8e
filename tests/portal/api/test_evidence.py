import hashlib
import io
import json
import zipfile

import pytest

from audit.models import Event
from releases.models import Evidence
from tests.portal.api.test_change_requests import one
from tests.support.api_scenario import JUNIT, upload


@pytest.fixture
def about(world):
    return f"/api/v1/artifact-versions/{world.version()['id']}/evidence/"


def send(world, about, content=JUNIT, kind="junit", **fields):
    return world.ci.post(
        about, {"kind": kind, "file": upload(content), **fields}, format="multipart"
    )


def test_a_report_is_kept_with_its_hash_and_read_into_facts(world, about):
    answer = send(world, about)
    assert answer.status_code == 201
    evidence = answer.json()
    assert evidence["sha256"] == hashlib.sha256(JUNIT).hexdigest()
    assert evidence["outcome"] == "pass"
    assert evidence["facts"]["tests"] == 1
    assert evidence["valid_until"] is None
    assert evidence["file_name"] == "report.xml"
    assert world.as_("vera").get(f"/api/v1/evidence/{evidence['id']}/").json() == evidence
    assert world.as_("vera").get(about).json()["results"] == [evidence]


def test_a_document_may_come_as_json(world, about):
    document = {"coverage": 91.5, "note": "naïve"}
    answer = world.ci.post(about, {"kind": "metrics", "document": document})
    assert answer.status_code == 201, answer.content
    raw = world.ci.get(f"/api/v1/evidence/{answer.json()['id']}/raw/")
    assert json.loads(b"".join(raw.streaming_content)) == document


def test_evidence_may_be_about_a_release(world):
    release = world.release()
    answer = world.ci.post(
        f"/api/v1/releases/{release['id']}/evidence/",
        {"kind": "metrics", "document": {"latency": 3}},
    )
    assert answer.status_code == 201
    assert (answer.json()["release"], answer.json()["artifact_version"]) == (release["id"], None)
    found = world.ci.get(f"/api/v1/releases/{release['id']}/evidence/?kind=metrics").json()
    assert len(found["results"]) == 1


def test_the_raw_bytes_are_a_download_whose_etag_is_their_hash(world, about):
    evidence = send(world, about).json()
    raw = f"/api/v1/evidence/{evidence['id']}/raw/"
    answer = world.as_("vera").get(raw)
    assert b"".join(answer.streaming_content) == JUNIT
    assert answer["ETag"] == f'"{evidence["sha256"]}"'
    assert answer["Content-Disposition"].startswith("attachment")
    assert answer["Content-Type"] == "application/octet-stream"
    assert answer["X-Content-Type-Options"] == "nosniff"
    again = world.as_("vera").get(raw, headers={"If-None-Match": answer["ETag"]})
    assert again.status_code == 304
    assert world.as_("olga").get(raw).status_code == 404
    assert world.as_("olga").get(f"/api/v1/evidence/{evidence['id']}/").status_code == 404


def test_evidence_that_arrives_unblocks_by_itself(world):
    from catalog.models import get_system_user  # noqa: PLC0415 -- only here
    from releases.actions.reevaluate import reevaluate  # noqa: PLC0415 -- what the nudge does

    world.policy()
    version = world.version()
    blocked = world.request(world.release(version, tested=False))
    send(world, f"/api/v1/artifact-versions/{version['id']}/evidence/")
    reevaluate(blocked["number"], by=get_system_user())
    assert world.ci.get(one(blocked["number"])).json()["state"] == "awaiting_approval"


FAILED = (
    b'<testsuite name="RefundTest"><testcase classname="RefundTest" name="twice"><failure/></testcase>'
    b"</testsuite>"
)


def test_several_parts_of_one_upload_are_one_report(world, about):
    answer = world.ci.post(
        about, {"kind": "junit", "file": [upload(FAILED), upload(JUNIT)]}, format="multipart"
    )
    assert answer.status_code == 201, answer.content
    report = answer.json()
    assert (report["outcome"], report["facts"]["tests"], report["facts"]["failed"]) == (
        "fail",
        2,
        1,
    )
    assert [each["name"] for each in report["files"]] == ["report.xml", "report-2.xml"]
    raw = world.ci.get(f"/api/v1/evidence/{report['id']}/raw/")
    packed = b"".join(raw.streaming_content)
    assert hashlib.sha256(packed).hexdigest() == report["sha256"]
    with zipfile.ZipFile(io.BytesIO(packed)) as archive:
        assert archive.read("report-2.xml") == JUNIT


def test_the_same_files_have_the_same_hash(world, about):
    sent = [
        world.ci.post(
            about, {"kind": "junit", "file": [upload(FAILED), upload(JUNIT)]}, format="multipart"
        ).json()
        for _ in range(2)
    ]
    assert sent[0]["sha256"] == sent[1]["sha256"]


def test_a_report_has_the_name_that_it_was_given_else_its_own(world, about):
    assert send(world, about).json()["name"] == "unit"
    assert send(world, about, name=" nightly \n run ").json()["name"] == "nightly run"
    document = {"kind": "metrics", "name": "load", "document": {"p95_ms": 42}}
    assert world.ci.post(about, document).json()["name"] == "load"


def test_a_report_says_whether_it_still_counts(world, about):
    first, other = send(world, about, name="a").json(), send(world, about, name="b").json()
    later = send(world, about, name="a").json()
    assert first["replaced_by"] is None
    again = world.ci.get(f"/api/v1/evidence/{first['id']}/").json()
    assert again["replaced_by"] == later["id"]
    counting = world.ci.get(f"{about}?counts=true").json()["results"]
    assert [each["id"] for each in counting] == [later["id"], other["id"]]
    assert len(world.ci.get(f"{about}?name=a").json()["results"]) == 2


def test_the_gate_lists_each_report_that_it_judged(world):
    world.policy()
    version = world.version()
    address = f"/api/v1/artifact-versions/{version['id']}/evidence/"
    failed, passed = send(world, address, FAILED).json(), send(world, address).json()
    blocked = world.request(world.release(version, tested=False))
    gate = world.ci.get(one(blocked["number"])).json()["gates"][0]
    assert gate["outcome"] == "fail"
    assert gate["evidence"] == passed["id"]
    assert gate["reports"] == [
        {
            "id": failed["id"],
            "artifact_version": version["id"],
            "name": "RefundTest",
            "outcome": "fail",
            "summary": "1 test: 1 failed.",
        },
        {
            "id": passed["id"],
            "artifact_version": version["id"],
            "name": "unit",
            "outcome": "pass",
            "summary": "1 test: 1 passed.",
        },
    ]


def test_more_files_than_one_report_may_have_are_refused(world, about, settings):
    settings.DATA_UPLOAD_MAX_NUMBER_FILES = 2
    answer = world.ci.post(
        about, {"kind": "junit", "file": [upload(JUNIT)] * 3}, format="multipart"
    )
    assert answer.status_code == 400
    assert "more than 2 files" in answer.json()["errors"]["file"][0]


def test_a_document_that_takes_one_file_refuses_a_second(world):
    version = world.version(artifact="credit-model", kind="model")
    answer = world.ci.post(
        f"/api/v1/artifact-versions/{version['id']}/card/import/",
        {"file": [upload(b"a"), upload(b"b")]},
        format="multipart",
    )
    assert answer.status_code == 400
    assert answer.json()["errors"]["file"] == ["file is there 2 times; it takes one file."]


BOMB = (
    b'<?xml version="1.0"?><!DOCTYPE x [<!ENTITY a "aaaaaaaaaa"><!ENTITY b "&a;&a;&a;&a;&a;&a;&a;&a;">'
    b"]><testsuite>&b;</testsuite>"
)


@pytest.mark.parametrize(
    ("fields", "field"),
    [
        ({"file": BOMB}, "file"),
        ({"file": b""}, "file"),
        ({"file": b"no xml"}, "file"),
        ({"file": b'{"coverage": NaN}', "kind": "metrics"}, "file"),
        ({"kind": "horoscope"}, "kind"),
        ({"kind": "x" * 41}, "kind"),
        ({"valid_until": "soon"}, "valid_until"),
        ({"valid_until": "2020-01-01T00:00:00Z"}, "valid_until"),
        ({"surprise": "1"}, "surprise"),
        ({"name": "x" * 201}, "name"),
    ],
)
def test_a_report_that_is_none_is_refused_and_nothing_is_kept(world, about, fields, field):
    before = Event.objects.count()
    content = fields.pop("file", JUNIT)
    answer = send(world, about, content, **fields)
    assert answer.status_code == 400
    assert list(answer.json()["errors"]) == [field]
    assert not Evidence.objects.exists()
    assert Event.objects.count() == before


def test_neither_file_nor_document_is_refused(world, about):
    assert "file" in world.ci.post(about, {"kind": "junit"}).json()["errors"]


def test_a_file_must_come_as_a_file(world, about):
    assert "file" in world.ci.post(about, {"kind": "junit", "file": "text"}).json()["errors"]


def test_an_upload_beyond_the_limit_is_413_and_names_the_field(world, about, settings):
    settings.EVIDENCE_MAX_BYTES = 1000
    answer = send(world, about, b"x" * 2_000_000)
    assert (answer.status_code, answer.json()["code"]) == (413, "too_large")
    assert answer.json()["detail"].startswith("file: ")


def test_a_little_beyond_the_limit_is_refused_too(world, about, settings):
    settings.EVIDENCE_MAX_BYTES = 50
    answer = send(world, about)
    assert answer.status_code == 400
    assert "file" in answer.json()["errors"]


def test_a_broken_multipart_body_is_malformed(world, about):
    answer = world.ci.generic(
        "POST", about, b"nonsense", content_type="multipart/form-data; boundary=x"
    )
    assert answer.status_code == 400


def test_the_answer_says_what_a_report_without_a_kind_was_taken_for(world, about):
    answer = world.ci.post(about, {"file": upload(JUNIT)}, format="multipart")
    assert (answer.status_code, answer.json()["kind"]) == (201, "junit")
    refused = world.ci.post(about, {"file": upload(b"<pmd/>")}, format="multipart")
    assert refused.status_code == 400
    assert "SARIF output" in refused.json()["errors"]["kind"][0]


def test_a_report_that_may_hold_secrets_is_not_kept(world, about):
    plan = b'{"format_version": "1.2", "planned_values": {"password": "hunter2"}}'
    evidence = send(world, about, plan, kind="").json()
    assert (evidence["kind"], evidence["facts"]["changes"]) == ("plan", False)
    assert evidence["sha256"] == hashlib.sha256(plan).hexdigest()
    raw = world.ci.get(f"/api/v1/evidence/{evidence['id']}/raw/")
    assert raw.status_code == 410
    assert "may hold secrets" in raw.json()["detail"]
