"""What happens again and again goes on, whatever becomes of the machine's clock."""

from datetime import timedelta

import pytest

from portal.celery import app
from portal.runtime.beat import ClockSafeScheduler

SHORTEST = min(
    each["schedule"]
    for each in app.conf.beat_schedule.values()
    if isinstance(each["schedule"], float)
)


@pytest.fixture
def beat(tmp_path, monkeypatch):
    """A scheduler that sends nothing, and has just sent everything that was due."""
    scheduler = ClockSafeScheduler(app, schedule_filename=str(tmp_path / "beat"))
    monkeypatch.setattr(scheduler, "apply_entry", lambda entry, producer=None: None)
    while scheduler.tick() == 0:
        pass
    yield scheduler
    scheduler.close()


def test_beat_is_the_one_that_goes_on():
    assert app.conf.beat_scheduler == "portal.runtime.beat:ClockSafeScheduler"


def test_a_clock_that_is_set_back_by_an_hour_stops_no_task(beat):
    for each in beat.schedule.values():
        each.last_run_at += timedelta(hours=1)
    assert beat.tick() <= SHORTEST
    assert all(each.last_run_at <= each.default_now() for each in beat.schedule.values())
