"""Version order per ecosystem, and ranges."""

from itertools import combinations

import pytest

from common.version_order import compare_versions
from deployments.inventory.version_range import VersionRange

ASCENDING = {
    "npm": "1.0.0-alpha 1.0.0-alpha.1 1.0.0-beta.2 1.0.0-beta.11 1.0.0-rc.1 1.0.0 1.9.0 1.10.0",
    "golang": "v0.0.0-20210101000000-abcdef123456 v0.1.0 go1.21.0 v2.0.0+incompatible",
    "pypi": "1.0.dev1 1.0a1 1.0rc1 1.0 1.0.post1 1.9 1.10 1!0.1",
    "maven": "2.0-alpha1 2.0-beta2 2.0-beta11 2.0-M1 2.0-rc1 2.0-SNAPSHOT 2.0 2.0-sp1 2.0-jre 2.0-1 "
    "2.0.1 2.9.1 2.14.1.Final",
    "deb": "1.0~~-1 1.0~rc1-1 1.0-1 1.0-1+deb12u2 1.0-1+deb12u10 1.0a-1 1.0+dfsg-1 1.0.1-1 1.10-1",
    "rpm": "1.0~rc1-1 1.0-1.el8 1.0-2.el8 1.0-10.el8 1.0^git1-1 1.0a-1 1.0.1-1 1.10-1",
    "apk": "1.1.1_alpha-r0 1.1.1_rc1-r0 1.1.1-r2 1.1.1-r10 1.1.1_p1-r0 1.1.1k-r0 1.1.2-r0 1.10.0-r0",
    "gem": "1.0.a9 1.0.a10 1.0.rc1 1.0 1.0.1",
    "composer": "1.0-dev 1.0a1 v1.0-RC1 1.0 1.0pl1",
    "pub": "1.0.0-pre 1.0.0 1.0.0+1",
    "": "1 1.2 1.9.3-4 1.10",
}


@pytest.mark.parametrize("ecosystem", ASCENDING)
def test_versions_are_ordered(ecosystem):
    for lower, higher in combinations(ASCENDING[ecosystem].split(), 2):
        assert compare_versions(ecosystem, lower, higher) == -1, (lower, higher)
        assert compare_versions(ecosystem, higher, lower) == 1, (lower, higher)


@pytest.mark.parametrize(
    ("ecosystem", "version", "text", "expected"),
    [
        ("maven", "2.14.1", ">= 2.0, < 2.17.1", True),
        ("maven", "2.17.1", ">=2.0 <2.17.1", False),
        ("maven", "1.2.17", ">=2.0,<2.17.1 || 1.2.17", True),
        ("maven", "2.14.1", "2.14", True),
        ("maven", "2.14.1", "2.1", False),
        ("maven", "2.14.1", "2.x", True),
        ("maven", "2.14.1", "[2.0,2.15)", True),
        ("maven", "2.9.0.RC1", "<2.9.0-1", None),
        ("npm", "2.0.0", "^1.2", False),
        ("apk", "1.2.2-r1", ">1.2.2", True),
        ("nuget", "1.0.0-BETA", "=1.0.0-beta", True),
        ("maven", "5.3.0.RELEASE", "=5.3", True),
        ("maven", "${log4j.version}", "<3", None),
        ("pypi", "2.1.0+cpu", "==2.1", True),
        ("pypi", "nightly", "<3", None),
        ("npm", "<4.17.21", "<5", None),
        ("npm", "", "!=5", None),
        ("nuget", "4.3.0.1", ">4.3.0", True),
        ("deb", "2.36-9+deb12u1", "<=2.36", True),
        ("deb", "2.36-9+deb12u1", "<2.36-9+deb12u3", True),
        ("deb", "2:1.0-1", ">1:9.0-1", True),
        ("deb", "1:1.2.11-2", ">1.2.10", True),
        ("deb", "1:1.2.11-2", "<1.2.12", None),
        ("apk", "3.0.8-r3", "=3.0.8", True),
        ("apk", "3.0.8_unknown", "<4", None),
        ("", "1.2.3-4", "<1.2.3", None),
        ("", "1.2.3-4", "<1.2.3, >2", False),
        ("", "1a2b3c4", "<2", None),
    ],
)
def test_range_contains_version(ecosystem, version, text, expected):
    assert VersionRange.parse(text).contains(ecosystem, version) is expected


@pytest.mark.parametrize("text", ["~1", "<2.x", "<", "1 ||", "1.0, <2", ">1 <2 >3", "latest"])
def test_unsupported_range_is_rejected(text):
    with pytest.raises(ValueError, match="“"):
        VersionRange.parse(text)
