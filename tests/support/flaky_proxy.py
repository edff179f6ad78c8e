"""A proxy that fails the first attempt of every POST request, or the requests that a test selects."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import cycle
from threading import Thread

from tests.support import plain_http

BUSY = b'{"title": "Throttled", "status": 429, "code": "throttled", "detail": "Come back later."}'
FORWARDED_HEADERS = ("Authorization", "Content-Type", "Idempotency-Key")


@contextmanager
def flaky_proxy(server: str, get_error: Callable[[str], int] | None = None) -> Iterator[str]:
    """Yield the proxy's URL. First attempts are alternately throttled or lose their response.

    Args:
        get_error: replaces those faults. Returns the status of the proxy's own page for a path, or 0.
    """
    faults, seen_keys = cycle(["refused", "lost"]), set()

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self._forward(b"")

        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"]))
            key = self.headers["Idempotency-Key"]
            fault = None if get_error or key in seen_keys else next(faults)
            seen_keys.add(key)
            if fault == "refused":
                self._respond(429, BUSY)
            else:
                self._forward(body, is_lost=fault == "lost")

        def _forward(self, body: bytes, *, is_lost: bool = False) -> None:
            if get_error and (status := get_error(self.path)):
                self._respond(status, b"<html>No backend</html>")
                return
            headers = {
                name: self.headers[name] for name in FORWARDED_HEADERS if name in self.headers
            }
            url = f"{server}{self.path}"
            response = plain_http.request(
                self.command, url, content=body, headers=headers, timeout=30
            )
            lost = (502, b"<html>Bad gateway</html>")
            self._respond(*(lost if is_lost else (response.status_code, response.content)))

        def _respond(self, status: int, body: bytes) -> None:
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_: object) -> None:
            """Suppress request logging."""

    proxy = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    Thread(target=proxy.serve_forever, args=(0.02,), daemon=True).start()
    try:
        yield f"http://127.0.0.1:{proxy.server_port}"
    finally:
        proxy.shutdown()
        proxy.server_close()
