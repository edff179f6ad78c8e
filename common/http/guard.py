"""HTTP client for user-supplied URLs, with protection against server-side request forgery (SSRF).

The host is resolved once, all its addresses are validated, and the client connects to a validated
address, which prevents DNS rebinding. Redirects and environment proxies are ignored. Time and
response size are limited.

With OUTGOING_PROXY, the same checks apply, but the proxy gets the host name, because proxies filter
by name. A name that only the proxy can resolve is allowed unless it is evidently internal.
"""

import ipaddress
import re
import socket
import ssl
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any, Final, Self
from urllib.parse import SplitResult, urlsplit

import httpx
from django.conf import settings

from common.http.proxy import Proxy, get_proxy
from common.http.tls import create_ssl_context, get_ssl_context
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
_METADATA_NAMES: Final = frozenset(
    {
        "metadata",
        "metadata.goog",
        "metadata.google.internal",
        "instance-data",
        "instance-data.ec2.internal",
    }
)
_QUALIFIED_NAME: Final = re.compile(r"([a-z0-9_-]+\.)+(?P<suffix>[a-z][a-z0-9-]*)")
_INTERNAL_SUFFIXES: Final = frozenset(
    {
        "arpa",
        "corp",
        "home",
        "internal",
        "intranet",
        "lan",
        "local",
        "localdomain",
        "localhost",
        "svc",
    }
)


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
    route: Proxy | str


def is_allowed_host(host: str) -> bool:
    """Return whether the host is in OUTGOING_ALLOWED_HOSTS and so may have a private address."""
    return host.lower() in {allowed.lower() for allowed in settings.OUTGOING_ALLOWED_HOSTS}


def check_url(url: str) -> str:
    """Validate a URL without resolving it and return its host.

    Raises:
        OutboundRequestBlocked: The URL is not ``https://host[:port]/path``. Only allowed hosts may use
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
        OutboundRequestBlocked: The URL is not allowed.
        OutboundHostUnavailable: The server is unreachable or timed out.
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
        OutboundRequestBlocked: The URL is not allowed.
        OutboundConnectError: The connection failed, so nothing was sent.
        OutboundHostUnavailable: The request failed or timed out, or ``ca_file`` is unreadable.
    """
    deadline = time.monotonic() + TOTAL_TIMEOUT_SECONDS
    with open_response(method, url, body, headers, ca_file=ca_file) as response:
        content, is_complete = _read_body(response, max_bytes, deadline)
        return OutboundResponse(response.status_code, content, dict(response.headers), is_complete)


@contextmanager
def open_response(
    method: str, url: str, body: bytes, headers: Mapping[str, str], *, ca_file: str = ""
) -> Iterator[httpx.Response]:
    """Like ``send``, but the caller reads the body, and limits its size and time."""
    _check_headers(headers)
    endpoint = _resolve_endpoint(url)
    proxy, extensions = None, {}
    if isinstance(endpoint.route, Proxy):
        proxy = httpx.Proxy(endpoint.route.url, headers=endpoint.route.headers)
    else:
        address = f"[{endpoint.route}]" if ":" in endpoint.route else endpoint.route
        url = endpoint.url._replace(netloc=f"{address}:{endpoint.port}").geturl()
        extensions["sni_hostname"] = endpoint.host
    timeout = httpx.Timeout(READ_TIMEOUT_SECONDS, connect=CONNECT_TIMEOUT_SECONDS)
    ssl_context = _get_ssl_context(ca_file)
    try:
        with (
            _HeaderDeadline() as header_deadline,
            httpx.Client(
                timeout=timeout,
                trust_env=False,
                follow_redirects=False,
                verify=ssl_context,
                proxy=proxy,
            ) as client,
            client.stream(
                method,
                url,
                content=body,
                headers={**_NO_COMPRESSION_HEADERS, **headers, "Host": _host_header(endpoint)},
                extensions={**extensions, "trace": header_deadline.trace},
            ) as response,
        ):
            header_deadline.cancel()
            _check_proxy_authentication(endpoint, response)
            yield response
    except (httpx.ConnectError, httpx.ConnectTimeout, httpx.ProxyError) as error:
        raise OutboundConnectError(_format_connection_error(endpoint, error)) from error
    except httpx.HTTPError as error:
        raise OutboundHostUnavailable(_format_connection_error(endpoint, error)) from error


def _check_headers(headers: Mapping[str, str]) -> None:
    """Reject invalid values before httpx does, because its error would quote a secret."""
    for name, value in headers.items():
        if not (
            value.isascii() and value.replace("\t", " ").isprintable() and value == value.strip()
        ):
            raise OutboundRequestBlocked(
                f"The {name} header must be one line of ASCII text without surrounding spaces. "
                "Check the secret or setting that it comes from."
            )


def _check_proxy_authentication(endpoint: _Endpoint, response: httpx.Response) -> None:
    """Plain HTTP uses no tunnel, so the proxy's refusal arrives as a response."""
    status = response.status_code
    if isinstance(endpoint.route, Proxy) and status == HTTPStatus.PROXY_AUTHENTICATION_REQUIRED:
        raise OutboundConnectError(f"{endpoint.route.describe_refusal(endpoint.host, status)}.")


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
    via = ""
    if isinstance(endpoint.route, Proxy):
        if isinstance(error, httpx.ProxyError):  # the message starts with the status code
            return f"{endpoint.route.describe_refusal(endpoint.host, int(str(error)[:3]))}."
        via = f" through the proxy {endpoint.route.url}"
    return f"{endpoint.host} did not respond{via}: {str(error) or type(error).__name__}."


def _get_ssl_context(ca_file: str) -> ssl.SSLContext:
    if not ca_file:
        return get_ssl_context()
    try:
        return create_ssl_context(ca_file)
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
    return _Endpoint(parts, host, port, find_route(host, port))


def find_route(host: str, port: int) -> Proxy | str:
    """Check a host, and return the proxy to reach it through or the address to connect to.

    Raises:
        OutboundRequestBlocked: The host is not allowed.
        OutboundConnectError: The host cannot be resolved, and there is no proxy to resolve it.
    """
    proxy = get_proxy(host)
    if proxy is None:
        return resolve_host(host, port)[0]
    try:
        resolve_host(host, port)
    except OutboundConnectError:
        _reject_internal_name(host)
    return proxy


def open_connection(host: str, port: int, timeout: float) -> socket.socket:
    """Return a TCP connection to an allowed host, for protocols other than HTTP.

    Raises:
        OutboundRequestError: The host is not allowed or cannot be resolved.
        OSError: The connection failed.
    """
    route = find_route(host, port)
    if isinstance(route, Proxy):
        return route.open_tunnel(host, port, timeout)
    return socket.create_connection((route, port), timeout)


def _reject_internal_name(host: str) -> None:
    """Reject an unresolved name that the proxy would take for an address or a host in its network."""
    name = host.lower().rstrip(".")
    if name in _METADATA_NAMES:
        raise OutboundRequestBlocked(
            f"{host} is a cloud metadata service. Gatehouse never connects to such services."
        )
    match = _QUALIFIED_NAME.fullmatch(name)
    if not is_allowed_host(host) and (match is None or match["suffix"] in _INTERNAL_SUFFIXES):
        raise OutboundRequestBlocked(
            f"{host} is not a public host name. To allow it, an operator must add the host to "
            "OUTGOING_ALLOWED_HOSTS."
        )


def resolve_host(host: str, port: int) -> list[str]:
    """Resolve a host and return its addresses if all of them are allowed.

    Raises:
        OutboundRequestBlocked: An address is a metadata service, or is private and the host is not
            allowed.
        OutboundHostUnavailable: The host cannot be resolved.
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
        OutboundRequestBlocked: An address is link-local or a cloud metadata service.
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


def reject_metadata_ip(host: str) -> None:
    """Raise ``OutboundRequestBlocked`` if the host is the IP address of a cloud metadata service."""
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return
    reject_metadata_addresses(host, [host])
