"""Token rotation and credential plugins in kubeconfigs."""

import json

import pytest
import yaml

from deployments.clients import kubeconfig
from deployments.clients.api_server import KubernetesApiClient
from deployments.clients.client_factory import open_client
from deployments.clients.cluster import ClusterRejected
from deployments.clients.connection import ClusterConnection
from tests.support.closed_port import CLOSED_URL
from tests.support.fake_rest_api import FakeRestApi

EXEC_VERSION = "client.authentication.k8s.io/v1beta1"


@pytest.fixture
def server():
    server = FakeRestApi()
    server.answers["GET /version"] = (200, {})
    yield server
    server.stop()


def connect(folder, user, server, override=""):
    document = {
        "current-context": "main",
        "clusters": [{"name": "east", "cluster": {"server": server}}],
        "users": [{"name": "robot", "user": user}],
        "contexts": [{"name": "main", "context": {"cluster": "east", "user": "robot"}}],
    }
    (folder / "kubeconfig").write_text(yaml.safe_dump(document))
    connection = ClusterConnection.from_credentials(override, folder / "kubeconfig")
    return KubernetesApiClient(open_client(connection))


def sent_token(client, server):
    client._request("GET", "/version", about="the version")
    return server.calls[-1][1]["authorization"].removeprefix("Bearer ")


def write_plugin(folder, script):
    (folder / "plugin").write_text(f"#!/bin/sh\n{script}\n")
    (folder / "plugin").chmod(0o755)
    return {"exec": {"apiVersion": EXEC_VERSION, "command": "./plugin"}}


def test_a_rotated_token_file_is_used_without_reconnecting(tmp_path, server):
    token = tmp_path / "token"
    token.write_text("first\n")
    client = connect(tmp_path, {"tokenFile": "token"}, server.url)

    assert sent_token(client, server) == "first"
    token.unlink()
    assert sent_token(client, server) == "first"
    token.write_text("second\n")
    assert sent_token(client, server) == "second"


def test_the_cluster_url_overrides_the_kubeconfig_on_every_request(tmp_path, server):
    client = connect(tmp_path, {"token": "fixed"}, CLOSED_URL, override=server.url)

    assert sent_token(client, server) == sent_token(client, server) == "fixed"


def test_an_expired_plugin_token_is_renewed(tmp_path, server):
    def issue(token):
        status = {"token": token, "expirationTimestamp": "2020-01-01T00:00:00Z"}
        credential = {"apiVersion": EXEC_VERSION, "kind": "ExecCredential", "status": status}
        return write_plugin(tmp_path, f"echo '{json.dumps(credential)}'")

    client = connect(tmp_path, issue("first"), server.url)

    assert sent_token(client, server) == "first"
    issue("second")
    assert sent_token(client, server) == "second"


def test_unusable_credentials_are_named(tmp_path):
    missing = {"exec": {"apiVersion": EXEC_VERSION, "command": "no-such-auth-plugin"}}
    for user, message in (
        (missing, "needs the credential plugin no-such-auth-plugin, which is not installed"),
        (write_plugin(tmp_path, "exit 1"), "plugin ./plugin of the kubeconfig .* returned no cred"),
        ({"tokenFile": "gone"}, "credentials cannot be used: .*gone"),
        ("robot", "kubeconfig is malformed"),
    ):
        with pytest.raises(ClusterRejected, match=message):
            connect(tmp_path, user, CLOSED_URL)


def test_a_plugin_that_hangs_is_stopped_with_its_children(tmp_path, monkeypatch, caplog):
    monkeypatch.setattr(kubeconfig, "PLUGIN_TIMEOUT_SECONDS", 0.1)
    with pytest.raises(ClusterRejected, match="returned no credentials within"):
        connect(tmp_path, write_plugin(tmp_path, "sleep 3600 & wait"), CLOSED_URL)
    assert "./plugin did not finish" in caplog.text
