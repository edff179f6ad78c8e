"""The schedules of distributions, against the dates on https://endoflife.date."""

from datetime import date, timedelta

import pytest

from deployments.advisories.ecosystems import Scope
from deployments.advisories.support import get_end_of_life, has_ended


@pytest.mark.parametrize(
    ("release", "published"),
    [
        ("Debian 10", "2024-06-30"),
        ("Debian 11", "2026-08-31"),
        ("Debian 13", "2030-06-30"),
        ("Ubuntu 20.04", "2025-05-31"),
        ("Ubuntu 24.04", "2029-05-31"),
        ("Ubuntu 25.04", "2026-01-17"),
        ("Ubuntu 25.10", "2026-07-01"),
        ("Alpine 3.9", "2020-11-01"),
        ("Alpine 3.20", "2026-04-01"),
        ("Alpine 3.23", "2027-11-01"),
        ("AlmaLinux 8", "2029-05-31"),
        ("AlmaLinux 10", "2035-05-31"),
    ],
)
def test_end_of_life(release, published):
    end = get_end_of_life(Scope(*release.split()))

    assert abs(end.date() - date.fromisoformat(published)) <= timedelta(days=62)


def test_release_of_any_number():
    assert not has_ended(Scope("Debian", "9" * 50))
    assert has_ended(Scope("Alpine", "0.0"))
