"""A Trivy report that only lists packages passes a gate, but rules out no vulnerability."""

import pytest

from releases.evidence.replacement import UploadMetadata
from releases.evidence.reruns import is_rerun_by, is_same_job
from releases.models import Evidence
from tests.deployments.inventory.feeds import FIXED_LOG4J, advisory, publish, run_workers, ship
from tests.deployments.inventory.reports import (
    LOG4J,
    LOG4SHELL,
    artifacts,
    codes,
    deploy,
    sbom,
    trivy,
    upload,
)
from tests.deployments.inventory.test_stored_rows import SCAN_GATE


def listing(purl=LOG4J):
    name, _, version = purl.removeprefix("pkg:maven/").replace("/", ":").partition("@")
    package = {"Name": name, "Version": version, "Identifier": {"PURL": purl}}
    return trivy() | {"Results": [{"Target": "app", "Class": "lang-pkgs", "Packages": [package]}]}


def test_passes_a_gate_and_names_the_remedy(world):
    world.policy("scanned", gates=[SCAN_GATE])
    report = upload(version := world.version(), listing())

    request = world.request(world.release(version), world.production)

    result = request.gate_results.get(name="scan")
    assert result.outcome == "pass"
    for text in (report.summary, result.detail):
        assert "which scanners ran. Add --list-all-pkgs=false." in text


def test_is_unknown_without_another_scan(world, find):
    deploy(world, listing())
    version = deploy(world, artifact="scanned")
    upload(version, listing(), name="secrets")
    upload(version, trivy(), name="packages")

    answer = find(vulnerability=LOG4SHELL)
    assert codes(answer) == {"payments-api": ["inconclusive"]}
    assert artifacts(answer["not_found"]) == ["scanned"]


def test_feeds_decide_in_its_place(world, mirror, find):
    ship(world, sbom(LOG4J))
    publish(mirror, advisory())
    ship(world, sbom(FIXED_LOG4J), listing())
    assert [row.state for row in run_workers()] == ["open"]

    ship(world, sbom(FIXED_LOG4J), listing(FIXED_LOG4J))
    assert [row.state for row in run_workers()] == ["settled"]
    assert artifacts(find(vulnerability=LOG4SHELL)["not_found"]) == ["payments-api"]


@pytest.mark.parametrize("name", ["", "scan"])
@pytest.mark.parametrize("remedy", [trivy(), listing(FIXED_LOG4J)], ids=["scanned", "upgraded"])
def test_replaces_no_vulnerability_in_a_listed_version(world, name, remedy):
    version = world.version()

    def send(document):
        return upload(version, document, name=name, upload=UploadMetadata(path="trivy.json"))

    critical, _, latest = send(trivy(LOG4SHELL)), send(listing()), send(listing() | {"ReportID": 2})
    assert set(Evidence.objects.current()) == {critical, latest}

    latest = send(remedy)
    assert set(Evidence.objects.current()) == {latest}


@pytest.mark.parametrize(("purl", "ends"), [(LOG4J, False), (FIXED_LOG4J, True)])
def test_later_version_ends_a_vulnerability_only_without_the_package(world, purl, ends):
    ids = [upload(world.version(), row).pk for row in (trivy(LOG4SHELL), listing(purl))]
    earlier, later = Evidence.objects.for_rerun_check().filter(pk__in=ids).order_by("pk")

    assert is_same_job(earlier, later) == is_rerun_by(earlier, [later]) == ends
