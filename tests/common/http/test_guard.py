"""Outgoing requests reach only public addresses, unless an operator allows the host."""

import gzip
import socket
import ssl
import threading
from contextlib import suppress

import pytest

from common.http import guard
from common.http.guard import (
    OutboundHostUnavailable,
    OutboundRequestBlocked,
    check_url,
    post,
    resolve_host,
)
from tests.deployments.webhook_receiver import Receiver


@pytest.fixture
def resolves(monkeypatch):
    """Return a function that makes every name resolve to the given addresses and records lookups."""
    lookups = []
    real = socket.getaddrinfo

    def to(*addresses):
        def look_up(host, port, *args, **kwargs):
            if host[0].isdigit():  # the connection to the pinned address
                return real(host, port, *args, **kwargs)
            lookups.append(host)
            return [
                (socket.AF_INET, socket.SOCK_STREAM, 6, "", (address, port))
                for address in addresses
            ]

        monkeypatch.setattr(guard.socket, "getaddrinfo", look_up)
        return lookups

    return to


@pytest.mark.parametrize(
    "address",
    [
        "127.0.0.1",
        "10.1.2.3",
        "172.16.0.1",
        "192.168.1.1",
        "169.254.169.254",
        "100.64.0.1",
        "0.0.0.0",  # noqa: S104 -- refused
        "224.0.0.1",
        "255.255.255.255",
        "::1",
        "::",
        "fe80::1",
        "fd00::1",
        "::ffff:127.0.0.1",
        "::ffff:169.254.169.254",
        "2002:7f00:0001::",
        "64:ff9b::7f00:1",
        "64:ff9b:1::7f00:1",
        "64:ff9b:1:7f00:0:100:808:808",
        "::ffff:0:7f00:1",
        "::7f00:1",
        "fec0::1",
        "5f00::1",
    ],
)
def test_host_resolving_to_private_address_is_blocked(resolves, settings, address):
    settings.OUTGOING_ALLOWED_HOSTS = []
    resolves(address)
    with pytest.raises(OutboundRequestBlocked, match=r"not a public address|never connects to"):
        post("https://hooks.example.com/", b"{}", {})


@pytest.mark.parametrize("address", ["93.184.215.14", "2606:2800:220:1::1", "64:ff9b::5db8:d70e"])
def test_public_address_is_allowed(resolves, settings, address):
    settings.OUTGOING_ALLOWED_HOSTS = []
    resolves(address)
    assert resolve_host("hooks.example.com", 443) == [address]


def test_host_with_any_private_address_is_blocked(resolves, settings):
    settings.OUTGOING_ALLOWED_HOSTS = []
    resolves("93.184.215.14", "127.0.0.1")
    with pytest.raises(OutboundRequestBlocked):
        post("https://hooks.example.com/", b"{}", {})


@pytest.mark.parametrize(
    "url",
    [
        "",
        "hooks.example.com",
        "ftp://hooks.example.com/",
        "file:///etc/passwd",
        "gopher://hooks.example.com/",
        "http://hooks.example.com/",
        "https://user:pw@hooks.example.com/",
        "https://hooks.example.com/#x",
        "https://hooks.example.com:0/",
        "https://hooks.example.com:99999/",
        "https://[::1/",
        "https:///path",
    ],
)
def test_invalid_or_non_https_url_is_blocked(url):
    with pytest.raises(OutboundRequestBlocked):
        check_url(url)


def test_http_is_accepted_for_allowed_hosts(settings):
    settings.OUTGOING_ALLOWED_HOSTS = ["runner.internal"]
    assert check_url("http://RUNNER.internal:8080/x") == "runner.internal"


def test_connection_uses_validated_address(resolves, settings):
    settings.OUTGOING_ALLOWED_HOSTS = ["runner.internal"]
    receiver = Receiver()
    port = receiver.server.server_address[1]
    lookups = resolves("127.0.0.1")
    response = post(f"http://runner.internal:{port}/x", b"{}", {"content-type": "application/json"})
    receiver.stop()
    assert response.status == 202
    assert lookups == ["runner.internal"]
    assert receiver.received[0][0]["host"] == f"runner.internal:{port}"


def test_unresolvable_host_is_unavailable(settings, monkeypatch):
    def fails(*args, **kwargs):
        raise socket.gaierror

    monkeypatch.setattr(guard.socket, "getaddrinfo", fails)
    with pytest.raises(OutboundHostUnavailable, match="Cannot resolve the host"):
        post("https://hooks.example.com/", b"{}", {})


def test_proxy_environment_variables_are_ignored(monkeypatch):
    receiver = Receiver()
    monkeypatch.setenv("HTTP_PROXY", "http://127.0.0.1:9")
    monkeypatch.setenv("http_proxy", "http://127.0.0.1:9")
    monkeypatch.delenv("NO_PROXY", raising=False)
    monkeypatch.delenv("no_proxy", raising=False)
    assert post(receiver.url, b"{}", {}).status == 202
    receiver.stop()


def test_request_times_out_when_server_is_silent(monkeypatch):
    monkeypatch.setattr(guard, "READ_TIMEOUT_SECONDS", 0.3)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        port = silent.getsockname()[1]
        with pytest.raises(OutboundHostUnavailable):
            post(f"http://127.0.0.1:{port}/", b"{}", {})


def test_request_times_out_when_response_headers_never_end(monkeypatch):
    monkeypatch.setattr(guard, "TOTAL_TIMEOUT_SECONDS", 0.5)
    finished = threading.Event()

    def send_endless_header(server):
        connection, _ = server.accept()
        with connection, suppress(OSError):
            connection.sendall(b"HTTP/1.1 200 OK\r\nServer: ")
            while not finished.wait(0.1):
                connection.sendall(b"x")

    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(10)
        thread = threading.Thread(target=send_endless_header, args=(server,))
        thread.start()
        try:
            with pytest.raises(OutboundHostUnavailable):
                post(f"http://127.0.0.1:{server.getsockname()[1]}/", b"{}", {})
        finally:
            finished.set()
            thread.join()


def test_slow_response_body_is_cut_off_at_total_timeout(monkeypatch):
    monkeypatch.setattr(guard, "TOTAL_TIMEOUT_SECONDS", 0.5)
    finished = threading.Event()

    def drip(server):
        connection, _ = server.accept()
        with connection:
            connection.recv(65536)
            connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n")
            while not finished.wait(0.1):
                try:
                    connection.sendall(b"x")
                except OSError:
                    return

    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(10)
        thread = threading.Thread(target=drip, args=(server,))
        thread.start()
        response = post(f"http://127.0.0.1:{server.getsockname()[1]}/", b"{}", {})
        finished.set()
        thread.join()
    assert response.status == 200


def test_response_is_not_decompressed():
    receiver = Receiver()
    compressed = gzip.compress(b"0" * 50_000_000)
    receiver.answers = [(200, {"content-encoding": "gzip"}, compressed)]
    response = post(receiver.url, b"{}", {})
    receiver.stop()
    assert (response.content, response.is_complete) == (compressed, True)
    assert receiver.received[0][0]["accept-encoding"] == "identity"


def test_tls_uses_host_name_instead_of_address(resolves, settings):
    """The handshake fails because the server has no certificate. Only the SNI name matters here."""
    settings.OUTGOING_ALLOWED_HOSTS = ["runner.internal"]
    resolves("127.0.0.1")
    server_names = []

    def serve(server):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.sni_callback = lambda sock, name, ctx: server_names.append(name)
        connection, _ = server.accept()
        with connection:
            try:
                context.wrap_socket(connection, server_side=True)
            except ssl.SSLError, OSError:
                return

    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(10)
        thread = threading.Thread(target=serve, args=(server,))
        thread.start()
        with pytest.raises(OutboundHostUnavailable):
            post(f"https://runner.internal:{server.getsockname()[1]}/", b"{}", {})
        thread.join()
    assert server_names == ["runner.internal"]
