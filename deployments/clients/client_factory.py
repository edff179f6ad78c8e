"""Create the official Kubernetes client. It is slow to import, so only cluster clients import this module."""

import ipaddress
from contextlib import suppress
from pathlib import Path
from typing import Any, cast
from urllib.parse import urlsplit

from django.conf import settings
from kubernetes import client, config

from common.http.proxy import get_proxy
from common.http.tls import get_ca_bundle
from common.http.tls_pools import use_tls_connection
from deployments.clients.cluster import ClusterRejected
from deployments.clients.connection import ClusterConnection
from deployments.clients.kubeconfig import load_kubeconfig

POOL_SIZE = 512
"""The connections kept per process and cluster. The watcher needs at least two for each namespace."""


def open_client(connection: ClusterConnection) -> client.ApiClient:
    """Create an API client.

    Raises:
        ClusterRejected: the credentials are unusable.
        ClusterUnavailable: a credential plugin failed.
    """
    configuration: Any = client.Configuration(proxy="" if settings.OUTGOING_PROXY else None)
    try:
        _load_credentials(connection, configuration)
        if not (connection.ca_file or configuration.ssl_ca_cert):
            configuration.ssl_ca_cert = get_ca_bundle()
    except (config.ConfigException, OSError) as error:
        raise ClusterRejected(f"The cluster's credentials cannot be used: {error}") from error
    if connection.server:
        configuration.host = connection.server.rstrip("/")
    if connection.ca_file is not None:
        configuration.ssl_ca_cert = str(connection.ca_file)
    # The client's retries would multiply every timeout. Callers decide whether to retry.
    configuration.retries = 0
    configuration.connection_pool_maxsize = POOL_SIZE
    if not configuration.verify_ssl:
        raise ClusterRejected(
            "The kubeconfig sets insecure-skip-tls-verify, which is not allowed. Add the "
            "cluster's certificate authority to the kubeconfig instead."
        )
    _reject_plain_http(configuration)
    if connection.server or connection.kubeconfig:  # the pod's own cluster is always direct
        _use_outgoing_proxy(configuration)
    api: Any = client.ApiClient(configuration)
    use_tls_connection(api.rest_client.pool_manager)
    return cast("client.ApiClient", api)


def _use_outgoing_proxy(configuration: Any) -> None:
    """Apply OUTGOING_PROXY, unless the kubeconfig has a ``proxy-url``."""
    proxy = get_proxy(urlsplit(configuration.host).hostname or "")
    if proxy and not configuration.proxy:
        configuration.proxy, configuration.proxy_headers = proxy.url, proxy.headers
        configuration.no_proxy = ""


def _load_credentials(connection: ClusterConnection, configuration: Any) -> None:
    loaders: Any = config
    if connection.kubeconfig is not None:
        if token_file := load_kubeconfig(connection.kubeconfig, connection.context, configuration):
            _follow_token_file(token_file, configuration)
    elif not connection.server:
        loaders.load_incluster_config(client_configuration=configuration)
    elif connection.token_file is not None:
        _follow_token_file(connection.token_file, configuration)
    elif connection.token:
        _use_token(configuration, connection.token)


def _use_token(configuration: Any, token: str) -> None:
    configuration.api_key["authorization"] = f"Bearer {token}"


def _follow_token_file(path: Path, configuration: Any) -> None:
    """Read the token before each request. While the file is being replaced, the last token is used."""

    def refresh(current: Any) -> None:
        with suppress(OSError):
            if token := path.read_text().strip():
                _use_token(current, token)

    configuration.api_key.clear()
    _use_token(configuration, path.read_text().strip())
    configuration.refresh_api_key_hook = refresh


def _reject_plain_http(configuration: Any) -> None:
    """Reject sending a token unencrypted to another host."""
    url = urlsplit(configuration.host)
    if url.scheme == "https" or not configuration.api_key:
        return
    if not _is_loopback(url.hostname or ""):
        raise ClusterRejected(
            f"{configuration.host} uses plain HTTP, which would expose the token. Use an https:// URL."
        )


def _is_loopback(host: str) -> bool:
    if host == "localhost":
        return True
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False
