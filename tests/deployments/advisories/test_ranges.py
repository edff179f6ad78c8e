"""Which versions an advisory's entry contains."""

import json

import pytest

from deployments.advisories.merging import Candidate, group_candidates, iter_matches
from deployments.advisories.records import parse_record
from releases.evidence.package_identity import PackageVersion
from tests.deployments.advisories.mirror import affected

ECOSYSTEMS = {
    "pypi": "PyPI",
    "npm": "npm",
    "golang": "Go",
    "maven": "Maven",
    "gem": "RubyGems",
    "deb": "Debian:12",
    "rpm": "AlmaLinux:9",
}


def evaluate(kind, version, events, summary="", **fields):
    """Return None if the version is not affected, or else the doubt or the fixed version."""
    entry = affected(ECOSYSTEMS[kind], "p", *filter(None, events.split(",")), **fields)
    entry["ranges"].insert(0, {"type": "GIT", "events": [{"introduced": "0"}]})
    content = json.dumps({"id": "A-1", "summary": summary, "affected": [entry]}).encode()
    [entries] = parse_record(content, ECOSYSTEMS[kind].partition(":")[0]).packages.values()
    groups = group_candidates([Candidate("A-1", ["A-1"], "", entries)])
    found = iter_matches(PackageVersion(kind, "p", version), groups)
    return next((match["reason"] or match["fixed_in"] for match in found), None)


@pytest.mark.parametrize(
    ("kind", "version", "events", "expected"),
    [
        ("pypi", "1.0", "introduced 1, fixed 2", "2"),
        ("pypi", "2.0", "introduced 1, fixed 2", None),
        ("pypi", "0.9", "introduced 1", None),
        ("pypi", "2.0+cpu", "introduced 1, last_affected 2", ""),
        ("pypi", "2.0", "introduced 1, limit 2", None),
        ("pypi", "2.0", "introduced 1, limit 2, limit *", ""),
        ("pypi", "0.0.0a1", "introduced 0, fixed 2", "2"),
        ("pypi", "1.5", "introduced 3, fixed 4, introduced 1, fixed 2", "2"),
        ("pypi", "4", "introduced 1, fixed 5, introduced 2, fixed 3", "5"),
        ("pypi", "1", "introduced 1, fixed 1", None),
        ("pypi", "2.5", "introduced 3, introduced 0, fixed 2, fixed 4", None),
        ("pypi", "3.5", "introduced 3, introduced 0, fixed 2, fixed 4", "4"),
        ("npm", "2.0.0-rc.1", "introduced 1.0.0, fixed 2.0.0", "2.0.0"),
        ("npm", "", "introduced 0, fixed 2.0.0", "unordered_version"),
        ("npm", "", "introduced 0", ""),
        ("gem", "1.15.4-x86_64-linux", "introduced 0, fixed 1.15.4", None),
        ("golang", "v0.0.0-20200101000000-abcdef123456", "introduced 0, fixed 0.1.0", "0.1.0"),
        ("golang", "go1.22.1 X:boringcrypto", "introduced 1.22.0-0, fixed 1.22.2", "1.22.2"),
        ("golang", "(devel)", "introduced 0, fixed 0.1.0", "unordered_version"),
        ("maven", "9.0.0.M3", "introduced 0, fixed 9.0.0-M11", "unordered_version"),
        ("deb", "1:1.0-1", "introduced 0, fixed 2.0-1", None),
        ("deb", "3.0-1", "introduced 0, fixed 1:2.0-1", "unordered_version"),
        ("deb", "2.0-1", "introduced 0, fixed 2.0-1+deb12u1", "2.0-1+deb12u1"),
    ],
)
def test_range(kind, version, events, expected):
    assert evaluate(kind, version, events) == expected


def test_listed_versions():
    assert evaluate("pypi", "3.2.0", "", versions=["3.2"]) == ""
    assert evaluate("pypi", "3.0.2", "", versions=["3.2"]) is None
    assert evaluate("pypi", "3.2", "introduced 4", versions=["3.2"]) == ""
    assert evaluate("npm", "latest", "", versions=["3.2.0"]) == "unordered_version"
    assert (
        evaluate("maven", "9.0.0.M3", "introduced 0, fixed 9.0.0-M11", versions=["9.0.0.M3"])
        == "9.0.0-M11"
    )


@pytest.mark.parametrize(
    ("events", "last", "expected"),
    [
        ("introduced 0", "< 2.0.0", None),
        ("introduced 0", "<= 2.0.0", ""),
        ("introduced 0, fixed 3.0.0", "< 2.0.0", "3.0.0"),
    ],
)
def test_last_known_version_ends_an_open_interval(events, last, expected):
    specific = {"last_known_affected_version_range": last}
    assert evaluate("golang", "v2.0.0", events, database_specific=specific) == expected


def test_custom_ranges_make_an_open_interval_uncertain():
    specific = {"custom_ranges": [{"events": [{"introduced": "0"}, {"fixed": "9.0.0"}]}]}
    assert (
        evaluate("golang", "v99.0.0", "introduced 0", ecosystem_specific=specific)
        == "other_numbering"
    )


@pytest.mark.parametrize(
    ("version", "fixed", "is_same"),
    [
        ("1:20.1.0-1.module_el9", "1:20.8.1-1.module_el9", True),
        ("1:18.1.0-1.module_el9", "1:20.8.1-1.module_el9", False),
        ("1:16.1.0-1.el9", "1:20.8.1-1.module_el9", False),
        ("1:9.6.0-1.20.1.0.module_el9", "1:10.8.2-1.20.8.1.module_el9", True),
        ("1:10.8.2-1.18.20.6.module_el9", "1:10.8.2-1.20.8.1.module_el9", False),
    ],
)
def test_module_streams(version, fixed, is_same):
    result = evaluate("rpm", version, f"introduced 0, fixed {fixed}", "Low: nodejs:20 update")
    assert result == (fixed if is_same else "other_stream")
