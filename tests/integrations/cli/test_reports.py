"""Files that the client sends in one call never replace each other."""

import io
import json

import pytest

from catalog.models import ArtifactVersion
from releases.actions.add_evidence import add_evidence
from releases.models import Evidence
from tests import factories
from tests.integrations.cli.test_client import API, checkout, run
from tests.releases.evidence.test_report_paths import count, scan

__all__ = ["checkout", "run"]

pytestmark = pytest.mark.slow


def sarif(*levels):
    results = [
        {"ruleId": f"rule-{number}", "level": level, "message": {"text": "A finding."}}
        for number, level in enumerate(levels)
    ]
    scan = {"tool": {"driver": {"name": "scanner"}}, "results": results}
    return json.dumps({"version": "2.1.0", "runs": [scan]})


def get_active_reports():
    reports = Evidence.objects.filter(replaced_by=None)
    return sorted((report.file_name, report.facts["high"]) for report in reports)


@pytest.mark.parametrize("flags", [(), ("--report-name", "scan")])
def test_files_of_one_call_count_together_and_a_rerun_replaces_its_own(run, checkout, flags):
    (checkout / "code.sarif").write_text(sarif("error"))
    (checkout / "style.sarif").write_text(sarif())

    def send():
        result = run("register", API, "--report", "*.sarif", *flags)
        assert result.returncode == 0, result.stderr
        return result.stdout

    assert "Replaces" not in send() + send()
    assert get_active_reports() == [("code.sarif", 1), ("style.sarif", 0)]
    style = Evidence.objects.get(file_name="style.sarif")
    (checkout / "style.sarif").write_text(sarif("note"))
    assert f"Replaces report {style.pk} (style.sarif)" in send()
    assert get_active_reports() == [("code.sarif", 1), ("style.sarif", 0)]


def test_scans_from_other_paths_count_until_they_are_rerun_or_withdrawn(run, checkout):
    def send(name, content, *flags):
        (checkout / name).write_text(content)
        result = run("report", name, *flags)
        assert result.returncode == 0, result.stderr
        return result.stdout

    run("register", API)
    send("vuln.json", scan(critical=1))
    assert "Replaces" not in send("secret.json", scan())
    for _ in range(2):
        assert "20 passed, 1 failed" in send("misconfig.json", scan(misconfigured=True))
    assert (count("critical"), Evidence.objects.count()) == (1, 4)
    send(str(checkout / "vuln.json"), scan())  # the same bytes as secret.json
    assert count("critical") == 0

    send("old.json", scan(critical=1))
    for number in [Evidence.objects.latest("pk").pk] * 2:
        send("vuln.json", scan(), "--replaces", str(number))
    assert count("critical") == 0


def test_kind_is_suggested_only_where_it_helps(run, checkout):
    (checkout / "pmd.xml").write_text("<pmd/>")
    (checkout / "other.xml").write_text("<other/>")
    assert "--report-kind" in run("register", API, "--report", "other.xml").stderr
    assert run("report", "pmd.xml").stderr.strip().endswith("SARIF output instead.")


@pytest.mark.parametrize(
    ("first", "second", "critical"),
    [
        ("build-17", "build-18", 0),
        ("build-17/jdk-17", "build-18/jdk-17", 0),
        ("jdk-17", "jdk-17", 0),
        ("build-17", "build-21", 1),
        ("go-1.17", "go-1.18", 1),
    ],
)
def test_run_number_of_the_job_is_ignored_in_paths(run, checkout, first, second, critical):
    for number, folder, content in (("17", first, scan(critical=1)), ("18", second, scan())):
        (checkout / folder).mkdir(parents=True, exist_ok=True)
        (checkout / folder / "scan.json").write_text(content)
        job = {"JENKINS_URL": "https://ci.example.com/", "BUILD_NUMBER": number}
        result = run("register", API, "--report", f"{folder}/scan.json", **job)
        assert result.returncode == 0, result.stderr
    assert count("critical") == critical


def test_ci_uploads_a_report_that_a_person_has_sent_already(run, checkout):
    (checkout / "scan.json").write_text(scan())
    run("register", API)
    person = factories.admin()
    stream = io.BytesIO(scan().encode())
    add_evidence(ArtifactVersion.objects.get(), stream=stream, file_name="scan.json", by=person)
    for _ in range(2):
        assert run("report", "scan.json").returncode == 0
    assert [row.is_manual for row in Evidence.objects.order_by("pk")] == [True, False]
