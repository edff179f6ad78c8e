"""Registry clients share no cookies, and respect Retry-After."""

import time

import pytest
from werkzeug.wrappers import Response

from models_registry.clients.base import (
    MAX_RATE_LIMIT_SECONDS,
    RegistryRateLimited,
    RegistryServerError,
)
from models_registry.clients.http import HttpClient
from models_registry.clients.registries.mlflow.client import connect
from tests.support.wsgi_server import WsgiServer


@pytest.fixture
def server(settings):
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    server = WsgiServer()
    yield server
    server.stop()


def call_mlflow(url, token="first"):
    connect(url, token).download_uri("churn", 1)


def download_from_mlflow(url, token="first"):
    list(connect(url, token).transport.stream("/file", {}))


def call_other_registry(url, token="first"):
    HttpClient("Hub", url, f"Bearer {token}").fetch_json(url)


every_call = pytest.mark.parametrize(
    "call", [call_mlflow, download_from_mlflow, call_other_registry]
)


@every_call
def test_cookie_is_not_sent_for_another_registry(server, call):
    server.rules.append(lambda _: Response("{}", headers={"Set-Cookie": "session=first; Path=/"}))
    call(server.url)
    call(server.url, "second")
    headers = server.seen[-1].headers
    assert (headers["Authorization"], headers.get("Cookie")) == ("Bearer second", None)


@every_call
@pytest.mark.parametrize(
    ("status", "header", "seconds"),
    [(429, "120", 120), (503, "Fri, 01 Jan 2100 00:00:00 GMT", MAX_RATE_LIMIT_SECONDS)],
)
def test_retry_after_is_reported(server, call, status, header, seconds):
    server.rules.append(lambda _: Response(status=status, headers={"Retry-After": header}))
    with pytest.raises(RegistryRateLimited) as raised:
        call(server.url)
    assert raised.value.retry_after == seconds


def test_invalid_retry_after_is_ignored(server):
    server.rules.append(lambda _: Response(status=503, headers={"Retry-After": "soon"}))
    with pytest.raises(RegistryServerError):
        call_mlflow(server.url)


def test_retry_after_pauses_only_that_account_until_it_has_passed(server, monkeypatch):
    server.rules = [lambda _: Response(status=429, headers={"Retry-After": "120"})]
    for call in (call_mlflow, download_from_mlflow):
        with pytest.raises(RegistryRateLimited, match="HTTP 429"):
            call(server.url)
    assert len(server.seen) == 1
    server.rules = [lambda _: Response("{}")]
    call_mlflow(server.url, "second")
    now = time.time
    monkeypatch.setattr(time, "time", lambda: now() + 121)
    call_mlflow(server.url)
    assert len(server.seen) == 3
