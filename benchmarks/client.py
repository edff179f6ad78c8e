"""A closed-loop HTTP load generator: each connection sends its next request after a response.

It uses plain sockets and one thread, because it shares the CPU with the server.
"""

import selectors
import socket
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

CLIENTS = 8
_HEADER_END = b"\r\n\r\n"
_CONTENT_LENGTH = b"\r\ncontent-length:"


@dataclass(frozen=True)
class Request:
    """An HTTP request."""

    path: str
    method: str = "GET"
    headers: tuple[tuple[str, str], ...] = ()
    body: bytes = b""

    def to_bytes(self) -> bytes:
        """Return the request as bytes."""
        lines = [f"{self.method} {self.path} HTTP/1.1", "Host: localhost"]
        lines += [f"{name}: {value}" for name, value in self.headers]
        if self.body:
            lines += ["Content-Type: application/json", f"Content-Length: {len(self.body)}"]
        return "\r\n".join(lines).encode() + _HEADER_END + self.body


@dataclass
class Measurement:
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


class UnexpectedResponseError(RuntimeError):
    """The server returned an unexpected response, which invalidates the measurement."""


@dataclass
class _Connection:
    socket: socket.socket
    requests: Iterator[bytes]
    expect: int
    sent_at: float = 0.0
    received: bytes = b""
    missing: int = -1
    """Response bytes still to be read, or -1 until the headers are complete."""

    def send_next(self) -> None:
        self.received, self.missing = b"", -1
        request = next(self.requests)
        self.sent_at = time.perf_counter()
        self.socket.sendall(request)

    def receive(self) -> bool:
        """Read the available data and return whether the response is complete."""
        block = self.socket.recv(262_144)
        if not block:
            raise UnexpectedResponseError(
                f"The server closed the connection after {self.received[:200]!r}."
            )
        if self.missing >= 0:
            self.missing -= len(block)
        else:
            self.received += block
            self._read_headers()
        return self.missing == 0

    def _read_headers(self) -> None:
        end = self.received.find(_HEADER_END)
        if end < 0:
            return
        head = self.received[:end].lower()
        status = int(head[9:12])
        if status != self.expect:
            raise UnexpectedResponseError(
                f"Expected status {self.expect}, got {status}: {self.received[:1500]!r}"
            )
        position = head.find(_CONTENT_LENGTH)
        length = (
            int(head[position + len(_CONTENT_LENGTH) :].split(b"\r\n", 1)[0])
            if position >= 0
            else 0
        )
        self.missing = length - (len(self.received) - end - len(_HEADER_END))


def generate_load(
    port: int,
    requests: Callable[[int], Iterator[bytes]],
    *,
    seconds: float,
    clients: int = CLIENTS,
    expect: int = 200,
) -> Measurement:
    """Send requests for ``seconds`` and return the measurements.

    Args:
        requests: yields the requests for a given client number, possibly without end.
        expect: the status that every response must have.

    Raises:
        UnexpectedResponseError: a response had another status.
    """
    measurement = Measurement()
    with selectors.DefaultSelector() as selector:
        connections = [
            _Connection(_connect(port), requests(number), expect) for number in range(clients)
        ]
        started_at = time.perf_counter()
        for connection in connections:
            selector.register(connection.socket, selectors.EVENT_READ, connection)
            connection.send_next()
        _loop(selector, measurement, until=started_at + seconds, active=clients)
        measurement.seconds = time.perf_counter() - started_at
        for connection in connections:
            connection.socket.close()
    return measurement


def _loop(
    selector: selectors.BaseSelector, measurement: Measurement, *, until: float, active: int
) -> None:
    while active:
        for key, _ in selector.select():
            connection: _Connection = key.data
            if not connection.receive():
                continue
            now = time.perf_counter()
            measurement.latencies.append(now - connection.sent_at)
            if now < until:
                connection.send_next()
            else:
                selector.unregister(connection.socket)
                active -= 1


def _connect(port: int) -> socket.socket:
    connection = socket.create_connection(("127.0.0.1", port), timeout=30)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


def repeat_request(request: Request) -> Callable[[int], Iterator[bytes]]:
    """Return a request source that repeats one request forever."""
    payload = request.to_bytes()

    def requests(_number: int) -> Iterator[bytes]:
        while True:
            yield payload

    return requests
