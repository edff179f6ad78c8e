"""Connecting to a cluster: credentials, certificate trust, and keeping tokens secret."""

import base64
import json
import logging
import re
from pathlib import Path

import pytest
import yaml
from werkzeug.wrappers import Response

from deployments.clients.client_factory import open_client
from deployments.clients.cluster import (
    ClusterAccessDenied,
    ClusterRejected,
    ClusterUnavailable,
    Workload,
)
from deployments.clients.connection import ClusterConnection
from deployments.clients.kubernetes import KubernetesCluster, connect
from tests.devkit.sandbox_cluster.certificates import issue
from tests.devkit.sandbox_cluster.support import Sandbox
from tests.support.wsgi_server import WsgiServer

TOKEN = "a-very-secret-token"
API = Workload("default", "api")


@pytest.fixture
def locked():
    """A sandbox that requires the token."""
    sandbox = Sandbox(token=TOKEN)
    yield sandbox
    sandbox.stop()


def kubeconfig(path, cluster, user=None):
    document = {
        "apiVersion": "v1",
        "kind": "Config",
        "current-context": "here",
        "clusters": [{"name": "c", "cluster": cluster}],
        "users": [{"name": "u", "user": user or {}}],
        "contexts": [{"name": "here", "context": {"cluster": "c", "user": "u"}}],
    }
    path.write_text(yaml.safe_dump(document))
    return path


def test_client_is_cached_per_cluster(sandbox):
    connection = ClusterConnection(server=sandbox.url)
    assert connect(connection) is connect(ClusterConnection(server=sandbox.url))
    assert connect(connection).check().version.startswith("v1.")


def test_token_authenticates_and_is_never_logged(locked, caplog):
    caplog.set_level(logging.DEBUG)
    connection = ClusterConnection(server=locked.url, token=TOKEN)
    cluster = connect(connection)
    assert not cluster.current(API).exists
    with pytest.raises(ClusterRejected, match="rejected Gatehouse's credentials") as error:
        connect(ClusterConnection(server=locked.url, token="wrong-" + TOKEN)).current(API)
    output = f"{connection!r} {cluster!r} {error.value!r} {error.value.__cause__!r} {caplog.text}"
    assert TOKEN not in output


def test_rotated_token_is_used_without_restart(locked, tmp_path):
    token = tmp_path / "token"
    token.write_text("expired\n")
    cluster = connect(ClusterConnection.from_credentials(locked.url, token))
    with pytest.raises(ClusterRejected):
        cluster.current(API)
    token.write_text(f"{TOKEN}\n")
    assert not cluster.current(API).exists


def test_changed_kubeconfig_is_used_without_restart(locked, tmp_path):
    path = kubeconfig(tmp_path / "config", {"server": locked.url}, {"token": "expired"})
    with pytest.raises(ClusterRejected, match="rejected Gatehouse's credentials"):
        connect(ClusterConnection.from_credentials("", path)).current(API)
    kubeconfig(path, {"server": locked.url}, {"token": TOKEN})
    assert not connect(ClusterConnection.from_credentials("", path)).current(API).exists


def test_kubeconfig_provides_server_and_token(locked, tmp_path):
    path = kubeconfig(tmp_path / "config", {"server": locked.url}, {"token": TOKEN})
    assert connect(ClusterConnection.from_credentials("", path)).check().may_apply is True


def test_kubeconfig_with_insecure_skip_tls_verify_is_rejected(sandbox, tmp_path):
    path = kubeconfig(
        tmp_path / "config", {"server": sandbox.url, "insecure-skip-tls-verify": True}
    )
    with pytest.raises(ClusterRejected, match="insecure-skip-tls-verify"):
        connect(ClusterConnection.from_credentials("", path))


def test_invalid_kubeconfig_is_rejected(tmp_path):
    path = tmp_path / "config"
    path.write_text("clusters: []\n")
    with pytest.raises(ClusterRejected, match="cannot be used"):
        connect(ClusterConnection.from_credentials("", path))
    path.write_text("a: [\n")
    with pytest.raises(ClusterRejected, match="cannot be read"):
        ClusterConnection.from_credentials("", path)
    with pytest.raises(ClusterRejected, match="cannot be read"):
        ClusterConnection.from_credentials("", tmp_path / "none")


def test_in_cluster_credentials_fail_outside_cluster(monkeypatch):
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    with pytest.raises(ClusterRejected, match="cannot be used"):
        connect(ClusterConnection())


def test_token_over_plain_http_is_allowed_only_on_loopback():
    connection = ClusterConnection(server="http://cluster.example:8080", token=TOKEN)
    with pytest.raises(ClusterRejected, match="plain HTTP"):
        open_client(connection)
    for host in ("http://localhost:1", "http://[::1]:1", "https://cluster.example"):
        open_client(ClusterConnection(server=host, token=TOKEN)).close()


def test_certificate_is_trusted_only_with_configured_ca(tmp_path):
    certificate, key = issue(tmp_path)
    sandbox = Sandbox(certificate=certificate, key=key, token=TOKEN)
    assert sandbox.url.startswith("https://")
    untrusted = connect(ClusterConnection(server=sandbox.url, token=TOKEN))
    with pytest.raises(ClusterRejected, match=r"certificate .* is not trusted"):
        untrusted.current(API)

    token = tmp_path / "token"
    token.write_text(TOKEN)
    connection = ClusterConnection.from_credentials(sandbox.url, token)
    assert connection.ca_file == certificate
    assert not connect(connection).current(API).exists

    authority = base64.b64encode(certificate.read_bytes()).decode()
    path = kubeconfig(
        tmp_path / "config",
        {"server": sandbox.url, "certificate-authority-data": authority},
        {"token": TOKEN},
    )
    assert connect(ClusterConnection.from_credentials("", path)).check().may_apply
    sandbox.stop()


@pytest.fixture
def proxy():
    """A server for responses that the sandbox never produces."""
    server = WsgiServer()
    yield server
    server.stop()


@pytest.mark.parametrize(
    ("status", "body", "error"),
    [
        (200, b"<html>a proxy's page</html>", ClusterUnavailable),
        (200, b"[]", ClusterUnavailable),
        (502, b"<html>Bad gateway</html>", ClusterUnavailable),
        (429, b"{}", ClusterUnavailable),
        (500, json.dumps({"message": "failed to create typed patch object (x)"}), ClusterRejected),
        (409, json.dumps({"reason": "AlreadyExists", "message": "x"}), ClusterRejected),
        (409, json.dumps({"reason": "Conflict", "message": "x"}), ClusterUnavailable),
        (401, b"{}", ClusterAccessDenied),
        (403, json.dumps({"message": "forbidden"}), ClusterAccessDenied),
        (418, b"[]", ClusterRejected),
    ],
)
def test_every_error_response_is_permanent_or_transient(proxy, status, body, error):
    cluster = KubernetesCluster(open_client(ClusterConnection(server=proxy.url)))
    proxy.rules.append(lambda _: Response(body, status))
    with pytest.raises(error) as raised:
        cluster.list_workloads("default")
    assert type(raised.value) is error
    assert raised.value.message


def test_client_matches_protocol_signatures():
    import inspect  # noqa: PLC0415 -- only here

    from deployments.clients.serving import ServingCluster  # noqa: PLC0415 -- only here

    container_methods = ("check", "current", "apply", "rollout", "delete_pod", "running_digests")
    model_methods = ("serving", "serve", "serving_rollout", "traffic", "get_backends")
    for name in (*container_methods, *model_methods):
        signature = inspect.signature(getattr(KubernetesCluster, name))
        assert signature == inspect.signature(getattr(ServingCluster, name)), name


def test_kubernetes_sdk_is_imported_only_in_clients_package():
    root = Path(__file__).resolve().parents[3]
    clients = root / "deployments" / "clients"
    for app in (
        "assurance",
        "audit",
        "catalog",
        "deployments",
        "integrations",
        "portal",
        "releases",
    ):
        for path in (root / app).rglob("*.py"):
            if clients not in path.parents:
                assert not re.search(r"(import|from) kubernetes\b", path.read_text()), path
