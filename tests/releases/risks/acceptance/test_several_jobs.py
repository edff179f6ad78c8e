"""Only the job that reported a finding can end it."""

import io
import json
import re

import pytest

from releases.actions.add_evidence import add_evidence
from releases.evidence.replacement import UploadMetadata
from tests.deployments.inventory.reports import sbom
from tests.releases.risks.acceptance.team import DATABASE, HARMLESS, MALWARE, plan
from tests.releases.risks.acceptance.test_later_commits import CHECKS
from tests.releases.risks.test_earlier_builds import trivy as image_scan

NETWORK = {
    "format_version": "1.2",
    "resource_changes": [{"address": "aws_vpc.main", "change": {"actions": ["update"]}}],
}


def upload(team, document, path, name=""):
    text = document if isinstance(document, str) else json.dumps(document)
    stream = io.BytesIO(text.encode() + b" " * next(team.numbers))
    details = {"file_name": path.rpartition("/")[2], "upload": UploadMetadata(path)}
    add_evidence(team.version, stream=stream, name=name, by=team.ci, **details)


def commit(team):
    team.version = team.build("ben")
    return team.version


def run_again(team, route):
    if route == "commit":
        commit(team)
    elif route == "rebuild":
        team.rebuild(team.version)


def needs_approver(team):
    return {"awaiting_approval": True, "queued": False}[team.request(team.version).state]


def junit(*passed, failed="", skipped="", suite="pytest"):
    cases = "".join(f'<testcase classname="e2e" name="{name}"/>' for name in passed)
    if failed:
        cases += f'<testcase classname="e2e" name="{failed}"><failure/></testcase>'
    if skipped:
        cases += f'<testcase classname="e2e" name="{skipped}"><skipped/></testcase>'
    return f'<testsuite name="{suite}">{cases}</testsuite>'


def named_sbom(name, package):
    return sbom(package) | {"metadata": {"component": {"name": name}}}


@pytest.mark.parametrize("is_rebuild", [False, True])
@pytest.mark.parametrize("is_named", [False, True])
@pytest.mark.parametrize("check", CHECKS)
def test_another_job_does_not_repeat_the_check(exempt, mirror, check, is_named, is_rebuild):
    adverse, clean, _ = CHECKS[check]
    if check == "sbom":
        exempt.publish_advisories(mirror)

    def run_pipeline(*, again, **jobs):
        exempt.rebuild(exempt.version) if again else commit(exempt)
        for job, document in jobs.items():
            upload(exempt, document, f"{job}/report.json", job if is_named else "")
        return needs_approver(exempt)

    assert run_pipeline(again=False, backend=adverse, frontend=clean)
    assert run_pipeline(again=is_rebuild, frontend=clean)
    assert not run_pipeline(again=is_rebuild, backend=clean)
    assert not run_pipeline(again=is_rebuild, frontend=clean)


def test_plans_with_one_path_differ_by_their_resources(exempt):
    for document, is_held in ((plan(DATABASE), True), (NETWORK, True), (plan(), False)):
        commit(exempt)
        upload(exempt, document, "plan.json")
        assert needs_approver(exempt) == is_held


@pytest.mark.parametrize("name", ["", "sbom"])
def test_sboms_with_one_path_differ_by_their_subject(exempt, mirror, name):
    exempt.publish_advisories(mirror)
    commit(exempt)
    upload(exempt, named_sbom("backend", MALWARE), "sbom.json", name)
    for subject, is_held in (("frontend", True), ("backend", False)):
        commit(exempt)
        upload(exempt, named_sbom(subject, HARMLESS), "sbom.json", name)
        assert needs_approver(exempt) == is_held


def test_rebuild_of_an_older_commit_repeats_nothing(exempt):
    older = commit(exempt)
    exempt.submit(plan(DATABASE))
    exempt.report(plan(), exempt.rebuild(older))
    assert exempt.submit().state == "awaiting_approval"


@pytest.mark.parametrize("name", ["", "security"])
def test_fix_needs_no_approver_although_reports_name_their_build(exempt, mirror, name):
    exempt.publish_advisories(mirror)
    for is_bad in (True, False):
        version = commit(exempt)
        jar = f"orders-{version.version}-{version.commit[-7:]}.jar"
        upload(exempt, image_scan(version, is_bad=is_bad), f"{version.version}/scan.json", name)
        upload(exempt, named_sbom(jar, MALWARE if is_bad else HARMLESS), f"{jar}.json", name)
        assert needs_approver(exempt) == is_bad


def test_scan_of_another_platform_repeats_nothing(exempt):
    upload(exempt, image_scan(commit(exempt), is_bad=True, architecture="arm64"), "scan.json")
    upload(exempt, image_scan(commit(exempt), is_bad=False), "scan.json")
    assert needs_approver(exempt)


@pytest.mark.parametrize(
    ("tests", "is_held"),
    [(["login", "pay"], False), (["login", "checkout"], False), (["pay"], False), (["lint"], True)],
)
def test_later_commit_may_fix_rename_or_remove_a_test(exempt, tests, is_held):
    commit(exempt)
    upload(exempt, junit("login", failed="pay"), "e2e.xml")
    commit(exempt)
    upload(exempt, junit(*tests), "e2e.xml")
    assert needs_approver(exempt) == is_held


@pytest.mark.parametrize("route", ["rerun", "rebuild", "commit"])
@pytest.mark.parametrize("other_test", ["login", "search"])
def test_another_shard_must_run_the_failed_test(exempt, route, other_test):
    commit(exempt)
    upload(exempt, junit("login", failed="pay", suite="shop"), "shard-1/e2e.xml")
    run_again(exempt, route)
    upload(exempt, junit(other_test, suite="shop"), "shard-2/e2e.xml")
    request = exempt.request(exempt.version)
    assert request.state != "queued"

    rest = {"login", "pay", "search"} - {other_test}
    upload(exempt, junit(*sorted(rest), suite="shop"), "shard-3/e2e.xml")
    assert exempt.refresh(request).state == "queued"


@pytest.mark.parametrize("route", ["rerun", "rebuild"])
def test_skipping_a_failed_test_repeats_nothing(exempt, route):
    commit(exempt)
    upload(exempt, junit("login", failed="pay"), "e2e.xml")
    run_again(exempt, route)
    upload(exempt, junit("login", skipped="pay"), "e2e.xml")
    request = exempt.request(exempt.version)
    assert request.state == "blocked"

    upload(exempt, junit("login", "pay"), "e2e.xml")
    assert exempt.refresh(request).state == "queued"


def test_small_job_with_the_same_suite_name_repeats_nothing(exempt):
    commit(exempt)
    passed = [f"test{number}" for number in range(10)]
    upload(exempt, junit(*passed, failed="pay", suite="shop"), "e2e.xml")
    commit(exempt)
    upload(exempt, junit("lint", suite="shop"), "e2e.xml")
    assert needs_approver(exempt)


def test_rebuild_must_repeat_the_whole_report(exempt):
    commit(exempt)
    upload(exempt, junit("login", failed="pay"), "e2e.xml")
    run_again(exempt, "rebuild")
    upload(exempt, junit("pay"), "e2e.xml")
    request = exempt.request(exempt.version)
    page = exempt.read(request, exempt.ann)
    assert "Only a complete rerun" in page
    assert "--replaces" not in page

    upload(exempt, junit("login", "pay"), "e2e.xml")
    assert exempt.refresh(request).state == "queued"


@pytest.mark.parametrize("was_rerun", [False, True])
def test_later_commit_may_disable_a_test(exempt, was_rerun):
    commit(exempt)
    upload(exempt, junit("login", failed="pay"), "e2e.xml")
    if was_rerun:
        upload(exempt, junit("login", skipped="pay"), "e2e.xml")
    commit(exempt)
    upload(exempt, junit("login", skipped="pay"), "e2e.xml")
    assert not needs_approver(exempt)


@pytest.mark.parametrize("route", ["rebuild", "commit"])
def test_high_vulnerability_outlasts_a_missing_scan(exempt, route):
    scan = json.dumps(CHECKS["scan"][0])
    assert "CRITICAL" in scan
    commit(exempt)
    upload(exempt, scan.replace("CRITICAL", "HIGH"), "scan.json")
    assert needs_approver(exempt)
    run_again(exempt, route)
    assert needs_approver(exempt)


def test_risk_shows_the_path_as_it_was_uploaded(exempt):
    path = f"{commit(exempt).version}/plan.json"
    upload(exempt, plan(DATABASE), path)
    assert path in exempt.get_risk(exempt.submit(), "unrepeated_check")["message"]


@pytest.mark.parametrize(("shards", "is_held"), [([2], True), ([1, 2, 3], False)])
def test_run_that_is_split_differently_must_be_complete(exempt, shards, is_held):
    commit(exempt)
    upload(exempt, junit(failed="test1"), "e2e.xml", "e2e 1/2")
    commit(exempt)
    for shard in shards:
        upload(exempt, junit(f"test{shard}"), "e2e.xml", f"e2e {shard}/3")
    commit(exempt)
    assert needs_approver(exempt) == is_held


@pytest.mark.parametrize("route", ["rerun", "rebuild", "commit"])
@pytest.mark.parametrize(
    "case",
    [
        (plan(DATABASE), plan() | {"complete": False}, plan(), DATABASE),
        (plan(DATABASE), plan() | {"errored": True}, plan(), DATABASE),
        (sbom(MALWARE), sbom(), sbom(HARMLESS), "MAL-2026-1"),
        (junit(failed="test_pay"), junit(), junit("test_pay"), "test_pay|1 failed"),
    ],
    ids=["plan", "crash", "sbom", "tests"],
)
def test_incomplete_report_repeats_nothing(exempt, mirror, route, case):
    adverse, incomplete, clean, finding = case
    exempt.publish_advisories(mirror)
    commit(exempt)
    upload(exempt, adverse, "report", "job")
    run_again(exempt, route)
    upload(exempt, incomplete, "report", "job")
    request = exempt.request(exempt.version)
    assert request.state != "queued"
    assert re.search(finding, exempt.read(request, exempt.ann))

    commit(exempt)
    assert needs_approver(exempt)
    commit(exempt)
    upload(exempt, clean, "report", "job")
    assert not needs_approver(exempt)
