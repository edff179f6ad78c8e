"""A real forward proxy (tinyproxy), and TCP relays for tests of proxies and TLS."""

import http.client
import selectors
import socket
import socketserver
import ssl
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

from devkit.launcher.ports import free_port
from tests.support.programs import find_program
from tests.support.wait import wait_for

TINYPROXY = find_program("tinyproxy")
PASSWORD = "proxy-password"


@dataclass
class ForwardProxy:
    port: int
    targets: list[str]
    """The `host:port` of each connection that the proxy let through."""

    def url(self, password: str = PASSWORD) -> str:
        return f"http://gatehouse:{password}@127.0.0.1:{self.port}"


@contextmanager
def run_proxy(home: Path) -> Iterator[ForwardProxy]:
    """Run a proxy that requires a password, refuses `*.invalid` and maps other names to loopback."""
    proxy = ForwardProxy(free_port(), [])

    def connect_to_loopback(client: socket.socket) -> None:
        with client.makefile("rb", buffering=0) as request:
            method, target, _ = request.readline().decode().split()
            headers = http.client.parse_headers(request)
        url = urlsplit(f"//{target}" if method == "CONNECT" else target)
        proxy.targets.append(url.netloc)
        with socket.create_connection(("127.0.0.1", url.port)) as server:
            if method == "CONNECT":
                client.sendall(b"HTTP/1.0 200 OK\r\n\r\n")
            else:
                lines = [f"{method} {url.path} HTTP/1.0", *map(": ".join, headers.items()), "", ""]
                server.sendall("\r\n".join(lines).encode())
            _relay(client, server)

    # tinyproxy has no host table, so it passes every request to an upstream that stands in for DNS.
    with _serve(connect_to_loopback) as upstream:
        (home / "filter").write_text("\\.invalid$\n")
        (home / "tinyproxy.conf").write_text(
            f"Listen 127.0.0.1\nPort {proxy.port}\nTimeout 30\nLogLevel Critical\n"
            f'BasicAuth gatehouse {PASSWORD}\nFilter "{home / "filter"}"\n'
            f"Upstream http 127.0.0.1:{upstream}\n"
        )
        process = subprocess.Popen([TINYPROXY, "-d", "-c", home / "tinyproxy.conf"])
        try:
            wait_for(lambda: _is_listening(proxy.port))
            yield proxy
        finally:
            process.kill()
            process.wait()


@contextmanager
def run_tls_front(context: ssl.SSLContext, port: int) -> Iterator[int]:
    """Terminate TLS in front of a loopback port. Yield the front's port."""

    def terminate(client: socket.socket) -> None:
        with (
            context.wrap_socket(client, server_side=True) as tls,
            socket.create_connection(("127.0.0.1", port)) as server,
        ):
            _relay(tls, server)

    with _serve(terminate) as front:
        yield front


@contextmanager
def run_intercepting_proxy(get_context, get_port) -> Iterator[int]:
    """Answer CONNECT for any host with `get_context(host)`, and relay to `get_port(host)` on loopback."""

    def intercept(client: socket.socket) -> None:
        with client.makefile("rb", buffering=0) as request:
            host = request.readline().decode().split()[1].partition(":")[0]
            http.client.parse_headers(request)
        with socket.create_connection(("127.0.0.1", get_port(host))) as server:
            client.sendall(b"HTTP/1.0 200 OK\r\n\r\n")
            with get_context(host).wrap_socket(client, server_side=True) as tls:
                _relay(tls, server)

    with _serve(intercept) as proxy:
        yield proxy


@contextmanager
def run_rds_front(port: int) -> Iterator[int]:
    """Reject startup options as RDS Proxy does (psycopg/psycopg2#1577), in front of a pooler."""
    message = (
        "Feature not supported: RDS Proxy currently doesn\u2019t support command-line options."
    )
    fields = f"SFATAL\0C0A000\0M{message}\0\0".encode()

    def check_startup(client: socket.socket) -> None:
        while len(startup := client.recv(65536)) == 8:  # a request for encryption
            client.sendall(b"N")
        if b"\0options\0" in startup:
            client.sendall(b"E" + (len(fields) + 4).to_bytes(4) + fields)
            return
        with socket.create_connection(("127.0.0.1", port)) as server:
            server.sendall(startup)
            _relay(client, server)

    with _serve(check_startup) as front:
        yield front


@contextmanager
def _serve(handle) -> Iterator[int]:
    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with suppress(OSError):
                handle(self.request)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


def _relay(first: socket.socket, second: socket.socket) -> None:
    with selectors.DefaultSelector() as selector:
        selector.register(first, selectors.EVENT_READ, second)
        selector.register(second, selectors.EVENT_READ, first)
        while True:
            for key, _ in selector.select():
                if not (data := key.fileobj.recv(65536)):
                    return
                key.data.sendall(data)


def _is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
