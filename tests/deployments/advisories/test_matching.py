"""From uploaded SBOMs and a mirror to stored matches."""

import pytest
from django.db.models import F
from django.utils import timezone

from deployments.advisories.models import (
    Advisory,
    AffectedPackage,
    Match,
    MatchedReport,
    TrackedVersion,
)
from releases.evidence.index_backfill import backfill_index
from releases.models import Evidence, IndexedReport, ReportComponent
from releases.models.inventory import INDEX_FORMAT
from tests import factories
from tests.deployments.advisories.mirror import affected, record, run_pending
from tests.deployments.advisories.results import gaps, matches

CVE, OTHER_CVE = "CVE-2024-1000", "CVE-2024-2000"
CRITICAL = [{"type": "CVSS_V3", "score": "CVSS:3.1/AV:N/AC:L/PR:N/UI:N/S:U/C:H/I:H/A:H"}]
# Debian 40 does not reach its end of life while these tests exist.
LIBSSL = "pkg:deb/debian/libssl3@1.0-1?distro=debian-40.5&upstream=openssl"


@pytest.mark.parametrize(
    ("component", "ecosystem", "name", "is_affected"),
    [
        ("pkg:pypi/zope-interface@1.0", "PyPI", "Zope._Interface", True),
        ("pkg:npm/orchestrator@1.0.0", "npm", "Orchestrator", False),
        ({"name": "JSONStream", "purl": "pkg:npm/jsonstream@1.0.0"}, "npm", "JSONStream", True),
        ("pkg:npm/%40types/qs@1.0.0", "npm", "qs", False),
        ("pkg:npm/babel/traverse@1.0.0", "npm", "@babel/traverse", True),
        ("pkg:maven/org.a/b@1.0", "Maven", "org.a:b", True),
        ("pkg:maven/org.a/b@1.0", "Maven", "org-a:b", False),
        ("pkg:nuget/system.text@1.0", "NuGet", "System.Text", True),
        ("pkg:gem/nokogiri@1.0-x86_64-linux-gnu", "RubyGems", "nokogiri", True),
        ("pkg:gem/nokogiri@2.0-mswin32", "RubyGems", "nokogiri", False),
        ("pkg:golang/github.com/a/b@v1.0.0", "Go", "github.com/A/b", True),
        ("pkg:golang/github.com/a/b@v1.0.0#v4", "Go", "github.com/a/b", False),
        ("pkg:golang/golang.org/x/net@v1.0.0#http2", "Go", "golang.org/x/net", True),
        (
            {"name": "a.io/b/c/api", "purl": "pkg:golang/a.io/b/c@v1.0.0#api"},
            "Go",
            "a.io/b/c",
            False,
        ),
        (LIBSSL, "Debian:40", "openssl", True),
        (LIBSSL, "Debian:40", "libssl3", False),
        (LIBSSL, "Debian:11", "openssl", False),
        (
            "pkg:deb/debian/libbpf1@1:1.1-1?distro=bookworm&upstream=libbpf%401.1-1",
            "Debian:12",
            "libbpf",
            True,
        ),
        (
            "pkg:deb/debian/bash@1.0-2%2Bb2?distro=debian-12&upstream=bash%401.0-2",
            "Debian:12",
            "bash",
            True,
        ),
        (
            "pkg:deb/ubuntu/sudo@1.0?os_name=ubuntu&os_version=22.04",
            "Ubuntu:22.04:LTS",
            "sudo",
            True,
        ),
        ("pkg:deb/ubuntu/sudo@1.0?distro=jammy", "Ubuntu:Pro:FIPS:22.04:LTS", "sudo", False),
        (
            "pkg:apk/alpine/libssl3@1.0-r0?distro=3.18.4&upstream=openssl",
            "Alpine:v3.18",
            "openssl",
            True,
        ),
        (
            "pkg:rpm/alma/xz-libs@1.0-1?distro=alma-9.2&upstream=xz-1.0-1.src.rpm",
            "AlmaLinux:9",
            "xz-libs",
            True,
        ),
        (
            "pkg:rpm/alma/xz-libs@1.0-1?distro=alma-9.2&upstream=xz-1.0-1.src.rpm",
            "AlmaLinux:9",
            "xz",
            False,
        ),
    ],
)
def test_package_identity(index, mirror, component, ecosystem, name, is_affected):
    index(component)
    mirror.publish(record("A-1", ecosystem, name, fixed="2.0"))
    mirror.sync()

    assert matches("status") == ["affected"] * is_affected


def test_release_comes_from_the_operating_system_component(index, mirror):
    report = index(
        "pkg:deb/debian/tar@1.0", {"type": "operating-system", "name": "debian", "version": "40.5"}
    )
    mirror.publish(record("A-1", "Debian:40", "tar"))
    mirror.sync()

    assert (matches(), gaps(report)) == (["A-1"], [])


@pytest.mark.parametrize(
    ("component", "gap"),
    [
        ("pkg:conan/zlib@1.0", "unsupported_ecosystem conan"),
        ("pkg:maven/log4j-core@1.0", "unsupported_ecosystem maven"),
        ({"name": "qs", "version": "1.0.0"}, "unsupported_ecosystem"),
        ("pkg:deb/debian/tar@1.0", "unsupported_release debian"),
        ("pkg:deb/debian/tar@1.0?distro=debian-10", "unsupported_release Debian 10"),
        ("pkg:rpm/redhat/tar@1.0?distro=rhel-9.2", "unsupported_release rhel-9.2"),
        ("pkg:deb/debian/libssl3@1.0?distro=debian-40", "no_source_packages Debian"),
        ("pkg:npm/qs@latest", "uncertain_version qs"),
        ({"version": "1.0.0"}, "unsupported_ecosystem"),
        ("pkg:nuget/Azure%20.NET%20SDK@1.0", "unreadable_name Azure .NET SDK"),
        ("pkg:pypi/requests%5Bsocks%5D@1.0", "unreadable_name requests[socks]"),
        ("pkg:maven/%24%7Bgroup%7D/a@1.0", "unreadable_name ${group}:a"),
        ("pkg:composer/monolog@1.0", "unreadable_name monolog"),
        ("pkg:npm/qs/lib/parse@1.0.0", "unreadable_name qs/lib/parse"),
    ],
)
def test_unknown_is_not_clean(index, mirror, component, gap):
    report = index(component)
    mirror.publish(
        record("DLA-1-1", "Debian:10", "openssl"),
        record(f"DEBIAN-{CVE}", "Debian:40", "openssl"),
        record("A-1", "npm", "qs", fixed="2.0.0"),
    )
    mirror.sync()

    assert gaps(report) == [gap]


def test_aliases_are_merged_but_cves_are_not(index, mirror):
    index("pkg:pypi/a@1.0")
    mirror.publish(
        record("GHSA-a", "PyPI", "a", fixed="1.9", aliases=[CVE], severity="MODERATE"),
        record("PYSEC-1", "PyPI", "a", fixed="1.10", aliases=["GHSA-a"], related=["CVE-2020-1"]),
        record("PYSEC-2", "PyPI", "a", aliases=[CVE, OTHER_CVE]) | {"severity": CRITICAL},
        record("GHSA-duplicate", "PyPI", "a", aliases=[CVE], withdrawn="2021-01-01T00:00:00Z"),
    )
    mirror.sync()

    assert matches("identifiers", "severity", "fixed_in", "advisory") == [
        ([CVE, "GHSA-A", "PYSEC-1", "PYSEC-2"], "medium", "1.10", "PYSEC-1"),
        ([OTHER_CVE, "PYSEC-2"], "critical", "", "PYSEC-2"),
    ]


def test_kev_changes_without_the_advisory(index, mirror):
    index("pkg:rpm/almalinux/tar@1.0-1?distro=almalinux-9")
    mirror.publish(
        record(
            "ALSA-2024:1", "AlmaLinux:9", "tar", related=[CVE, OTHER_CVE], summary="Important: tar"
        )
    )
    for exploited in (CVE, OTHER_CVE):
        mirror.set_exploited(exploited)
        mirror.sync()

        assert matches("name", "severity", "is_exploited") == [
            (name, "high", name == exploited) for name in (CVE, OTHER_CVE)
        ]


def test_severity_follows_an_alias_about_another_package(index, mirror):
    index(LIBSSL, "pkg:npm/a@1.0.0")
    mirror.publish(record("DSA-1-1", "Debian:40", "openssl", upstream=[CVE]))
    for severity in ("unknown", "critical", "low"):
        mirror.publish(record("GHSA-a", "npm", "b", aliases=[CVE], severity=severity))
        mirror.sync()

        assert matches("severity") == [severity]


def test_ubuntu_pro_applies_only_without_an_ordinary_entry(index, mirror):
    index(*(f"pkg:deb/ubuntu/{name}@2?distro=ubuntu-20.04" for name in "ab"))
    entries = [affected("Ubuntu:Pro:20.04:LTS", name, "introduced 0", "fixed 3") for name in "ab"]
    entries.append(affected("Ubuntu:20.04:LTS", "b", "introduced 0", "fixed 1"))
    severity = [*CRITICAL, {"type": "Ubuntu", "score": "medium"}]
    mirror.publish({"id": f"UBUNTU-{CVE}", "affected": entries, "severity": severity})
    mirror.sync()

    assert matches("name", "package__name", "needs_subscription", "severity") == [
        (CVE, "a", True, "medium")
    ]


def test_what_may_alert(index, mirror):
    index(
        LIBSSL,
        "pkg:deb/debian/linux-libc-dev@6.1?distro=debian-40&upstream=linux",
        "pkg:cargo/a@1.0.0",
        "pkg:npm/linux@1.0.0",
    )
    unimportant = affected(
        "Debian:40", "openssl", "introduced 0", ecosystem_specific={"urgency": "unimportant"}
    )
    informational = affected(
        "crates.io", "a", "introduced 0", database_specific={"informational": "unmaintained"}
    )
    mirror.publish(
        {"id": "A-1", "affected": [unimportant]},
        {"id": "A-2", "affected": [informational]},
        record("A-3", "Debian:40", "linux"),
        record("MAL-1", "npm", "linux"),
    )
    mirror.sync()

    assert matches("name", "may_alert", "is_malware", "severity") == [
        ("A-1", False, False, "low"),
        ("A-2", False, False, "unknown"),
        ("A-3", False, False, "unknown"),
        ("MAL-1", True, True, "critical"),
    ]


@pytest.mark.parametrize(
    ("replacement", "reason"),
    [
        (record("GHSA-a", "npm", "a", fixed="1.0.0"), "corrected"),
        (record("GHSA-a", "npm", "b"), "corrected"),
        (record("GHSA-a", "npm", "a", withdrawn="2021-01-01T00:00:00Z"), "withdrawn"),
    ],
)
def test_match_closes_and_returns(index, mirror, replacement, reason):
    index("pkg:npm/a@1.0.0")
    original, history = record("GHSA-a", "npm", "a"), []
    for advisory in (original, replacement, original):
        mirror.records.clear()
        mirror.publish(advisory)
        mirror.sync()
        history += Match.objects.values_list("status", "reason")

    assert history == [("affected", ""), ("closed", reason), ("affected", "")]


@pytest.mark.parametrize("is_pruned", [False, True])
def test_report_from_before_the_upgrade(index, mirror, is_pruned):
    report = index(LIBSSL, "pkg:npm/a@1.0.0")
    IndexedReport.objects.update(format=3)
    ReportComponent.objects.update(is_canonical=False)
    Evidence.objects.update(pruned_at=timezone.now() if is_pruned else None)
    mirror.publish(
        record("A-1", "Debian:40", "openssl"),
        record("A-2", "npm", "a"),
        record("A-3", "Debian:40", "libssl3"),
    )
    mirror.sync()
    assert gaps(report) == ["pending"]

    backfill_index()
    run_pending()

    assert (matches(), gaps(report)) == (["A-1", "A-2"], [])


def test_matches_are_visible_only_with_the_report(index, mirror, cached_world):
    index("pkg:npm/a@1.0.0")
    mirror.publish(record("A-1", "npm", "a"))
    mirror.sync()

    assert Match.objects.visible_to(cached_world.sofia).exists()
    assert not Match.objects.visible_to(factories.person("outsider")).exists()


@pytest.mark.parametrize(
    ("name", "platform", "statuses"),
    [
        ("runtimepack.Microsoft.NETCore.App.Runtime.linux-x64", "linux-x64", ["affected"]),
        ("RuntimePack.microsoft.netcore.app.runtime.win-x64", "win-x64", ["affected"]),
        ("Microsoft.NETCore.App.Runtime.linux-musl-x64", "linux-musl-x64", ["affected"]),
        ("runtimepack.Microsoft.NETCore.App.Runtime.linux-x64", "win-x64", []),
        ("runtimepack.Microsoft.AspNetCore.App.Runtime.linux-x64", "linux-x64", []),
        ("Microsoft.NETCore.App", "linux-x64", ["affected"]),
        ("Microsoft.NETCore.App", "win-x64", ["unknown"]),
        ("runtime.linux-x64.Microsoft.NETCore.App", "linux-x64", ["affected"]),
        ("Microsoft.NETCore.App.Runtime.ubuntu.22.04-x64", "linux-x64", ["affected"]),
        ("Microsoft.NETCore.App.Ref", "linux-x64", []),
    ],
)
def test_dotnet_runtime(index, mirror, name, platform, statuses):
    index(f"pkg:nuget/{name}@6.0.10", f"pkg:nuget/{name}@6.0.18")
    pack = f"Microsoft.NETCore.App.Runtime.{platform}"
    mirror.publish(record("A-1", "NuGet", pack, introduced="6.0.0", fixed="6.0.18"))
    mirror.sync()

    assert matches("status") == statuses


@pytest.mark.parametrize("prefix", ["", "UBUNTU-"])
def test_ubuntu_record_of_a_cve_overrides_the_notice(index, mirror, prefix):
    index("pkg:deb/ubuntu/sudo@1.9.9-1ubuntu2.4?distro=ubuntu-22.04")
    fix = {"fixed": "1.9.9-1ubuntu2.5"}
    upstream = [prefix + CVE, prefix + OTHER_CVE]
    mirror.publish(
        record("USN-7604-1", "Ubuntu:22.04:LTS", "sudo", upstream=upstream, **fix),
        record(f"UBUNTU-{CVE}", "Ubuntu:22.04:LTS", "sudo", **fix),
    )
    mirror.sync()
    assert matches() == [CVE, OTHER_CVE]

    mirror.publish(record(f"UBUNTU-{OTHER_CVE}", "Ubuntu:24.04:LTS", "sudo"))
    mirror.sync()

    assert matches("identifiers") == [[CVE, f"UBUNTU-{CVE}", "USN-7604-1"]]


@pytest.mark.parametrize(("versions", "is_stored"), [(["1", "2"], False), (["1", "2", "4"], True)])
def test_versions_are_stored_only_beyond_the_range(index, mirror, versions, is_stored):
    index(*(f"pkg:deb/ubuntu/linux@{version}?distro=jammy" for version in "1234"))
    entry = affected("Ubuntu:22.04:LTS", "linux", "introduced 0", "fixed 3", versions=versions)
    mirror.publish({"id": "A-1", "affected": [entry]})
    mirror.sync()

    assert matches("version") == versions
    assert ("versions" in AffectedPackage.objects.get().entries[0]) == is_stored


def test_keys_and_records_of_the_previous_release_are_read_again(index, mirror):
    index("pkg:npm/a@1.0.0")
    mirror.publish(record("A-1", "npm", "a"))
    mirror.sync()
    for model in (Match, AffectedPackage):
        model.objects.all().delete()
    TrackedVersion.objects.update(key=0)
    MatchedReport.objects.update(index_format=INDEX_FORMAT)
    Advisory.objects.update(checksum=F("checksum").bitand(2**57 - 1))

    mirror.sync()

    assert matches() == ["A-1"]
