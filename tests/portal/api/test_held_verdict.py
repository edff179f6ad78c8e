"""What the verdict view asks of a server that holds long polls, and what wakes them."""

from contextlib import contextmanager
from datetime import timedelta

import pytest
import redis
from django.conf import settings
from django.test import TestCase
from django.utils import timezone

from common.long_polls import channels
from common.long_polls.hold import ENVIRON_KEY, Hold
from releases.models import ChangeRequest
from tests.portal.api.test_change_requests import decide, request_url


@pytest.fixture
def ready(world):
    world.policy()
    return world.request()


def attempt(world, ready, hold, **headers):
    hold.channels = frozenset()
    url = request_url(ready["number"], "verdict/?wait=25")
    return world.ci.get(url, headers=headers, **{ENVIRON_KEY: hold})


@contextmanager
def capture_messages(hold):
    """Run the block as if it committed, then fill the list with the messages on the hold's channels."""
    messages = []
    with redis.Redis.from_url(settings.REDIS_URL) as broker, broker.pubsub() as subscription:
        for channel in hold.channels:
            subscription.subscribe(channels.PREFIX + channel)
            subscription.get_message(timeout=30)
        with TestCase.captureOnCommitCallbacks(execute=True):
            yield messages
        subscription.ping()
        while (message := subscription.get_message(timeout=30))["type"] != "pong":
            messages.append(message["channel"].decode().removeprefix(channels.PREFIX))


def test_wait_ends_only_when_the_verdict_changes(world, ready, monkeypatch):
    monkeypatch.setattr(channels, "_breaker", channels.CircuitBreaker())
    hold = Hold()
    for _ in range(2):
        attempt(world, ready, hold)
        assert hold.channels
        assert hold.is_last_wait
    with capture_messages(hold) as messages:
        decide(world.as_("priya"), ready)
    assert f"change-request:{ready['number']}" in messages
    assert "Retry-After" not in attempt(world, ready, hold)
    assert not hold.channels


def test_changed_verdict_is_not_held(world, ready):
    hold = Hold()
    assert attempt(world, ready, hold, **{"If-None-Match": '"old"'}).status_code == 200
    assert not hold.channels


def test_full_server_asks_the_client_to_retry(world, ready):
    hold = Hold(is_allowed=False)
    assert attempt(world, ready, hold)["Retry-After"] == "3"
    assert not hold.channels


def test_queued_request_waits_for_its_queue_and_its_next_check(world, ready):
    for name in ("priya", "sofia"):
        decide(world.as_(name), ready)
    ChangeRequest.objects.update(check_again_at=timezone.now() + timedelta(seconds=20))
    request, hold = ChangeRequest.objects.get(state="queued"), Hold()
    attempt(world, ready, hold)
    assert f"queue:{request.environment_id}" in hold.channels
    assert not hold.is_last_wait
    assert hold.due_at < hold.received_at + 21
