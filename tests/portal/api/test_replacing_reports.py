"""A report is replaced only by a rerun of the same tool on the same subject, never within one client call."""

import hashlib
import json
from datetime import timedelta
from functools import partial
from io import BytesIO

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile
from django.db.models import F

from catalog.models import ArtifactVersion
from releases.actions.add_evidence import add_evidence
from releases.evidence.current_reports import get_report_label, merge_reports
from releases.evidence.replacement import UploadMetadata
from releases.models import Evidence, ReportRun
from report_formats.errors import EvidenceRefused
from tests import factories


def sarif(errors=0, tool="Linter", run=1):
    log = {"tool": {"driver": {"name": tool}}, "results": [{"level": "error"}] * errors}
    return json.dumps({"version": "2.1.0", "runs": [log], "properties": {"run": run}}).encode()


def trivy(folder, critical=0):
    findings = [{"VulnerabilityID": "CVE-1", "PkgName": "x", "Severity": "CRITICAL"}] * critical
    result = {"Target": "go.mod", "Class": "lang-pkgs", "Vulnerabilities": findings}
    return json.dumps({"SchemaVersion": 2, "ArtifactName": folder, "Results": [result]}).encode()


def plan(**actions):
    changes = [{"address": name, "change": {"actions": [verb]}} for name, verb in actions.items()]
    return json.dumps({"format_version": "1.2", "resource_changes": changes}).encode()


def cobertura(source, **hits):
    classes = "".join(
        f'<class filename="{name}.py"><lines><line number="1" hits="{count}"/></lines></class>'
        for name, count in hits.items()
    )
    return f"<coverage><sources><source>{source}</source></sources>{classes}</coverage>".encode()


def pytest_xml(file, body=""):
    case = f'<testcase classname="Api" name="starts" file="{file}">{body}</testcase>'
    return f'<testsuite name="Api">{case}</testsuite>'.encode()


@pytest.fixture
def send(world):
    url = f"/api/v1/artifact-versions/{world.version()['id']}/evidence/"

    def post(content, file_name="report", *, agent="curl", status=201, **fields):
        body = {"file": SimpleUploadedFile(file_name, content), **fields}
        response = world.ci.post(url, body, format="multipart", headers={"User-Agent": agent})
        assert response.status_code == status, response.content
        return response.json()

    return post


@pytest.fixture(params=["current client", "old client"])
def call(request, send):
    """Upload files like `gatehouse report`: one by one, skipping those that are already current."""

    def run(files, **fields):
        hashes = {name: hashlib.sha256(content).hexdigest() for name, content in files.items()}
        known = set(Evidence.objects.current().values_list("sha256", flat=True))
        for name, content in files.items():
            if request.param == "current client":
                fields |= {"sent_with": " ".join(hashes.values()), "path": name}
            if hashes[name] not in known:
                send(content, name, agent="gatehouse-cli", **fields)
        Evidence.objects.update(added_at=F("added_at") - timedelta(hours=1))

    return run


def fact(name):
    [merged] = merge_reports(list(Evidence.objects.current()))
    return merged.facts[name]


@pytest.mark.parametrize("fields", [{}, {"name": "scan"}])
def test_files_of_one_call_never_replace_each_other(call, fields):
    call({"api.sarif": sarif(1), "web.sarif": sarif(0)}, **fields)
    assert fact("high") == 1
    call({"api.sarif": sarif(1), "web.sarif": sarif(0, run=2)}, **fields)
    assert (fact("high"), Evidence.objects.current().count()) == (1, 2)
    call({"api.sarif": sarif(0, run=3), "web.sarif": sarif(0, run=4)}, **fields)
    assert (fact("high"), Evidence.objects.current().count()) == (0, 2)


def test_repeated_call_with_new_file_names_replaces_the_old_call(call):
    call({"a-run-1.sarif": sarif(1), "b-run-1.sarif": sarif(0)})
    call({"a-run-2.sarif": sarif(0, run=2), "b-run-2.sarif": sarif(0, run=3)})
    assert [report.file_name for report in Evidence.objects.current()] == [
        "a-run-2.sarif",
        "b-run-2.sarif",
    ]


def test_path_distinguishes_files_with_same_name(send):
    first, second = sarif(0), sarif(1)
    hashes = " ".join(hashlib.sha256(content).hexdigest() for content in (first, second))
    send(first, path="api/report", sent_with=hashes)
    failed = send(second, path="web/report", sent_with=hashes)
    rerun = send(sarif(0, run=2), path="web/report")
    assert [report["id"] for report in rerun["replaces"]] == [failed["id"]]


@pytest.mark.parametrize("fields", [{}, {"name": "checks"}])
@pytest.mark.parametrize(
    ("first", "second", "name", "expected"),
    [
        (plan(db="delete"), plan(vpc="create"), "destroys", 1),
        (trivy("api", critical=1), trivy("web"), "critical", 1),
        (sarif(1), sarif(0, tool="Other"), "high", 1),
        (cobertura("a/app", init=1, a=0), cobertura("b/app", init=1, b=1), "line_percent", 75),
    ],
    ids=["plan", "trivy", "sarif", "coverage"],
)
def test_other_tool_or_subject_does_not_replace(send, first, second, name, expected, fields):
    send(first, **fields)
    assert send(second, **fields)["replaces"] == []
    assert fact(name) == expected


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (plan(db="delete"), plan(db="no-op", vpc="create")),
        (trivy("api", critical=1), trivy("api")),
        (sarif(1), sarif(0)),
        (cobertura("/ci/1/shop/app", a=0), cobertura("/ci/2/shop/app", a=1)),
        (pytest_xml("a.py", "<failure/>"), pytest_xml("a.py")),
    ],
    ids=["plan", "trivy", "sarif", "coverage", "junit"],
)
def test_rerun_replaces_report_and_response_lists_it(send, first, second):
    earlier = send(first, "first")
    fields = ("id", "name", "file_name", "outcome", "summary")
    assert send(second, "second")["replaces"] == [{name: earlier[name] for name in fields}]


def test_one_shared_subject_is_not_a_rerun(send):
    send(plan(vpc="no-op", db="delete"))
    send(plan(vpc="no-op", dns="create"))
    assert fact("destroys") == 1


def test_case_in_another_source_file_is_not_a_rerun(send):
    send(pytest_xml("a.py", "<failure/>"))
    send(pytest_xml("b.py"))
    assert (fact("tests"), fact("failed")) == (2, 1)


def test_report_can_be_withdrawn_by_id(send):
    mistake = send(trivy("wrong", critical=1))
    assert "not a current report" in str(send(sarif(), replaces=mistake["id"], status=400))
    send(trivy("api"), replaces=mistake["id"])
    assert fact("critical") == 0


def test_user_cannot_withdraw_report_from_ci(world, send):
    failing = send(trivy("api", critical=1))
    version = ArtifactVersion.objects.get()
    upload = partial(add_evidence, version, by=factories.person("tom"))
    with pytest.raises(EvidenceRefused, match="came from CI"):
        upload(stream=BytesIO(trivy("web")), upload=UploadMetadata(replaces=[failing["id"]]))
    upload(stream=BytesIO(trivy("web")), name=get_report_label(Evidence.objects.get()))
    assert fact("critical") == 1


def test_report_stored_without_a_subject_is_identified_and_keeps_its_facts(send):
    stored = send(trivy("api", critical=1))
    ReportRun.objects.update(tools=None, subjects=[])
    Evidence.objects.update(facts={**stored["facts"], "critical": 7})
    send(trivy("web"))
    assert fact("critical") == 7
    send(trivy("api"))
    assert fact("critical") == 0
