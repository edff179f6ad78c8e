"""Tell every web process that something has changed, through Redis publish and subscribe.

A message has no content. A woken request reads the database again, so a lost message only delays its
answer, and a needless one changes nothing.
"""

import threading
import time
from collections.abc import Callable
from functools import cache, partial
from typing import TYPE_CHECKING, Any, Final, NoReturn

import structlog
from django.conf import settings
from django.db import transaction

from common.circuit_breaker import CircuitBreaker

if TYPE_CHECKING:
    import redis

PREFIX: Final = "gatehouse:wake:"
TIMEOUT_SECONDS: Final = 1.0
PING_SECONDS: Final = 5.0
"""A silent subscription is pinged after this long, and given up after twice as long."""
RECONNECT_SECONDS: Final = 1.0

log = structlog.get_logger(__name__)

_breaker: Final = CircuitBreaker()
_unpublished: Final = threading.local()


def get_request_channel(number: int) -> str:
    """Return the channel for changes to one change request."""
    return f"change-request:{number}"


def get_queue_channel(environment_id: int) -> str:
    """Return the channel for changes that can reorder an environment's queue."""
    return f"queue:{environment_id}"


def get_account_channel(user_id: int) -> str:
    """Return the channel for the revocation of an account's tokens."""
    return f"account:{user_id}"


def publish_on_commit(*channels: str) -> None:
    """Wake the long polls on these channels, once, when the current transaction commits."""
    pending: set[str] = vars(_unpublished).setdefault("channels", set())
    pending.update(channels)
    transaction.on_commit(partial(_publish, pending), robust=True)


def _publish(pending: set[str]) -> None:
    channels = sorted(pending)
    pending.clear()
    if not channels or _breaker.is_open:
        return
    try:
        with _get_client().pipeline(transaction=False) as pipeline:
            for channel in channels:
                pipeline.publish(PREFIX + channel, b"")
            pipeline.execute()
    except Exception:  # noqa: BLE001 -- the change is committed, whatever went wrong
        _breaker.record_failure()
        log.warning("long_polls_not_woken")


def listen(on_message: Callable[[str], None], on_status: Callable[[bool], None]) -> NoReturn:
    """Receive the messages of all channels, and reconnect after a failure.

    Args:
        on_message: called with the channel.
        on_status: called with True when a subscription starts, and with False when it ends.
    """
    while True:
        is_subscribed = False
        try:
            with _get_client().pubsub() as subscription:
                subscription.psubscribe(f"{PREFIX}*")
                while True:
                    message = _receive(subscription)
                    if message["type"] == "pmessage":
                        on_message(message["channel"].decode(errors="replace").removeprefix(PREFIX))
                    elif message["type"] == "psubscribe":
                        is_subscribed = True
                        on_status(is_subscribed)
        except Exception:  # noqa: BLE001 -- nothing would start this thread again
            if is_subscribed:
                log.warning("long_polls_without_broker")
                is_subscribed = False
                on_status(is_subscribed)
        time.sleep(RECONNECT_SECONDS)


def _receive(subscription: Any) -> dict[str, Any]:
    message: dict[str, Any] | None = subscription.get_message(timeout=PING_SECONDS)
    if message is None:
        subscription.ping()
        message = subscription.get_message(timeout=PING_SECONDS)
    if message is None:
        raise TimeoutError("The broker did not answer a ping.")
    return message


@cache
def _get_client() -> "redis.Redis":
    import redis  # noqa: PLC0415 -- slow to import, and most commands do not need it

    return redis.Redis.from_url(
        settings.REDIS_URL,
        socket_timeout=TIMEOUT_SECONDS,
        socket_connect_timeout=TIMEOUT_SECONDS,
        protocol=2,
    )
