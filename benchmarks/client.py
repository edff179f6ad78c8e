"""A closed-loop HTTP load generator: each connection sends its next request after a response.

It uses plain sockets and one thread, because it shares the CPU with the server.
"""

import selectors
import socket
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

CLIENTS = 8
_END = b"\r\n\r\n"
_LENGTH = b"\r\ncontent-length:"


@dataclass(frozen=True)
class Request:
    """An HTTP request."""

    path: str
    method: str = "GET"
    headers: tuple[tuple[str, str], ...] = ()
    body: bytes = b""

    def wire(self) -> bytes:
        """Return the request as bytes."""
        lines = [f"{self.method} {self.path} HTTP/1.1", "Host: localhost"]
        lines += [f"{name}: {value}" for name, value in self.headers]
        if self.body:
            lines += ["Content-Type: application/json", f"Content-Length: {len(self.body)}"]
        return "\r\n".join(lines).encode() + _END + self.body


@dataclass
class Load:
    """The duration and latencies of one burst of requests, in seconds."""

    seconds: float = 0.0
    latencies: list[float] = field(default_factory=list)

    @property
    def rate(self) -> float:
        """Responses per second."""
        return len(self.latencies) / self.seconds

    def percentile(self, percent: int) -> float:
        """Return the latency at the given percentile."""
        ordered = sorted(self.latencies)
        return ordered[min(len(ordered) - 1, len(ordered) * percent // 100)]


class WrongAnswer(RuntimeError):
    """The server returned an unexpected response, which invalidates the measurement."""


@dataclass
class _Connection:
    socket: socket.socket
    requests: Iterator[bytes]
    expect: int
    asked_at: float = 0.0
    seen: bytes = b""
    missing: int = -1
    """Response bytes still to be read, or -1 until the headers are complete."""

    def ask(self) -> None:
        self.seen, self.missing = b"", -1
        request = next(self.requests)
        self.asked_at = time.perf_counter()
        self.socket.sendall(request)

    def take(self) -> bool:
        """Read the available data and return whether the response is complete."""
        block = self.socket.recv(262_144)
        if not block:
            raise WrongAnswer(f"The server closed the connection after {self.seen[:200]!r}.")
        if self.missing >= 0:
            self.missing -= len(block)
        else:
            self.seen += block
            self._read_head()
        return self.missing == 0

    def _read_head(self) -> None:
        end = self.seen.find(_END)
        if end < 0:
            return
        head = self.seen[:end].lower()
        status = int(head[9:12])
        if status != self.expect:
            raise WrongAnswer(f"Expected status {self.expect}, got {status}: {self.seen[:1500]!r}")
        position = head.find(_LENGTH)
        length = int(head[position + len(_LENGTH) :].split(b"\r\n", 1)[0]) if position >= 0 else 0
        self.missing = length - (len(self.seen) - end - len(_END))


def drive(
    port: int,
    requests: Callable[[int], Iterator[bytes]],
    *,
    seconds: float,
    clients: int = CLIENTS,
    expect: int = 200,
) -> Load:
    """Send requests for ``seconds`` and return the measurements.

    Args:
        requests: yields the requests for a given client number, possibly without end.
        expect: the status that every response must have.

    Raises:
        UnexpectedResponseError: a response had another status.
    """
    measurement = Load()
    with selectors.DefaultSelector() as selector:
        connections = [
            _Connection(_connected(port), requests(number), expect) for number in range(clients)
        ]
        started_at = time.perf_counter()
        for connection in connections:
            selector.register(connection.socket, selectors.EVENT_READ, connection)
            connection.ask()
        _loop(selector, measurement, until=started_at + seconds, open_ones=clients)
        measurement.seconds = time.perf_counter() - started_at
        for connection in connections:
            connection.socket.close()
    return measurement


def _loop(
    selector: selectors.BaseSelector, measurement: Load, *, until: float, open_ones: int
) -> None:
    while open_ones:
        for key, _ in selector.select():
            connection: _Connection = key.data
            if not connection.take():
                continue
            now = time.perf_counter()
            measurement.latencies.append(now - connection.asked_at)
            if now < until:
                connection.ask()
            else:
                selector.unregister(connection.socket)
                open_ones -= 1


def _connected(port: int) -> socket.socket:
    connection = socket.create_connection(("127.0.0.1", port), timeout=30)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


def always(request: Request) -> Callable[[int], Iterator[bytes]]:
    """Return a request source that repeats one request forever."""
    payload = request.wire()

    def requests(_number: int) -> Iterator[bytes]:
        while True:
            yield payload

    return requests
