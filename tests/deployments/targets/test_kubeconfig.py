"""Token rotation and credential plugins in kubeconfigs."""

import json
import os
from pathlib import Path

import pytest
import yaml

from deployments.clients import credential_plugin
from deployments.clients.client_factory import open_client
from deployments.clients.cluster import ClusterAccessDenied, ClusterRejected, ClusterUnavailable
from deployments.clients.connection import ClusterConnection
from deployments.clients.object_client import ObjectClient
from tests.audit.streaming.syslog_server import Authority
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
    return ObjectClient(open_client(connection))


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


def print_credential(**status):
    credential = {"apiVersion": EXEC_VERSION, "kind": "ExecCredential", "status": status}
    return f"printf %s '{json.dumps(credential)}'"


def test_an_expired_plugin_token_is_renewed(tmp_path, server):
    def issue(token):
        script = print_credential(token=token, expirationTimestamp="2020-01-01T00:00:00Z")
        return write_plugin(tmp_path, script)

    client = connect(tmp_path, issue("first"), server.url)

    assert sent_token(client, server) == "first"
    write_plugin(tmp_path, "exit 1")
    with pytest.raises(ClusterUnavailable, match="exit code 1"):
        sent_token(client, server)
    issue("second")
    assert sent_token(client, server) == "second"


@pytest.mark.parametrize(
    "request_version",
    [
        lambda client: client.get("/version", about="the version"),
        lambda client: client.exchange("GET", "/version", {}, b"", about="the version"),
    ],
    ids=["own request", "forwarded request"],
)
def test_the_plugin_runs_once_more_after_a_401(tmp_path, server, request_version):
    client = connect(tmp_path, write_plugin(tmp_path, print_credential(token="old")), server.url)
    write_plugin(tmp_path, f"echo run >> runs; {print_credential(token='new')}")
    request_version(client)
    server.answers["GET /version"] = (401, {})

    for _ in range(2):
        with pytest.raises(ClusterAccessDenied):
            request_version(client)

    tokens = [headers["authorization"].split()[1] for _, headers, _ in server.calls]
    assert tokens == ["old", "old", "new", "new"]
    assert (tmp_path / "runs").read_text() == "run\n" * 2


def test_a_plugin_gets_the_cluster_and_may_return_a_certificate(tmp_path):
    Authority().issue(tmp_path, "robot", "robot")
    certificate, key = ((tmp_path / f"robot.{suffix}").read_text() for suffix in ("pem", "key"))
    script = print_credential(clientCertificateData=certificate, clientKeyData=key)
    user = write_plugin(tmp_path, f'echo "$KUBERNETES_EXEC_INFO" > info; {script}')
    user["exec"]["provideClusterInfo"] = True

    configuration = connect(tmp_path, user, "https://east.test")._api.configuration

    assert Path(configuration.cert_file).read_text() == certificate
    assert Path(configuration.key_file).read_text() == key
    spec = json.loads((tmp_path / "info").read_text())["spec"]
    assert (spec["interactive"], spec["cluster"]["server"]) == (False, "https://east.test")


@pytest.mark.parametrize("state", ["missing", "read-only", "writable"])
def test_a_plugin_can_write_to_its_home_and_read_its_configuration(tmp_path, monkeypatch, state):
    home, access = tmp_path / "home", os.access
    if state != "missing":
        (home / ".aws").mkdir(parents=True)
        (home / ".aws/config").write_text("profile")
    if state == "read-only":  # file modes do not restrict root
        monkeypatch.setattr(
            os,
            "access",
            lambda path, mode: home.name not in Path(path).parts and access(path, mode),
        )
    monkeypatch.setenv("HOME", str(home))
    script = (
        'cat ~/.aws/config > config; printf %s "$HOME" > used; test -d ~ && mkdir -p ~/.aws/cli'
    )

    connect(
        tmp_path, write_plugin(tmp_path, f"{script} && {print_credential(token='a')}"), CLOSED_URL
    )

    assert (tmp_path / "config").read_text() == ("" if state == "missing" else "profile")
    assert (home / ".aws/cli").exists() == (state == "writable")
    assert Path((tmp_path / "used").read_text()).exists() == (state == "writable")


def test_a_failure_is_transient_and_shows_its_cause_without_secrets(tmp_path):
    secrets = ["hunter2", "open/sesame", "swordfish", "eyJhbGc.eyJzdWI.c2ln", "k" * 40, "letmein"]
    script = f'echo "STS is down: $* $CLIENT_SECRET {secrets[3]} {secrets[4]} password=letmein" >&2'
    user = write_plugin(tmp_path, f"{script}; {print_credential(token='printed')}; exit 255")
    user["exec"]["args"] = ["get-token", "east", "--client-secret", "hunter2", "--key=open/sesame"]
    user["exec"]["env"] = [{"name": "CLIENT_SECRET", "value": "swordfish"}]

    with pytest.raises(ClusterUnavailable, match="code 255: STS is down: get-token east") as error:
        connect(tmp_path, user, CLOSED_URL)

    assert not [secret for secret in [*secrets, "printed"] if secret in error.value.message]
    with pytest.raises(ClusterUnavailable, match=r"returned no valid ExecCredential\.$"):
        connect(tmp_path, write_plugin(tmp_path, "echo token"), CLOSED_URL)


def test_unusable_credentials_are_named(tmp_path):
    missing = {"exec": {"apiVersion": EXEC_VERSION, "command": "no-such-auth-plugin"}}
    for user, message in (
        (missing, "needs the credential plugin no-such-auth-plugin, which is not installed"),
        ({"tokenFile": "gone"}, "credentials cannot be used: .*gone"),
        ("robot", "kubeconfig is malformed"),
    ):
        with pytest.raises(ClusterRejected, match=message):
            connect(tmp_path, user, CLOSED_URL)


def test_a_plugin_that_hangs_is_stopped_with_its_children(tmp_path, monkeypatch):
    monkeypatch.setattr(credential_plugin, "TIMEOUT_SECONDS", 0.1)
    with pytest.raises(ClusterUnavailable, match=r"plugin \./plugin .* did not finish within"):
        connect(tmp_path, write_plugin(tmp_path, "sleep 3600 & wait"), CLOSED_URL)
