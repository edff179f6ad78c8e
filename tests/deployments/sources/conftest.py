from datetime import datetime, timedelta

import pytest
from django.utils import timezone


@pytest.fixture
def wait(monkeypatch):
    """Set the clock back by half a day, and return a function that advances it."""

    class Clock(datetime):
        offset = timedelta(hours=-12)

        @classmethod
        def now(cls, tz=None):
            return datetime.now(tz) + cls.offset

    def advance(**duration):
        Clock.offset += timedelta(**duration)

    monkeypatch.setattr(timezone, "datetime", Clock)
    return advance


@pytest.fixture
def team(db, wait):
    from tests.deployments.sources.team import SnapshotTeam  # noqa: PLC0415 -- needs Django

    return SnapshotTeam()
