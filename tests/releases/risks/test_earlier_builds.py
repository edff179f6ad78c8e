"""Adverse reports count for later builds of the commit, until CI repeats the check."""

import io
import json

import pytest

from releases.actions.add_evidence import add_evidence
from releases.evidence.replacement import UploadMetadata
from tests import factories
from tests.releases.reruns import request_build, request_rebuild
from tests.releases.risks.test_adverse_facts import plan
from tests.releases.team import Team
from tests.support.broker import capture_tasks

SCAN_GATE = {"name": "scan", "evidence": "vulnerabilities", "expression": "evidence.critical == 0"}


def trivy(version, *, is_bad, architecture="amd64"):
    finding = {"VulnerabilityID": "CVE-2026-1", "PkgName": "zlib", "Severity": "CRITICAL"}
    image = f"registry.example.com/orders@{version.digest}"
    return {
        "SchemaVersion": 2,
        "ArtifactName": image,
        "ArtifactType": "container_image",
        "Metadata": {
            "ImageID": factories.digest(image + architecture),
            "RepoDigests": [image],
            "ImageConfig": {"os": "linux", "architecture": architecture},
        },
        "Results": [{"Target": image, "Class": "os-pkgs", "Vulnerabilities": [finding] * is_bad}],
    }


def ecr(version, *, is_bad):
    return {
        "imageId": {"imageDigest": version.digest},
        "imageScanStatus": {"status": "COMPLETE"},
        "imageScanFindings": {
            "findings": [{"name": "CVE-2026-1", "severity": "CRITICAL"}] * is_bad
        },
    }


def sarif(version, *, is_bad):
    run = {
        "tool": {"driver": {"name": "Trivy"}},
        "properties": {"imageName": f"orders@{version.digest}", "imageID": version.digest},
        "results": [{"ruleId": "CVE-2026-1", "level": "error", "message": {"text": "zlib"}}]
        * is_bad,
    }
    return {"version": "2.1.0", "runs": [run]}


def terraform(_version, *, is_bad):
    return plan("delete" if is_bad else "no-op")


def upload(project, subject, document, *, by=None, path="check.json"):
    stream, metadata = io.BytesIO(json.dumps(document).encode()), UploadMetadata(path=path)
    return add_evidence(
        subject, stream=stream, file_name=path, upload=metadata, by=by or project.ci
    )


def rebuild(project, version, label=""):
    fields = {
        "commit": version.commit,
        "digest": factories.digest(f"build {next(project.numbers)}"),
    }
    fields |= {"authors": [project.author], "rebuild": True, "by": project.ci}
    return factories.version(project.world.project, "orders", label or version.version, **fields)


def has_serious_report(project, request) -> bool:
    codes = {row["code"] for row in project.get(request)["risks"] if row["severity"] == "serious"}
    return bool(codes & {"failed_report", "adverse_fact"})


@pytest.fixture
def first(project):
    project.activate(gates=[])
    return project.build()


@pytest.mark.parametrize("check", [trivy, ecr, sarif, terraform])
@pytest.mark.parametrize("label", ["", "9.0.0"])
def test_report_counts_until_ci_repeats_the_check(project, first, check, label):
    upload(project, first, check(first, is_bad=True))
    second = rebuild(project, first, label)
    request = project.request(second)
    assert has_serious_report(project, request)
    upload(project, second, check(second, is_bad=False), by=project.world.priya)
    assert has_serious_report(project, request)
    upload(project, second, check(second, is_bad=False))
    assert not has_serious_report(project, request)
    assert not has_serious_report(project, project.request(rebuild(project, first, "9.1.0")))


@pytest.mark.parametrize("label", ["", "9.0.0"])
def test_report_of_deployed_build_counts_only_for_its_commit(project, first, label):
    upload(project, first, trivy(first, is_bad=True))
    project.world.deployed(project.request(first))
    assert has_serious_report(project, project.request(rebuild(project, first, label)))
    assert not has_serious_report(project, project.request(project.build()))


@pytest.mark.parametrize("is_about_release", [False, True])
def test_late_report_reaches_request_for_rebuild(project, first, is_about_release):
    release = project.world.release(first, tested=False)
    second = rebuild(project, first, "9.0.0")
    request = project.request(second)
    with capture_tasks() as tasks:
        upload(project, release if is_about_release else first, plan("delete"))
    assert ("releases.reevaluate", request.number) in tasks
    assert has_serious_report(project, request)
    upload(project, request.release if is_about_release else second, plan("no-op"))
    assert not has_serious_report(project, request)


def test_earlier_scan_fails_gate_until_its_platform_is_scanned(project, first):
    project.activate(gates=[SCAN_GATE])
    upload(project, first, trivy(first, is_bad=True, architecture="arm64"))
    second = rebuild(project, first)
    request = project.request(second)
    for architecture, state in (("amd64", "blocked"), ("arm64", "awaiting_approval")):
        upload(project, second, trivy(second, is_bad=False, architecture=architecture))
        assert project.get(request)["state"] == state


def test_clean_report_of_earlier_build_proves_nothing(project, first):
    project.activate(gates=[SCAN_GATE])
    second = rebuild(project, first)
    upload(project, second, plan("delete"))
    for document in (plan("delete"), plan("no-op"), trivy(first, is_bad=False)):
        upload(project, first, document)
    request = project.request(second)
    assert request.state == "blocked"
    assert has_serious_report(project, request)


def test_rescan_of_earlier_build_does_not_block_patched_rebuild(project, first):
    project.activate(gates=[SCAN_GATE])
    second = rebuild(project, first, "9.0.0")
    for version in (second, first):
        path = f"orders-{version.version}.json"
        upload(project, version, trivy(version, is_bad=version == first), path=path)
    request = project.request(second)
    assert (request.state, request.risks) == ("awaiting_approval", [])


@pytest.mark.parametrize("check", [trivy, terraform])
def test_manually_replaced_report_counts_until_ci_checks_rebuild(project, first, check):
    upload(project, first, check(first, is_bad=True))
    upload(project, first, check(first, is_bad=False), by=project.world.priya)
    second = rebuild(project, first)
    request = project.request(second)
    assert has_serious_report(project, request)
    upload(project, second, check(second, is_bad=False))
    assert not has_serious_report(project, request)


def test_report_about_one_build_does_not_carry_over(project, first):
    project.upload(first, b"Skipped reports\nscan.json is missing.", kind="skipped_reports")
    assert not has_serious_report(project, project.request(rebuild(project, first)))


def test_rollback_to_rebuild_is_not_blocked_by_late_scan_of_earlier_build(project, first):
    project.activate(gates=[SCAN_GATE])
    second = rebuild(project, first, "1.0.0-fixed")
    requests = []
    for version in (second, project.build()):
        upload(project, version, trivy(version, is_bad=False))
        requests.append(project.world.deployed(project.request(version)))
    upload(project, first, ecr(first, is_bad=True), path="nightly.json")
    assert project.request(release=requests[0].release, kind="rollback").state != "blocked"


def test_rebuild_without_scan_job_is_no_standard_change(db):
    team = Team(2, standard={"largest_jump": "patch"})
    team.ship(team.request(team.build("ben")))
    version = team.build("ben")
    upload(team, version, trivy(version, is_bad=True))
    request = request_rebuild(team, request_build(team, version))
    assert request.state == "awaiting_approval"
    rebuilt = request.release.artifact_versions.get()
    upload(team, rebuilt, trivy(rebuilt, is_bad=False))
    assert team.refresh(request).state == "queued"
