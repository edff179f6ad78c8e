"""Ordering of artifact versions."""

import pytest

from catalog.models import ArtifactVersion
from releases.contents.version_order import is_newer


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
    ],
)
@pytest.mark.parametrize("registered_first", [True, False])
def test_numeric_labels_are_compared_by_value(newer, older, registered_first):
    first, second = (1, 2) if registered_first else (2, 1)
    one, other = ArtifactVersion(pk=first, version=newer), ArtifactVersion(pk=second, version=older)
    assert is_newer(one, other)
    assert not is_newer(other, one)


@pytest.mark.parametrize(
    ("later", "earlier"),
    [
        ("3f2a9c1", "9c13f2a"),
        ("main-7", "main-8"),
        ("1.2.0", "1.2"),
        ("1234567", "7654321"),
        ("1234567-dirty", "1.2.0"),
        ("1.2.0+a", "1.2.0+b"),
    ],
)
def test_incomparable_labels_are_ordered_by_registration(later, earlier):
    one, other = ArtifactVersion(pk=2, version=later), ArtifactVersion(pk=1, version=earlier)
    assert is_newer(one, other)
    assert not is_newer(other, one)
