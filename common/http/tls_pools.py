"""urllib3 connections that verify certificates in the same way on every Python version."""

import ssl

from urllib3 import HTTPSConnectionPool, PoolManager
from urllib3.connection import HTTPSConnection
from urllib3.util.ssl_ import create_urllib3_context


class TLSConnection(HTTPSConnection):
    """Accepts the CAs that ``create_ssl_context`` accepts. Its pool must name a CA file."""

    def connect(self) -> None:
        self.ssl_context = create_urllib3_context()
        self.ssl_context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        super().connect()


class _TLSPool(HTTPSConnectionPool):
    ConnectionCls = TLSConnection


def use_tls_connection(manager: PoolManager) -> None:
    """Make the manager use ``TLSConnection``, unless it has its own class, as for a SOCKS proxy."""
    if manager.pool_classes_by_scheme["https"] is HTTPSConnectionPool:
        manager.pool_classes_by_scheme = {**manager.pool_classes_by_scheme, "https": _TLSPool}
