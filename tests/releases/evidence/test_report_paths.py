"""An unnamed report is replaced only by a rerun from the same path."""

import io
import json
from pathlib import PurePosixPath

import pytest

from releases.actions.add_evidence import add_evidence
from releases.evidence.current_reports import get_effective_results
from releases.evidence.multi_file import ReportFile
from releases.evidence.replacement import UploadMetadata
from releases.evidence.report_paths import get_path_key
from releases.evidence.reruns import may_come_from_different_jobs
from releases.models import Evidence
from tests import factories

SAME = r"""
./reports/scan.json                    reports\scan.json
scan-2026-12-30.json                   scan-2026-12-31.json
scan-20261230T101500Z.json             scan-20261231T090000Z.json
out/2026-12-30_10-15-00/scan.json      out/2027-01-02_09-00-59/scan.json
out/30.12.2026/scan.json               out/1.1.2027/scan.json
run-9/py39/junit.xml                   run-10/py39/junit.xml
builds/7/junit.xml                     builds/8/junit.xml
reports/41/trivy.json                  reports/102/trivy.json
api-8123456789.json                    api-8123456999.json
scan-9fceb02.json                      scan-1a410ef.json
/tmp/tmp.Xk3vTq9LbA/scan.json          /tmp/tmp.qwertyuiop/scan.json
/tmp/tmpa_8z1kqd/py39/junit.xml        /tmp/tmpzzzzzzzz/py39/junit.xml
/tmp/scan-a8Xk2p/scan.json             /tmp/scan-QQweRt/scan.json
/var/folders/ab/c1/T/tmp.aB3xyz/a.json /var/folders/zz/d2/T/tmp.Qq9abc/a.json
/tmp/tmp.Xk3fPq9ZaB                    /tmp/tmp.aaQwertyui
/tmp/junit.Xk3fPq.xml                  /tmp/junit.b7RtzA.xml
/tmp/tmpk3_fp9za.xml                   /tmp/tmpa8qwe1ty.xml
orders-1041.xml                        orders-1042.xml
build-41/junit.xml                     build-42/junit.xml
/ws/pay/junit.xml                      /ws/pay@2/junit.xml
ci_vm-17_2026-12-30_10_15_00.trx       ci_vm-903_2026-12-31_09_00_00.trx
0b0e7f1c-1d2e-4f3a-8b4c-5d6e7f8a9b0c/a 9c8b7a6f-5e4d-4c3b-9a2f-1e0d9c8b7a6f/a
"""
DIFFERENT = """
trivy-vuln.json                        trivy-secret.json
trivy-critical.json                    trivy-low.json
trivy-1.json                           trivy-2.json
py39/junit.xml                         py312/junit.xml
junit-3.11.xml                         junit-3.12.xml
junit-311.xml                          junit-312.xml
build-3.9/junit.xml                    build-3.12/junit.xml
results/18/junit.xml                   results/20/junit.xml
windows-2019/junit.xml                 windows-2022/junit.xml
chrome-120/junit.xml                   chrome-121/junit.xml
/tmp/node18/junit.xml                  /tmp/node20/junit.xml
/tmp/py39-dj42/junit.xml               /tmp/py39-dj52/junit.xml
/tmp/Firefox/junit.xml                 /tmp/Chrome/junit.xml
2026-12-30/py39/junit.xml              2026-12-31/py312/junit.xml
ci_vm_2026-12-30_10_15_00_net8.0.trx   ci_vm_2026-12-30_10_15_00_net9.0.trx
TEST-shop.CartTest-jdk17.xml           TEST-shop.CartTest-jdk21.xml
build-17/junit.xml                     build-21/junit.xml
build32/junit.xml                      build64/junit.xml
junit-2019.xml                         junit-2022.xml
junit-74.xml                           junit-83.xml
results/2204/junit.xml                 results/2404/junit.xml
job-1/trivy.json                       job-2/trivy.json
/tmp/testDebug/junit.xml               /tmp/testRelease/junit.xml
/tmp/py39django/junit.xml              /tmp/py312django/junit.xml
/tmp/vulnScan/trivy.json               /tmp/secretScan/trivy.json
TEST-Chrome.xml                        TEST-Firefox.xml
"""


@pytest.mark.parametrize("is_test_run", [True, False])
@pytest.mark.parametrize(("table", "count"), [(SAME, 1), (DIFFERENT, 2)], ids=["same", "different"])
def test_only_parts_that_change_with_each_run_are_ignored(table, count, is_test_run):
    for line in table.strip().splitlines():
        keys = {get_path_key(path, is_test_run=is_test_run) for path in line.split()}
        assert len(keys) == count, line


def suite(name="Cart", *, fails=False, minute=None):
    case = f'<testcase classname="{name}" name="adds">{"<failure/>" * fails}</testcase>'
    times = f' timestamp="2026-12-31T10:{minute}:00" time="5"' if minute else ""
    return f'<testsuite name="{name}"{times}>{case}</testsuite>'


def scan(*, critical=0, misconfigured=False):
    findings = [{"VulnerabilityID": "CVE-1", "PkgName": "x", "Severity": "CRITICAL"}] * critical
    packages = {"Target": "go.mod", "Class": "lang-pkgs", "Vulnerabilities": findings}
    checks = {
        "Target": "Dockerfile",
        "Class": "config",
        "MisconfSummary": {"Successes": 20, "Failures": 1},
        "Misconfigurations": [{"ID": "DS-0002", "Severity": "HIGH", "Status": "FAIL"}],
    }
    results = [packages, *[checks] * misconfigured]
    return json.dumps({"SchemaVersion": 2, "ArtifactName": ".", "Results": results})


@pytest.fixture
def upload(db):
    version = factories.version(factories.project("payments"), "api")

    def add(files, replaces=()):
        first, *others = (
            ReportFile(io.BytesIO(text.encode()), PurePosixPath(path).name)
            for path, text in files.items()
        )
        metadata = UploadMetadata(path=next(iter(files)), paths=list(files), replaces=replaces)
        return add_evidence(
            version,
            stream=first.stream,
            file_name=first.name,
            others=others,
            upload=metadata,
            by=factories.admin(),
        )

    return add


def count(fact):
    return sum(get_effective_results(row).facts.get(fact, 0) for row in Evidence.objects.current())


def test_other_scanners_do_not_erase_a_vulnerability(upload):
    upload({"vuln.json": scan(critical=1)})
    upload({"secret.json": scan()})
    upload({"retry.json": scan()})
    upload({"misconfig.json": scan(misconfigured=True)})
    assert (count("critical"), count("passed"), count("failed")) == (1, 20, 1)
    upload({"vuln.json": scan()})
    assert count("critical") == 0


@pytest.mark.parametrize(
    ("first", "second", "failed"),
    [
        ("py39/junit.xml", "py312/junit.xml", 1),
        ("py39/junit.xml", "py312/junit-rerun.xml", 1),
        ("py39/junit.xml", "py39/junit-rerun-2.xml", 0),
        ("py39/junit.xml", "py39/retry/results.xml", 0),
        ("py39/junit.xml", "retry/junit.xml", 1),
        ("junit-py39.xml", "retry/junit.xml", 1),
        ("py39/mysql/junit.xml", "py39/junit-retry.xml", 1),
        ("target/TEST-a.Cart.xml", "target/rerun.xml", 0),
        ("junit.xml", "attempt-2/junit.xml", 0),
        ("junit.xml", "junit-second-attempt.xml", 0),
        ("shard-1-of-2.xml", "shard-3-of-4.xml", 0),
        ("py39/junit.xml", "", 0),
        ("", "py312/junit.xml", 0),
    ],
)
def test_retry_ends_a_failure_but_another_matrix_cell_does_not(upload, first, second, failed):
    upload({first: suite(fails=True)})
    upload({second: suite()})
    assert count("failed") == failed


def test_one_class_of_a_multi_module_build_can_be_rerun(upload):
    upload({"core/TEST-a.Tax.xml": suite("Tax"), "web/TEST-a.Cart.xml": suite(fails=True)})
    upload({"jdk21/web/TEST-a.Cart.xml": suite()})
    assert count("failed") == 1
    upload({"web/TEST-a.Cart.xml": suite()})
    assert count("failed") == 0


def test_matrix_in_one_report_must_be_rerun_as_a_whole(upload):
    upload({"py312/junit.xml": suite(), "py39/junit.xml": suite(fails=True)})
    upload({"py312/junit.xml": suite()})
    assert count("failed") == 1
    upload({"py312/junit.xml": suite(), "py39/junit.xml": suite()})
    assert count("failed") == 0


def test_call_can_be_repeated_after_rerunning_only_the_failed_job(upload):
    unchanged = {"py312/junit.xml": suite(minute=20)}
    upload({"py39/junit.xml": suite(fails=True, minute=10), **unchanged})
    upload({"py39/junit.xml": suite(minute=30), **unchanged})
    assert (count("failed"), count("passed")) == (0, 2)


def test_withdrawing_a_matrix_with_one_of_its_cells_is_no_rerun(upload):
    matrix = upload({"py39/junit.xml": suite(fails=True), "py312/junit.xml": suite(fails=True)})
    upload({"py39/junit.xml": suite()}, replaces=[matrix.pk])
    assert may_come_from_different_jobs(*Evidence.objects.order_by("pk"))


@pytest.mark.parametrize("order", [1, -1])
def test_each_file_of_an_upload_can_be_a_retry(upload, order):
    upload({"web/junit.xml": suite(fails=True)})
    upload(dict([("core/junit.xml", suite("Tax")), ("web/junit-retry.xml", suite())][::order]))
    assert count("failed") == 0


def test_module_named_retry_does_not_make_other_files_a_rerun(upload):
    upload({"junit.xml": suite(fails=True)})
    upload({"retry/junit.xml": suite("Backoff"), "py312/junit.xml": suite()})
    assert count("failed") == 1


def test_each_file_has_its_own_platform(upload):
    upload({"windows/junit.xml": suite(fails=True)})
    upload({"linux/junit.xml": suite(), "windows/junit.xml": suite()})
    assert count("failed") == 0


@pytest.mark.parametrize("order", [1, -1])
def test_each_file_has_its_own_kinds(upload, order):
    files = [("a/scan.json", scan(critical=1)), ("b/scan.json", scan(misconfigured=True))]
    report = upload(dict([*files, ("junit.xml", suite())][::order]))
    assert {row.kind: sorted(row.paths) for row in (report, *report.also)} == {
        "vulnerabilities": ["a/scan.json", "b/scan.json"],
        "config_checks": ["b/scan.json"],
        "junit": ["junit.xml"],
    }
    assert (count("critical"), count("failed")) == (1, 1)
