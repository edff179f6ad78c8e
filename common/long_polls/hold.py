"""How a view asks the web server to hold its request."""

import math
import time
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Final

ENVIRON_KEY: Final = "gatehouse.hold"
"""The key of the ``Hold`` in ``request.META``. It is missing if the server cannot hold requests."""


@dataclass(slots=True)
class Hold:
    """What a view and the server share during all attempts to answer one request.

    A view that has nothing new calls ``wait_on`` and responds as usual. The server withholds that
    response, and passes the request to Django again after a message or a timeout.

    Attributes:
        is_allowed: False if the view must answer now, because the server is full or is stopping.
        version: what the view saw in its first attempt. Empty until then.
        channels: the channels that end the current wait. Empty if the response is to be sent.
        due_at: the monotonic time at which the current wait ends without a message.
        is_last_wait: whether the server may then send the view's 304 response without another attempt.
    """

    is_allowed: bool = True
    version: str = ""
    channels: frozenset[str] = frozenset()
    due_at: float = math.inf
    is_last_wait: bool = False
    received_at: float = field(default_factory=time.monotonic)

    @property
    def elapsed_seconds(self) -> float:
        """The time since the first attempt."""
        return time.monotonic() - self.received_at

    def wait_on(self, channels: Iterable[str], *, seconds: float, is_last: bool = False) -> None:
        """Ask for another attempt after a message on one of the channels, or after ``seconds``."""
        self.channels = frozenset(channels)
        self.due_at = time.monotonic() + seconds
        self.is_last_wait = is_last
