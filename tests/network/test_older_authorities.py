"""A CA without a key usage extension, as older clusters have, works despite strict checks."""

import ssl
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx
import pytest
import requests
import urllib3

from common.http.tls import create_ssl_context
from deployments.clients.client_factory import open_client
from deployments.clients.connection import ClusterConnection
from models_registry.clients.guard import guard_session

pytestmark = pytest.mark.integration


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(204)
        self.end_headers()


def issue(directory, name, *options):
    command = ["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={name}"]
    files = ["-keyout", f"{name}.key", "-out", f"{name}.crt"]
    subprocess.run([*command, *files, *options], cwd=directory, check=True, capture_output=True)
    return directory / f"{name}.crt"


@pytest.fixture
def url(tmp_path):
    issue(tmp_path, "ca")
    signed = ["-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "subjectAltName=IP:127.0.0.1"]
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(issue(tmp_path, "server", *signed), tmp_path / "server.key")
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield f"https://127.0.0.1:{server.server_port}"
        server.shutdown()


def get_with_context(url, ca_file):
    return httpx.get(url, verify=create_ssl_context(ca_file), trust_env=False).status_code


def get_as_cluster_client(url, ca_file):
    with open_client(ClusterConnection(server=url, token="token", ca_file=ca_file)) as client:
        return client.rest_client.pool_manager.request("GET", url).status


def get_as_mlflow_client(url, ca_file):
    with guard_session(requests.Session()) as session:
        return session.get(url, verify=str(ca_file)).status_code


@pytest.mark.parametrize("get", [get_with_context, get_as_cluster_client, get_as_mlflow_client])
def test_only_the_configured_authority_is_trusted(url, tmp_path, get):
    assert get(url, tmp_path / "ca.crt") == 204
    errors = (httpx.ConnectError, urllib3.exceptions.HTTPError, requests.exceptions.SSLError)
    with pytest.raises(errors, match="CERTIFICATE_VERIFY_FAILED"):
        get(url, issue(tmp_path, "other"))
    with pytest.raises(errors, match="ismatch"):
        get(url.replace("127.0.0.1", "localhost"), tmp_path / "ca.crt")
