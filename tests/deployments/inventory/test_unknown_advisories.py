"""Only a source that could have listed a vulnerability rules it out, in searches and findings."""

import json
from urllib.parse import quote

import pytest

from deployments.advisories.models import Feed
from tests.deployments.advisories.mirror import record
from tests.deployments.inventory.feeds import FIXED_LOG4J, advisory, publish, run_workers, ship
from tests.deployments.inventory.reports import (
    LOG4J,
    LOG4SHELL,
    LOG4SHELL_GHSA,
    artifacts,
    codes,
    deploy,
    sbom,
    trivy,
    upload,
    vex,
)
from tests.deployments.inventory.test_stored_rows import SCAN_GATE
from tests.releases.team import Team

CVE, RUNTIME = "CVE-2024-1000", "Microsoft.NETCore.App.Runtime.linux-x64"
SECRETS_ONLY = trivy() | {
    "Results": [
        {"Class": "os-pkgs", "Packages": [{"Name": "musl", "Version": "1.2.5"}]},
        {"Class": "secret", "Secrets": [{"RuleID": "github-pat"}]},
    ]
}
# The high releases do not reach their end of life while these tests exist.
RELEASES = {
    "Debian:40": "pkg:deb/debian/{}@{}?distro=debian-40",
    "Alpine:v3.90": "pkg:apk/alpine/{}@{}?distro=alpine-3.90.1",
    "Alpine:v3.91": "pkg:apk/alpine/{}@{}?distro=alpine-3.91.0",
    "AlmaLinux:30": "pkg:rpm/almalinux/{}@{}?distro=almalinux-30.1",
    "Debian:10": "pkg:deb/debian/{}@{}?distro=debian-10",
    "Ubuntu:23.04": "pkg:deb/ubuntu/{}@{}?distro=ubuntu-23.04",
    "Alpine:v3.12": "pkg:apk/alpine/{}@{}?distro=alpine-3.12.0",
}
LIMITED = {
    "Alpine:v3.90": "fixes_only",
    "AlmaLinux:30": "fixes_only",
    "Debian:10": "end_of_life",
    "Ubuntu:23.04": "end_of_life",
    "Alpine:v3.12": "end_of_life",
}


def image(release, **versions):
    packages = {"tar": "1.0"} | versions
    return sbom(*(RELEASES[release].format(*pair) for pair in packages.items()))


def fix(release, name="curl"):
    identifier = f"FIX-{release.partition(':')[0]}"
    return record(identifier, release, name, fixed="2.0", upstream=[CVE], severity="CRITICAL")


def get_states():
    return [finding.state for finding in run_workers()]


@pytest.fixture
def mirror(mirror):
    """Every release is in its feed."""
    mirror.publish(*(record(f"OTHER-{name}", name, "unrelated") for name in RELEASES))
    return mirror


@pytest.mark.parametrize(("release", "code"), LIMITED.items())
def test_search_needs_a_listed_fix_in_a_limited_feed(world, mirror, find, release, code):
    deploy(world, image("Debian:40"), artifact="debian")
    deploy(world, image(release, curl="2.0"), trivy(), artifact="fixed")
    deploy(world, image(release), artifact="without")
    publish(mirror, fix("Debian:40") | {"id": "GHSA-2222-3333-4444"})

    answer = find(vulnerability=CVE)
    assert codes(answer) == {"fixed": [code], "without": [code]}
    assert artifacts(answer["not_found"]) == ["debian"]

    publish(mirror, fix(release))
    for identifier in (CVE, "GHSA-2222-3333-4444"):
        assert artifacts(find(vulnerability=identifier)["not_found"]) == [
            "debian",
            "fixed",
            "without",
        ]
    publish(mirror, advisory())
    deploy(world, sbom(FIXED_LOG4J), artifact="java")
    run_workers()
    assert codes(find(vulnerability=f"{CVE}, {LOG4SHELL}")).keys() == {"fixed", "without"}


def test_fix_of_another_package_or_release_rules_nothing_out(world, mirror, find):
    deploy(world, image("Debian:40"), artifact="debian")
    deploy(world, image("Alpine:v3.90", chromium="1.0"), artifact="community")
    deploy(world, image("Alpine:v3.91", curl="2.0"), artifact="newer")
    publish(mirror, fix("Debian:40", "chromium"), fix("Alpine:v3.90"))

    assert codes(find(vulnerability=CVE)) == {"community": ["fixes_only"], "newer": ["fixes_only"]}


def test_limited_feed_needs_a_scan_in_the_overview(world, mirror, client):
    deploy(world, image("Alpine:v3.90"))
    deploy(world, image("Alpine:v3.90"), trivy(), artifact="scanned")
    publish(mirror)
    client.force_login(world.sofia)

    context = client.get("/inventory/").context
    [unknown] = context["unknown"]["rows"]
    assert (unknown.item.artifact, context["overview"].fully_matched) == ("payments-api", 0)
    assert "lists only fixed vulnerabilities: Alpine 3.90. Upload a scan" in unknown.reason


@pytest.mark.parametrize("release", LIMITED)
@pytest.mark.parametrize("versions", [{"curl": "2.0"}, {}], ids=["fixed", "removed"])
def test_fix_or_removal_closes_a_finding_of_a_limited_feed(world, mirror, release, versions):
    ship(world, image(release, curl="1.0"))
    assert [row.state for row in publish(mirror, fix(release))] == ["open"]

    ship(world, image(release, **versions))

    assert run_workers()[0].comment.startswith("Fixed in")


@pytest.mark.parametrize("release", LIMITED)
def test_new_base_image_with_a_limited_feed_is_not_a_fix(world, mirror, client, release):
    ship(world, image("Debian:40", curl="1.0"))
    [finding] = publish(mirror, fix("Debian:40"))
    version = ship(world, image(release, curl="1.0"))

    assert get_states() == ["open"]
    client.force_login(world.sofia)
    assert "The fix cannot be confirmed" in client.get(f"/findings/{finding.pk}/").text
    upload(version, vex(version, CVE, status="affected"))
    assert get_states() == ["open"]
    upload(version, vex(version, CVE))
    assert run_workers()[0].comment == "A VEX statement covers the vulnerability."


@pytest.mark.parametrize("versions", [{"curl": "1.0"}, {}], ids=["unlisted", "removed"])
def test_supported_release_with_a_complete_feed_closes_the_finding(world, mirror, versions):
    ship(world, image("Alpine:v3.12", curl="1.0"))
    publish(mirror, fix("Alpine:v3.12"))
    ship(world, image("Debian:40", **versions))

    assert get_states() == ["settled"]


@pytest.mark.parametrize(
    "change", [fix("Debian:40"), fix("Debian:10") | {"withdrawn": "2025-01-01T00:00:00Z"}]
)
def test_advisory_that_drops_an_ended_release_closes_nothing(world, mirror, change):
    ship(world, image("Debian:10", curl="1.0"))
    publish(mirror, fix("Debian:10"))

    assert [row.state for row in publish(mirror, change)] == ["open"]


def test_advisory_that_drops_a_supported_release_is_a_correction(world, mirror):
    """OSV's Debian converter omits a release that the security tracker marks as not affected."""
    ship(world, image("Debian:40", curl="1.0"))
    publish(mirror, fix("Debian:40"))

    [finding] = publish(mirror, fix("Debian:41"))

    assert finding.comment == "The advisory no longer lists this version."


def test_release_that_leaves_the_feed_closes_nothing(world, mirror, find):
    ship(world, image("Debian:40", curl="1.0"))
    publish(mirror, fix("Debian:40"))
    del mirror.records["OTHER-Debian:40"]

    assert [row.state for row in publish(mirror, fix("Debian:41"))] == ["open"]
    assert codes(find(vulnerability=CVE)) == {"payments-api": ["unsupported_release"]}
    ship(world, image("Debian:40"))
    assert get_states() == ["settled"]


@pytest.mark.parametrize(
    "replacement",
    [None, advisory(affected=[]), record(LOG4SHELL_GHSA, "npm", "a")],
    ids=["deleted", "emptied", "other ecosystem"],
)
@pytest.mark.parametrize("purl", [FIXED_LOG4J, "pkg:maven/org.a/b@1"], ids=["fixed", "removed"])
def test_record_that_leaves_the_feed_is_unknown(world, mirror, find, replacement, purl):
    ship(world, sbom(LOG4J))
    publish(mirror, advisory())
    del mirror.records[LOG4SHELL_GHSA]

    assert [row.state for row in publish(mirror, *filter(None, [replacement]))] == ["open"]
    ship(world, sbom(LOG4J.replace("2.14.1", "2.14.2")))
    assert get_states() == ["open"]
    assert codes(find(vulnerability=LOG4SHELL)) == {
        "payments-api": ["missing_record", "no_advisory"]
    }
    ship(world, sbom(purl))
    assert get_states() == ["settled"]


def test_record_that_returns_or_is_replaced_decides_again(world, mirror, find):
    ship(world, sbom(LOG4J))
    publish(mirror, advisory())
    for successor, count in ((advisory(), 1), (advisory("OSV-2024-1", introduced="2.14.2"), 0)):
        del mirror.records[LOG4SHELL_GHSA]
        publish(mirror)
        publish(mirror, successor)

        answer = find(vulnerability=LOG4SHELL)
        assert (answer["count"], answer["unknown"]) == (count, [])


def test_unreadable_name_may_be_the_package(world, mirror, find):
    ship(world, sbom(LOG4J))
    publish(mirror, advisory())
    unreadable = "pkg:maven/Apache%20Software/Apache%20Log4j%20Core@2.14.1"

    ship(world, sbom(unreadable))
    assert get_states() == ["open"]
    assert codes(find(vulnerability=LOG4SHELL)) == {"payments-api": ["unreadable_name"]}
    ship(world, sbom(unreadable, FIXED_LOG4J))
    assert get_states() == ["settled"]


@pytest.mark.parametrize(
    ("feed", "name", "spelling"),
    [("NuGet", RUNTIME, f"runtimepack.{RUNTIME}"), ("npm", "@babel/traverse", "babel/traverse")],
)
def test_package_is_one_finding_in_any_spelling(world, mirror, find, feed, name, spelling):
    usual, other = (f"pkg:{feed.lower()}/{quote(text)}" for text in (name, spelling))
    ship(world, sbom(f"{other}@6.0.10"))
    publish(mirror, record(CVE, feed, name, fixed="6.0.18", severity="CRITICAL"))
    assert find(vulnerability=CVE)["count"] == find(package=usual)["count"] == 1

    ship(world, sbom(f"{usual}@6.0.11"))
    assert get_states() == ["open"]
    ship(world, sbom(f"{other}@6.0.18"))
    assert get_states() == ["settled"]


def test_secret_only_scan_rules_nothing_out(world, find):
    deploy(world, SECRETS_ONLY)

    assert codes(find(vulnerability=CVE)) == {"payments-api": ["inconclusive"]}


def test_secret_only_scan_passes_no_gate(world):
    world.policy("scanned", gates=[SCAN_GATE])
    upload(version := world.version(), SECRETS_ONLY)

    request = world.request(world.release(version), world.production)

    assert request.gate_results.get(name="scan").outcome == "inconclusive"


def test_approver_sees_the_secrets_of_a_secret_only_scan(db):
    team = Team()
    team.upload(
        version := team.build("ben"), json.dumps(SECRETS_ONLY).encode(), kind="vulnerabilities"
    )

    assert "Secrets in files: 1" in team.read(team.request(version), team.cai)


def test_unreachable_kev_leaves_only_exploitation_unknown(world, mirror, find, client):
    ship(world, sbom(LOG4J))
    deploy(world, sbom(FIXED_LOG4J), artifact="fixed")
    mirror.responses["/kev.json"] = 403, {}, b""

    [finding] = publish(mirror, advisory())

    answer = find(vulnerability=LOG4SHELL)
    assert (answer["unknown"], artifacts(answer["not_found"])) == ([], ["fixed"])
    assert answer["exploited_unknown"]
    assert "Exploitation is unknown" in client.get("/inventory/").text
    assert "KEV feed is not current" in client.get(f"/findings/{finding.pk}/").text
    assert "cisagov/kev-data" in Feed.objects.get(name="KEV").error
    mirror.responses.clear()
    publish(mirror)
    assert not find(vulnerability=LOG4SHELL)["exploited_unknown"]


@pytest.mark.reasons("end_of_life", "missing_feed")
def test_approver_sees_what_the_feeds_cannot_show(db, mirror):
    team, document = Team(), sbom(LOG4J, RELEASES["Debian:10"].format("tar", "1.0"))
    team.upload(version := team.build("ben"), json.dumps(document).encode(), kind="sbom")
    mirror.responses["/kev.json"] = 403, {}, b""
    publish(mirror, advisory())
    del mirror.records[LOG4SHELL_GHSA]
    publish(mirror)

    page = team.read(request := team.request(version), team.cai)

    assert f"with a fix: {LOG4SHELL}" in page
    assert "Debian 10 is past its end of life" in page
    assert "KEV feed is not current" in page
    team.ship(request)
