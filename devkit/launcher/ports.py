"""Find free loopback ports, and the process that uses a port."""

import atexit
import random
import socket
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from itertools import cycle, islice

import psutil

DEFAULT_PORT = 8123
_BLOCK_SIZE = 100
_BLOCKS = range(20_000, 30_000, _BLOCK_SIZE)
"""Below the ports that Linux, macOS and Kubernetes assign automatically."""


def is_free(port: int, host: str = "127.0.0.1") -> bool:
    """Return whether ``port`` is available for listening."""
    with socket.socket(socket.AF_INET, socket.SOCK_STREAM) as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((host, port))
        except OSError:
            return False
    return True


def free_port() -> int:
    """Return an unused loopback port that nothing else takes before a server listens on it.

    A port found by binding port 0 could go to any outgoing connection in the meantime.

    Raises:
        OSError: every port that this process has reserved is in use.
    """
    for port in islice(_reserve_block(), _BLOCK_SIZE):
        if is_free(port):
            return port
    raise OSError(f"All {_BLOCK_SIZE} loopback ports of this process are in use.")


@cache
def _reserve_block() -> Iterator[int]:
    """Reserve a block of ports for this process, by keeping the first one bound."""
    marker = socket.socket()
    atexit.register(marker.close)
    for first in random.SystemRandom().sample(_BLOCKS, len(_BLOCKS)):
        with suppress(OSError):
            marker.bind(("127.0.0.1", first))
            return cycle(range(first + 1, first + _BLOCK_SIZE))
    raise OSError(f"No loopback port between {_BLOCKS.start} and {_BLOCKS.stop} is available.")


def next_free_port(port: int) -> int:
    """Return the first free port shortly after ``port``, or else any free port."""
    return next(
        (candidate for candidate in range(port + 1, min(port + 50, 65536)) if is_free(candidate)),
        free_port(),
    )


def find_listening_process(port: int) -> psutil.Process | None:
    """Return the process that listens on ``port``, if it is visible to the current user."""
    try:
        for connection in psutil.net_connections("tcp"):
            if connection.status == psutil.CONN_LISTEN and connection.laddr[1:2] == (port,):
                return psutil.Process(connection.pid) if connection.pid else None
    except psutil.Error:
        return None
    return None
