"""A package under another name is not fixed, and one that is really gone closes its finding."""

import csv
import io

import pytest

from deployments.advisories.models import FeedSettings
from tests.deployments.advisories.mirror import record
from tests.deployments.inventory.feeds import FIXED_LOG4J, advisory, publish, run_workers, ship
from tests.deployments.inventory.reports import (
    LOG4J,
    LOG4SHELL,
    artifacts,
    codes,
    sbom,
    upload,
    vex,
)
from tests.deployments.inventory.test_unknown_advisories import (
    CVE,
    RUNTIME,
    fix,
    get_states,
    image,
)

ALMA = "pkg:rpm/almalinux/{0}@{1}-1?distro=almalinux-30.1&upstream=curl-{1}-1.src.rpm"
WOLFI = "pkg:apk/wolfi/{}@1.0-r0?distro=wolfi-20230201"
GO = "pkg:golang/stdlib@1.25.0"
IMAGE = {"type": "container", "name": "app", "purl": "pkg:oci/app"}


@pytest.fixture
def finding(world, mirror):
    """A finding about Debian's curl. AlmaLinux has fixed the vulnerability in another package."""
    ship(world, image("Debian:40", curl="1.0"))
    others = record("GO-1", "Go", "unrelated"), fix("AlmaLinux:30", "mysql")
    return publish(mirror, fix("Debian:40"), *others)[0]


@pytest.mark.parametrize("group", ["log4j-core", "org.apache.log4j"])
def test_guessed_group_is_unknown_until_a_vex_statement(world, mirror, find, group):
    ship(world, sbom(LOG4J))
    publish(mirror, advisory())
    version = ship(world, sbom(f"pkg:maven/{group}/log4j-core@2.14.1", FIXED_LOG4J))

    assert get_states() == ["open"]
    assert codes(find(vulnerability=LOG4SHELL)) == {"payments-api": ["uncertain_group"]}
    upload(version, vex(version))
    assert get_states() == ["settled"]
    assert artifacts(find(vulnerability=LOG4SHELL)["not_found"]) == ["payments-api"]


@pytest.mark.parametrize(
    ("package", "state"),
    [
        ("log4j-core/log4j-core@2.17.1", "settled"),
        ("org.known/log4j-core@2.14.1", "settled"),
        ("known/log4j-core@2.14.1", "open"),
    ],
)
def test_fixed_version_or_known_group_is_ruled_out(world, mirror, find, package, state):
    ship(world, sbom(LOG4J))
    known = [record(name, "Maven", f"{name}:log4j-core") for name in ("org.known", "known")]
    publish(mirror, advisory(), *known)
    ship(world, sbom(f"pkg:maven/{package}"))

    assert get_states() == [state]
    assert bool(find(vulnerability=LOG4SHELL)["not_found"]) == (state == "settled")


def test_rpm_is_compared_by_its_source_package(world, mirror, find, finding):
    ship(world, sbom(ALMA.format("libcurl-minimal", "1.0")))

    assert [row.state for row in publish(mirror)] == ["open"]
    assert codes(find(vulnerability=CVE)) == {"payments-api": ["fixes_only"]}
    ship(world, sbom(ALMA.format("libcurl-minimal", "2.0"), ALMA.format("curl", "2.0")))
    assert [row.state for row in publish(mirror, fix("AlmaLinux:30"))] == ["settled"]
    assert artifacts(find(vulnerability=CVE)["not_found"]) == ["payments-api"]


def test_other_binary_of_the_same_rpm_is_not_a_removal(world, mirror):
    ship(world, sbom(ALMA.format("libcurl", "1.0")))
    erratum = fix("AlmaLinux:30", "libcurl")
    erratum["affected"] += fix("AlmaLinux:30")["affected"]
    publish(mirror, erratum)
    ship(world, sbom(ALMA.format("libcurl-minimal", "1.0")))

    assert get_states() == ["open"]


def test_runtime_without_its_platform_is_not_a_fix(world, mirror):
    ship(world, sbom(f"pkg:nuget/runtimepack.{RUNTIME}@6.0.10"))
    publish(mirror, record(CVE, "NuGet", RUNTIME, fixed="6.0.18", severity="CRITICAL"))
    ship(world, sbom("pkg:nuget/Microsoft.NETCore.App@6.0.10"))

    earlier, later = run_workers()
    assert earlier.comment == "Another finding tracks the same vulnerability."
    assert later.state == "open"


@pytest.mark.parametrize(
    ("purl", "state"),
    [
        (WOLFI.format("glibc"), "settled"),
        (WOLFI.format("curl"), "open"),
        (WOLFI.format("curl-8"), "open"),
        (WOLFI.format("libcurl-openssl4") + "&upstream=curl", "open"),
        (WOLFI.format("libcurl-openssl4"), "open"),
        ("pkg:rpm/almalinux/libcurl-minimal@1.0?distro=almalinux-30.1", "open"),
    ],
)
def test_new_distribution_closes_only_without_the_package(world, mirror, finding, purl, state):
    ship(world, sbom(purl))

    assert [row.state for row in publish(mirror)] == [state]


def test_scratch_image_closes_a_finding_if_the_sbom_shows_it(world, mirror, client, finding):
    whole = sbom(GO) | {"metadata": {"component": IMAGE}}
    system = {"type": "operating-system", "name": "debian", "version": "40"}
    client.force_login(world.sofia)
    for partial in (sbom(GO), whole | {"components": [*whole["components"], system]}):
        ship(world, partial)
        assert [row.state for row in publish(mirror)] == ["open"]
        page = client.get(f"/findings/{finding.pk}/").text
        assert "from the whole image" in page
        assert "remove the package" not in page

    ship(world, whole)
    assert get_states() == ["settled"]


@pytest.mark.parametrize("uses_feeds", [True, False])
def test_export_shows_that_exploitation_is_unknown(world, mirror, client, uses_feeds):
    ship(world, sbom(LOG4J))
    mirror.responses["/kev.json"] = 403, {}, b""
    publish(mirror, advisory())
    FeedSettings.objects.update(enabled=uses_feeds)
    client.force_login(world.sofia)

    response = client.get("/inventory/export.csv", {"vulnerability": LOG4SHELL})

    [row] = csv.DictReader(io.StringIO(response.content.decode("utf-8-sig")))
    assert row["exploited_unknown"] == "Y"
