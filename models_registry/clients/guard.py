"""SSRF protection for ``requests`` sessions.

Each host name is resolved once and the connection uses the checked address, which prevents DNS
rebinding. Proxy environment variables and ``.netrc`` are ignored. OUTGOING_PROXY applies.
"""

from typing import Any, Final
from urllib.parse import urlsplit

import requests
from requests.adapters import HTTPAdapter
from urllib3.connection import HTTPConnection
from urllib3.connectionpool import HTTPConnectionPool, HTTPSConnectionPool
from urllib3.util.connection import create_connection

from common.http.guard import find_route, resolve_host
from common.http.proxy import get_proxy
from common.http.tls import get_ca_bundle
from common.http.tls_pools import TLSConnection, use_tls_connection

POOL_SIZE: Final = 8
"""Connection pool size per process and registry."""


class _GuardedConnection(HTTPConnection):
    """Connects to the checked address while keeping the host name for the request and TLS."""

    def _new_conn(self) -> Any:
        address = resolve_host(self.host, self.port)[0]
        seconds: Any = self.timeout
        return create_connection((address, self.port), seconds, socket_options=self.socket_options)


class _GuardedTLSConnection(TLSConnection):
    """The HTTPS variant. The certificate is verified against the host name."""

    _new_conn = _GuardedConnection._new_conn  # noqa: SLF001 -- the same for both


class _Pool(HTTPConnectionPool):
    ConnectionCls = _GuardedConnection


class _PoolTLS(HTTPSConnectionPool):
    ConnectionCls = _GuardedTLSConnection


class GuardedAdapter(HTTPAdapter):
    """A transport adapter that connects only to allowed addresses."""

    def init_poolmanager(self, *args: Any, **options: Any) -> None:
        """Use the guarded connection pools."""
        super().init_poolmanager(*args, **options)
        self.poolmanager.pool_classes_by_scheme = {"http": _Pool, "https": _PoolTLS}

    def proxy_manager_for(self, proxy: str, **options: Any) -> Any:
        manager = super().proxy_manager_for(proxy, **options)
        use_tls_connection(manager)
        return manager

    def send(
        self, request: requests.PreparedRequest, *args: Any, **options: Any
    ) -> requests.Response:
        """Apply the outgoing proxy and the trusted CAs."""
        url = urlsplit(request.url or "")
        host = url.hostname or ""
        if proxy := get_proxy(host):
            find_route(host, url.port or 0)  # connections to a proxy do not use the guarded pools
            options["proxies"] = {"all": proxy.url_with_credentials}
        if url.scheme == "https" and options.get("verify", True) is True:
            options["verify"] = get_ca_bundle()
        return super().send(request, *args, **options)


def guard_session(session: requests.Session) -> requests.Session:
    """Restrict the session to guarded connections."""
    session.trust_env = False
    session.adapters.clear()
    for scheme in ("https://", "http://"):
        session.mount(scheme, GuardedAdapter(pool_maxsize=POOL_SIZE))
    return session
