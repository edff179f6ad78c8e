import time

import pytest

from common.long_polls.hold import Hold
from portal.server import waiting_room
from portal.server.waiting_room import WaitingRoom


@pytest.fixture
def room():
    room = WaitingRoom()
    room.set_subscribed(is_subscribed=True)
    return room


def add(room, key, *channels, seconds=3600, attempted_at=None):
    hold = Hold()
    hold.wait_on(channels, seconds=seconds)
    return room.add(key, hold, attempted_at=attempted_at or time.monotonic() + 0.001)


def test_message_wakes_only_its_channel_once(room):
    add(room, "first", "one", "shared")
    add(room, "second", "two", "shared")
    assert room.pop_woken("one") == ["first"]
    assert room.pop_woken("one") == []
    assert room.pop_woken("shared") == ["second"]
    assert len(room) == 0


def test_message_during_the_attempt_is_not_missed(room):
    attempted_at = time.monotonic()
    room.pop_woken("one")
    assert not add(room, "first", "one", attempted_at=attempted_at)
    assert add(room, "first", "one")


def test_attempt_from_before_the_subscription_is_repeated(room):
    attempted_at = time.monotonic()
    room.set_subscribed(is_subscribed=True)
    assert not add(room, "first", "one", attempted_at=attempted_at)


def test_timer_of_an_earlier_wait_is_ignored(room):
    add(room, "first", "one", seconds=0)
    room.remove("first")
    add(room, "first", "one")
    add(room, "second", "two", seconds=0)
    assert room.pop_due() == ["second"]


def test_requests_poll_without_a_subscription(room, monkeypatch):
    monkeypatch.setattr(waiting_room, "POLL_SECONDS", 0)
    add(room, "first", "one")
    room.set_subscribed(is_subscribed=False)
    add(room, "second", "two")
    assert room.pop_due() == ["second"]
