"""HTTP requests, directly or through a proxy."""

from __future__ import annotations

import json
import os
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Mapping


class Answer:
    """What came back."""

    def __init__(self, status: int, headers: Mapping[str, str], content: bytes) -> None:
        self.status = status
        self.headers = headers
        self.content = content

    def document(self) -> Any:
        """Return the JSON in it, None when it holds none."""
        try:
            return json.loads(self.content)
        except ValueError:
            return None


def fetch(
    method: str,
    url: str,
    *,
    body: bytes | None = None,
    headers: Mapping[str, str] | None = None,
    ca_file: str = "",
    seconds: float = 60,
) -> Answer:
    """Make one call. Redirects are not followed: they would carry the token to wherever they lead."""
    # Neither urllib.request nor requests: both take longer to load than the whole command may.
    from http.client import HTTPConnection, HTTPSConnection
    from urllib.parse import urlsplit

    parts = urlsplit(url)
    place = parts.path or "/"
    target = f"{place}?{parts.query}" if parts.query else place
    sent = {"User-Agent": "gatehouse-cli", "Accept": "application/json", **(headers or {})}
    host, port, proxy = parts.hostname or "", parts.port, proxy_for(url)
    connection: HTTPConnection
    if parts.scheme == "https":
        import ssl

        believed = ssl.create_default_context(cafile=ca_file or None)
        at = (proxy.hostname, proxy.port or 8080) if proxy else (host, port)
        connection = HTTPSConnection(at[0] or "", at[1], timeout=seconds, context=believed)
        if proxy:
            connection.set_tunnel(host, port or 443, headers=proxy_sign_in(proxy))
    elif proxy:
        connection = HTTPConnection(proxy.hostname or "", proxy.port or 8080, timeout=seconds)
        target = f"http://{parts.netloc}{target}"
        sent.update(proxy_sign_in(proxy))
    else:
        connection = HTTPConnection(host, port, timeout=seconds)
    try:
        connection.request(method, target, body=body, headers=sent)
        response = connection.getresponse()
        said = {name.lower(): value for name, value in response.headers.items()}
        return Answer(response.status, said, response.read())
    finally:
        connection.close()


def proxy_for(url: str) -> Any:
    """Return the parts of the proxy's address that the environment names for this one, else None."""
    if not any(name.lower().endswith("_proxy") for name in os.environ):
        return None
    from urllib.parse import urlsplit
    from urllib.request import getproxies, proxy_bypass

    parts = urlsplit(url)
    named = getproxies().get(parts.scheme)
    if not named or proxy_bypass(parts.netloc):
        return None
    return urlsplit(named if "://" in named else f"http://{named}")


def proxy_sign_in(proxy: Any) -> dict[str, str]:
    """Return the header for a proxy that wants a name and a password."""
    if not proxy.username:
        return {}
    from base64 import b64encode
    from urllib.parse import unquote

    pair = f"{unquote(proxy.username)}:{unquote(proxy.password or '')}"
    return {"Proxy-Authorization": f"Basic {b64encode(pair.encode()).decode()}"}
