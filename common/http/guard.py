"""HTTP client for user-supplied URLs, with protection against server-side request forgery (SSRF).

The host is resolved once, all its addresses are validated, and the client connects to a validated
address, which prevents DNS rebinding. Redirects and environment proxies are ignored. Time and
response size are limited.
"""

import functools
import ipaddress
import socket
import ssl
import threading
import time
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Final, Self
from urllib.parse import SplitResult, urlsplit

import httpx
from django.conf import settings

from common.retries import parse_retry_after

CONNECT_TIMEOUT_SECONDS = 5.0
READ_TIMEOUT_SECONDS = 10.0
TOTAL_TIMEOUT_SECONDS = 20.0
MAX_RESPONSE_BYTES = 64 * 1024
"""Only the start of a response is ever displayed."""

_NO_COMPRESSION_HEADERS: Final = {"Accept-Encoding": "identity"}
"""A compressed body can expand to a thousand times its size."""
_DEFAULT_PORTS: Final = {"http": 80, "https": 443}
IpAddress = ipaddress.IPv4Address | ipaddress.IPv6Address
_IPV4_EMBEDDING_NETWORKS: Final = tuple(
    map(ipaddress.ip_network, ("64:ff9b::/96", "::ffff:0:0:0/96", "::/96"))
)
"""IPv6 prefixes whose addresses end with an embedded IPv4 address (RFC 6052, 2765, 4291)."""
_LOCAL_TRANSLATION: Final = ipaddress.ip_network("64:ff9b:1::/48")
"""Local-use translation prefix (RFC 8215). The position of the IPv4 address varies by network."""
_METADATA_ADDRESSES = frozenset(
    map(
        ipaddress.ip_address,
        (
            "fd00:ec2::254",
            "fd00:ec2::23",
            "fd20:ce::254",
            "100.100.100.200",
            "168.63.129.16",
            "192.0.0.192",
        ),
    )
)
"""Cloud metadata services outside the link-local range."""


class OutboundRequestError(Exception):
    """An outgoing request failed. ``message`` explains why."""

    def __init__(self, message: str) -> None:
        super().__init__(message)
        self.message = message


class OutboundHostUnavailable(OutboundRequestError):
    """The server did not respond. Retrying may help."""


class OutboundConnectError(OutboundHostUnavailable):
    """The connection failed, so nothing was sent."""


class OutboundRequestBlocked(OutboundRequestError):
    """The URL is not allowed. Retrying does not help."""


@dataclass(frozen=True)
class OutboundResponse:
    """The response to an outgoing request."""

    status: int
    content: bytes
    """The body, up to the size limit."""
    headers: Mapping[str, str] = field(default_factory=dict)
    """The headers, with lowercase names."""
    is_complete: bool = True
    """Whether ``content`` is the complete body."""

    @property
    def retry_after_seconds(self) -> float | None:
        """The Retry-After delay in seconds (RFC 9110, 10.2.3), or None."""
        return parse_retry_after(self.headers.get("retry-after", ""))

    @property
    def text(self) -> str:
        """The body decoded as UTF-8."""
        return self.content.decode("utf-8", "replace")


@dataclass(frozen=True)
class _Endpoint:
    url: SplitResult
    host: str
    port: int
    address: str


def is_allowed_host(host: str) -> bool:
    """Return whether the host is in OUTGOING_ALLOWED_HOSTS and so may have a private address."""
    return host.lower() in {allowed.lower() for allowed in settings.OUTGOING_ALLOWED_HOSTS}


def check_url(url: str) -> str:
    """Validate a URL without resolving it and return its host.

    Raises:
        OutgoingBlocked: The URL is not ``https://host[:port]/path``. Only allowed hosts may use
            HTTP.
    """
    try:
        parts = urlsplit(url)
        host, port = parts.hostname or "", parts.port
    except ValueError:
        raise OutboundRequestBlocked("Enter a valid URL, such as https://host/path.") from None
    if parts.username or parts.password or parts.fragment or not host or port == 0:
        raise OutboundRequestBlocked(
            "Enter a URL of the form https://host/path, without a username, password or fragment."
        )
    if parts.scheme != "https" and not (parts.scheme == "http" and is_allowed_host(host)):
        raise OutboundRequestBlocked(
            f"The URL must use HTTPS. To use HTTP for {host}, an operator must add it to "
            "OUTGOING_ALLOWED_HOSTS."
        )
    return host


def post(url: str, body: bytes, headers: Mapping[str, str]) -> OutboundResponse:
    """Send a POST request and return the response, regardless of its status.

    Raises:
        OutgoingBlocked: The URL is not allowed.
        OutgoingUnavailable: The server is unreachable or timed out.
    """
    return send("POST", url, body, headers)


def send(
    method: str,
    url: str,
    body: bytes,
    headers: Mapping[str, str],
    *,
    ca_file: str = "",
    max_bytes: int = MAX_RESPONSE_BYTES,
) -> OutboundResponse:
    """Send a request and return the response, regardless of its status.

    Args:
        method: The uppercase HTTP method.
        url: A URL that passes ``check_url``.
        body: The request body, which may be empty.
        headers: Request headers. ``Host`` is derived from the URL.
        ca_file: A PEM file of trusted CAs, or empty for the default CAs.
        max_bytes: The maximum number of response bytes to read.

    Raises:
        OutgoingBlocked: The URL is not allowed.
        OutgoingConnectFailed: The connection failed, so nothing was sent.
        OutgoingUnavailable: The request failed or timed out, or ``ca_file`` is unreadable.
    """
    endpoint = _resolve_endpoint(url)
    deadline = time.monotonic() + TOTAL_TIMEOUT_SECONDS
    address = f"[{endpoint.address}]" if ":" in endpoint.address else endpoint.address
    pinned_url = endpoint.url._replace(netloc=f"{address}:{endpoint.port}").geturl()
    timeout = httpx.Timeout(READ_TIMEOUT_SECONDS, connect=CONNECT_TIMEOUT_SECONDS)
    ssl_context = _get_ssl_context(ca_file)
    try:
        with (
            _HeaderDeadline() as header_deadline,
            httpx.Client(
                timeout=timeout, trust_env=False, follow_redirects=False, verify=ssl_context
            ) as client,
            client.stream(
                method,
                pinned_url,
                content=body,
                headers={**_NO_COMPRESSION_HEADERS, **headers, "Host": _host_header(endpoint)},
                extensions={"sni_hostname": endpoint.host, "trace": header_deadline.trace},
            ) as response,
        ):
            header_deadline.cancel()
            response_headers = dict(response.headers)
            content, is_complete = _read_body(response, max_bytes, deadline)
            return OutboundResponse(response.status_code, content, response_headers, is_complete)
    except (httpx.ConnectError, httpx.ConnectTimeout) as error:
        raise OutboundConnectError(_format_connection_error(endpoint, error)) from error
    except httpx.HTTPError as error:
        raise OutboundHostUnavailable(_format_connection_error(endpoint, error)) from error


class _HeaderDeadline(threading.Timer):
    """Closes a connection whose response headers are still incomplete after the total timeout.

    httpx limits each read, so a server that sends one byte at a time would never time out.
    """

    def __init__(self) -> None:
        super().__init__(TOTAL_TIMEOUT_SECONDS, self._disconnect)
        self.daemon = True
        self._sockets: list[socket.socket] = []

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.cancel()
        self.join()
        for connection in self._sockets:
            connection.close()

    def trace(self, event: str, info: Mapping[str, Any]) -> None:
        """Keep a duplicate of the socket, because TLS detaches the original (httpcore's trace extension)."""
        if event == "connection.connect_tcp.complete":
            self._sockets.append(info["return_value"].get_extra_info("socket").dup())

    def _disconnect(self) -> None:
        for connection in self._sockets:
            with suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)


def _format_connection_error(endpoint: _Endpoint, error: httpx.HTTPError) -> str:
    return f"{endpoint.host} did not respond: {str(error) or type(error).__name__}."


@functools.cache
def _get_default_ssl_context() -> ssl.SSLContext:
    """Return the default TLS context. Cached because loading it is slower than most requests."""
    return httpx.create_ssl_context(trust_env=False)


def _get_ssl_context(ca_file: str) -> ssl.SSLContext:
    if not ca_file:
        return _get_default_ssl_context()
    try:
        return ssl.create_default_context(cafile=ca_file)
    except OSError as error:  # includes SSLError
        raise OutboundHostUnavailable(
            f"Cannot load certificates from {ca_file}: {error}."
        ) from error


def _host_header(endpoint: _Endpoint) -> str:
    """Return the Host header as request signatures expect it: lowercase, without a default port."""
    host = f"[{endpoint.host}]" if ":" in endpoint.host else endpoint.host
    return (
        host if endpoint.port == _DEFAULT_PORTS[endpoint.url.scheme] else f"{host}:{endpoint.port}"
    )


def _resolve_endpoint(url: str) -> _Endpoint:
    host = check_url(url)
    parts = urlsplit(url)
    port = parts.port or _DEFAULT_PORTS[parts.scheme]
    return _Endpoint(parts, host, port, resolve_host(host, port)[0])


def resolve_host(host: str, port: int) -> list[str]:
    """Resolve a host and return its addresses if all of them are allowed.

    Raises:
        OutgoingBlocked: An address is a metadata service, or is private and the host is not
            allowed.
        OutgoingUnavailable: The host cannot be resolved.
    """
    try:
        results = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
    except (OSError, UnicodeError) as error:
        raise OutboundConnectError(f"Cannot resolve the host {host}.") from error
    addresses = [str(result[4][0]) for result in results]
    reject_metadata_addresses(host, addresses)
    if not is_allowed_host(host):
        _reject_private_addresses(host, addresses)
    return addresses


def reject_metadata_addresses(host: str, addresses: list[str]) -> None:
    """Reject a host that resolves to a metadata service.

    Raises:
        OutgoingBlocked: An address is link-local or a cloud metadata service.
    """
    for address in addresses:
        ip = _unwrap_ipv4(ipaddress.ip_address(address.partition("%")[0]))
        if ip.is_link_local or ip in _METADATA_ADDRESSES:
            raise OutboundRequestBlocked(
                f"{host} resolves to {address}, a link-local or cloud metadata address. Gatehouse "
                "never connects to such addresses."
            )


def _reject_private_addresses(host: str, addresses: list[str]) -> None:
    """Reject a host with any loopback, private, link-local or other non-public address."""
    for address in addresses:
        ip = ipaddress.ip_address(address.partition("%")[0])
        if not _is_public(ip) or not _is_public(_unwrap_ipv4(ip)):
            raise OutboundRequestBlocked(
                f"{host} resolves to {address}, which is not a public address. To allow it, an "
                "operator must add the host to OUTGOING_ALLOWED_HOSTS."
            )


def _is_public(address: IpAddress) -> bool:
    """Return whether the address is publicly routable. Reserved addresses are not."""
    is_special = (
        address.is_multicast
        or address in _LOCAL_TRANSLATION
        or (address.is_reserved and not _embeds_ipv4(address))
    )
    return address.is_global and not is_special and not getattr(address, "is_site_local", False)


def _embeds_ipv4(address: IpAddress) -> bool:
    return any(address in network for network in _IPV4_EMBEDDING_NETWORKS)


def _unwrap_ipv4(address: IpAddress) -> IpAddress:
    """Return the IPv4 address embedded in an IPv6 address, or the address itself."""
    if isinstance(address, ipaddress.IPv4Address):
        return address
    if _embeds_ipv4(address):
        return ipaddress.IPv4Address(address.packed[-4:])
    return address.ipv4_mapped or address.sixtofour or address


def _read_body(response: httpx.Response, max_bytes: int, deadline: float) -> tuple[bytes, bool]:
    """Return the raw body up to the size and time limits, and whether it is complete."""
    body = b""
    for chunk in response.iter_raw():
        body += chunk
        if len(body) > max_bytes or time.monotonic() > deadline:
            return body[:max_bytes], False
    return body, True
