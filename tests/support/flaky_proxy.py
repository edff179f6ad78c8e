"""A line to a server on which the first try of every change goes wrong."""

from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import cycle
from threading import Thread

import httpx

BUSY = b'{"title": "Throttled", "status": 429, "code": "throttled", "detail": "Come back later."}'
KEPT = ("Authorization", "Content-Type", "Idempotency-Key")


@contextmanager
def bad_line(server: str) -> Iterator[str]:
    """Yield an address. By turns a first try is refused as one too many, or done and its answer lost."""
    mishaps, tried = cycle(["refused", "lost"]), set()

    class Line(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self._pass_on(b"")

        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"]))
            key = self.headers["Idempotency-Key"]
            mishap = None if key in tried else next(mishaps)
            tried.add(key)
            if mishap == "refused":
                self._answer(429, BUSY)
            else:
                self._pass_on(body, is_lost=mishap == "lost")

        def _pass_on(self, body: bytes, *, is_lost: bool = False) -> None:
            headers = {name: self.headers[name] for name in KEPT if name in self.headers}
            url = f"{server}{self.path}"
            answer = httpx.request(self.command, url, content=body, headers=headers, timeout=30)
            if is_lost:
                self._answer(502, b"<html>Bad gateway</html>")
            else:
                self._answer(answer.status_code, answer.content)

        def _answer(self, status: int, body: bytes) -> None:
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_: object) -> None:
            """Say nothing."""

    line = ThreadingHTTPServer(("127.0.0.1", 0), Line)
    Thread(target=line.serve_forever, args=(0.02,), daemon=True).start()
    try:
        yield f"http://127.0.0.1:{line.server_port}"
    finally:
        line.shutdown()
        line.server_close()
