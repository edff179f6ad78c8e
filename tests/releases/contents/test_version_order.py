"""Ordering of artifact versions."""

from itertools import combinations

import pytest

from catalog.models import ArtifactVersion
from releases.contents.version_order import VersionOrder

ORDER = VersionOrder()
ASCENDING = [
    "v2026-9-02 v2026-12-18 2026.12.31 2026.12.31-2 2026.12.31-10",
    "20260902-9c13f2a 20261218-3f2a9c1 20261231.9 20261231.10",
    "2026-12-31T0905 2026-12-31T1405 20270101080000",
    "2026.12.31-rc1 2026.12.31 2026.12.31-hotfix1",
    "v1.4.2-rc.1 v1.4.2-rc.1-3-g1234567 v1.4.2 v1.4.2-9-g9c13f2a v1.4.2-10-g3f2a9c1-dirty",
    "1.4.2 1.4.2-hotfix 1.4.2-hotfix1 1.4.2-hotfix.2",
    "1.4.2-SNAPSHOT 1.4.2 1.4.2-r9 1.4.2-r10",
    "1.4.2-9 1.4.2-10",
    "1.4.2+99 1.4.2+411 1.4.2+412.3f2a9c1",
    "build-99 build-411",
    "9876543210 12345678901",
    "release-1.9 release-v1.10",
    "1.0.0-alpha 1.0.0-alpha.1 1.0.0-alpha.beta 1.0.0-beta.2 1.0.0-beta.11 1.0.0-rc.1 1.0.0",
    "1.0.0-login.9 1.0.0-login.10 1.0.0",
    "1.0.0-0.3.7 1.0.0",
    "1.0.dev1 1.0a1.dev1 1.0a1 1.0b2 1.0rc1 1.0 1.0.post1 1!0.5",
    "1.4.2-beta 1.4.2rc9 1.4.2-rc10 1.4.2.Final",
]


@pytest.mark.parametrize(
    ("newer", "older"),
    [
        ("1.10", "1.9"),
        ("v2.0.0", "1.9.9"),
        ("2026.11.3", "2026.2.14"),
        ("1.2.1-rc1", "1.2.0"),
        ("1.4.2", "1.4.2-rc.1"),
        ("1.4.2-rc.10", "1.4.2-rc.9"),
        ("2026.02.1", "2026.01.5"),
        ("8", "7"),
        ("1", "0"),
        *(
            (newer, older)
            for labels in ASCENDING
            for older, newer in combinations(labels.split(), 2)
        ),
    ],
)
@pytest.mark.parametrize("registered_first", [True, False])
def test_numeric_labels_are_compared_by_value(newer, older, registered_first):
    first, second = (1, 2) if registered_first else (2, 1)
    one, other = ArtifactVersion(pk=first, version=newer), ArtifactVersion(pk=second, version=older)
    assert ORDER.is_newer(one, other)
    assert not ORDER.is_newer(other, one)
    assert ORDER.is_known_newer(one, other)


@pytest.mark.parametrize(
    ("later", "earlier"),
    [
        ("3f2a9c1", "9c13f2a"),
        ("main-7", "main-8"),
        ("1.2.0", "1.2"),
        ("1234567", "7654321"),
        ("1234567-dirty", "1.2.0"),
        ("1.2.0+a", "1.2.0+b"),
        ("2026.12.31-3f2a9c1", "2026.12.31-9c13f2a"),
        ("20261231-1234567", "20261231-7654321"),
        ("2026.12.31-3f2a9c", "2026.12.31-9c13f2"),
        ("1.4.2-a123456", "1.4.2"),
        ("b123456", "b654321"),
        ("sha-1234567", "sha-7654321"),
        ("1.4.2-5-g3f2a9c1", "1.4.2-5-g9c13f2a"),
        ("1.4.2-1", "1.4.2"),
        ("1.4.2-alpine", "1.4.2"),
        ("1.4.2-py39", "1.4.2-py312"),
        ("1.4.2-beta.1", "1.4.2-dev.5"),
        ("1.4.2-login.1", "1.4.2-search.5"),
        ("01.01.2027", "31.12.2026"),
        ("1.0.0", "2026.12.31"),
        ("1.0.0", "412"),
        ("api-1.0", "web-2.0"),
        ("latest", "stable"),
    ],
)
def test_incomparable_labels_are_ordered_by_registration(later, earlier):
    one, other = ArtifactVersion(pk=2, version=later), ArtifactVersion(pk=1, version=earlier)
    assert ORDER.is_newer(one, other)
    assert not ORDER.is_newer(other, one)
    assert not ORDER.is_known_newer(one, other)
    assert not ORDER.is_known_newer(other, one)
