"""Every outgoing client uses the proxy and trusts the private CA, and the guard still applies."""

import traceback
from types import SimpleNamespace

import pytest
from django.core.exceptions import ImproperlyConfigured

from audit.fallbacks.git import _run_git
from audit.fallbacks.port import NotKept
from audit.fallbacks.s3 import create_s3_client
from audit.streaming.models import Destination
from audit.streaming.transports import syslog
from common.aws import Credentials
from common.http import guard
from common.http.proxy import ProxyError, parse_exceptions, parse_proxy, select_proxy
from common.http.tls import check_ca_file
from deployments.clients.client_factory import open_client
from deployments.clients.connection import ClusterConnection
from models_registry.clients.base import RegistryRejected, RegistryUnavailable
from models_registry.clients.registries.mlflow.transport import Transport
from tests.audit.streaming.syslog_server import LogServer
from tests.support.closed_port import CLOSED_PORT


def get(url, **options):
    return guard.send("GET", url, b"", {}, **options)


def call_mlflow(url):
    return Transport(url).get("/api/2.0/mlflow/registered-models/search", {})


def call_kubernetes(url):
    with open_client(ClusterConnection(server=url, token="token")) as client:
        client.rest_client.pool_manager.request("GET", f"{url}/version")


def call_s3(url):
    credentials = Credentials("id", "secret", None)
    client = create_s3_client(endpoint=url, region="us-east-1", credentials=credentials)
    client.get_object(Bucket="checkpoints", Key="1")


CLIENTS = [get, call_mlflow, call_kubernetes, call_s3]


@pytest.mark.parametrize("call", CLIENTS)
def test_client_reaches_a_host_that_only_the_proxy_resolves(proxy, site, call):
    call(site.url)
    [(headers, _)] = site.requests
    assert proxy.targets == [site.authority]
    assert headers["Host"] == site.authority
    assert "Proxy-Authorization" not in headers


@pytest.mark.parametrize("call", CLIENTS)
def test_exception_is_reached_directly(proxy, site, dns, settings, call):
    dns.add("service.test")
    settings.OUTGOING_ALLOWED_HOSTS, settings.OUTGOING_NO_PROXY = ["service.test"], [".test"]
    call(site.url)
    assert (len(site.requests), proxy.targets) == (1, [])


def test_git_uses_the_proxy_and_the_ca(proxy, site, tmp_path, monkeypatch):
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", "/dev/null")
    for name in ("GIT_SSL_CAINFO", "https_proxy", "no_proxy"):  # these take precedence
        monkeypatch.delenv(name, raising=False)
    site.respond = lambda: (404, {})
    with pytest.raises(NotKept, match="not found"):
        _run_git(tmp_path, "ls-remote", f"{site.url}/checkpoints.git")
    assert (len(site.requests), proxy.targets) == (1, [site.authority])


def test_syslog_uses_the_proxy_and_the_ca(proxy, ca, tmp_path):
    server = LogServer(tmp_path, ca.authority, address="logs.test")
    record = SimpleNamespace(outcome="success", kind="test", index=None, at="-", line=b"entry")
    destination = Destination(host="logs.test", port=server.port)
    try:
        syslog.SyslogTransport().send(
            destination, SimpleNamespace(records=[record], checkpoint=None)
        )
    finally:
        server.stop()
    assert proxy.targets == [f"logs.test:{server.port}"]
    assert len(server.clients) == 1


def test_plain_http_uses_the_proxy(proxy, site, settings):
    settings.OUTGOING_ALLOWED_HOSTS = ["service.test"]
    url = f"http://service.test:{site.server_port}/"
    assert get(url).status == 200
    assert proxy.targets == [f"service.test:{site.server_port}"]
    assert "Proxy-Authorization" not in site.requests[0][0]


@pytest.mark.parametrize(
    ("call", "error"), [(get, guard.OutboundRequestBlocked), (call_mlflow, RegistryRejected)]
)
def test_private_address_is_blocked_before_the_proxy(proxy, site, dns, call, error):
    dns.add("service.test")
    with pytest.raises(error, match="not a public address"):
        call(site.url)
    assert proxy.targets == []


@pytest.mark.parametrize("host", ["intranet", "db.internal", "api.payments.svc", "printer.local."])
def test_unresolved_internal_name_must_be_allowed(proxy, settings, host):
    with pytest.raises(guard.OutboundRequestBlocked, match="not a public host name"):
        guard.find_route(host, 443)
    settings.OUTGOING_ALLOWED_HOSTS = [host]
    assert guard.find_route(host, 443).port == proxy.port


@pytest.mark.parametrize(
    "call",
    [
        get,
        call_mlflow,
        lambda url: guard.open_connection("service.test", int(url.split(":")[2]), 5),
    ],
)
@pytest.mark.parametrize("is_down", [False, True])
def test_proxy_failure_names_the_proxy_but_not_its_password(proxy, site, settings, call, is_down):
    password = "-".join(["wrong", "password"])  # noqa: FLY002 -- tracebacks quote the source
    settings.OUTGOING_PROXY = proxy.url(password)
    if is_down:
        settings.OUTGOING_PROXY = settings.OUTGOING_PROXY.replace(str(proxy.port), str(CLOSED_PORT))
    with pytest.raises(
        (guard.OutboundConnectError, RegistryUnavailable, ProxyError), match="proxy"
    ) as error:
        call(site.url)
    assert password not in "".join(traceback.format_exception(error.value))
    assert site.requests == []


def test_host_refused_by_the_proxy_is_explained(proxy):
    with pytest.raises(
        guard.OutboundConnectError, match=r"\(HTTP 403\). Allow the host on the proxy"
    ):
        get("https://blocked.invalid/")


def test_private_ca_is_trusted_only_when_configured(proxy, site, ca, settings, monkeypatch):
    settings.EXTRA_CA_FILE = ""
    with pytest.raises(guard.OutboundConnectError, match="CERTIFICATE_VERIFY_FAILED"):
        get(site.url)
    with pytest.raises(RegistryUnavailable, match="not trusted"):
        call_mlflow(site.url)
    monkeypatch.setenv("SSL_CERT_FILE", ca.file)  # the system's store
    assert get(site.url).status == 200
    assert call_mlflow(site.url) == b"{}"


def test_host_name_is_verified_through_the_proxy(proxy, site):
    with pytest.raises(guard.OutboundConnectError, match="Hostname mismatch"):
        get(site.url.replace("service", "other"))


@pytest.mark.parametrize("value", ["Bearer hidden\nline", "Bearer hiddén", "Bearer hidden "])
def test_invalid_header_value_is_not_quoted(dns, site, value):
    with pytest.raises(guard.OutboundRequestBlocked, match="The Authorization header") as error:
        guard.post(f"http://127.0.0.1:{site.server_port}/", b"", {"Authorization": value})
    assert "hidd" not in error.value.message


@pytest.mark.parametrize(
    ("host", "is_direct"),
    [
        ("corp.test", True),
        ("Git.Corp.Test.", True),
        ("notcorp.test", False),
        ("192.0.2.7", True),
        ("198.51.100.7", False),
        ("localhost", True),
        ("::1", True),
    ],
)
def test_exceptions_match_domains_and_networks(host, is_direct):
    proxy = select_proxy(host, "http://proxy.test:3128", ["*.corp.test", "192.0.2.0/24"])
    assert (proxy is None) == is_direct


@pytest.mark.parametrize(
    "url", ["proxy.test:3128", "socks5://u:hidden@proxy.test", "http://u:hidden/x@proxy.test"]
)
def test_invalid_proxy_url_is_rejected_without_quoting_it(url):
    with pytest.raises(ImproperlyConfigured, match="OUTGOING_PROXY must have the form") as error:
        parse_proxy(url)
    assert "hidden" not in "".join(traceback.format_exception(error.value))


def test_other_invalid_settings_are_rejected(tmp_path):
    with pytest.raises(ImproperlyConfigured, match="without ports"):
        parse_exceptions(("git.test:443",))
    (tmp_path / "ca.pem").write_text("no certificate")
    with pytest.raises(ImproperlyConfigured, match="EXTRA_CA_FILE"):
        check_ca_file(str(tmp_path / "ca.pem"))
