"""Waiting through a proxy that ends requests sooner than the CLI's long polls."""

import argparse
import socket
import time

import pytest
from werkzeug.wrappers import Response

from integrations.cli.src import api_client, verdicts
from integrations.cli.src.errors import CommandError
from integrations.cli.src.output import Console
from tests.support.wsgi_server import WsgiServer

pytestmark = pytest.mark.integration

LIMIT_SECONDS = 0.05


class ScriptedProxy(WsgiServer):
    """Sends the first verdict, then the scripted responses, then an approval."""

    def __init__(self):
        super().__init__()
        self.script = []

    def respond(self, request):
        if len(self.seen) == 1:
            return build_verdict("pending", "awaiting_approval")
        return self.script.pop(0)(request) if self.script else build_verdict("approved", "queued")

    @property
    def holds(self):
        return [int(request.args["wait"]) for request in self.seen]


def build_verdict(decision, state):
    body = f'{{"decision": "{decision}", "state": "{state}", "done": false, "reasons": []}}'
    return Response(body, content_type="application/json", headers={"ETag": f'"{state}"'})


def respond_late(status, body="Timed out"):
    def respond(_request):
        time.sleep(LIMIT_SECONDS)
        return Response(body, status)

    return respond


def disconnect_late(request):
    time.sleep(LIMIT_SECONDS)
    request.environ["werkzeug.socket"].shutdown(socket.SHUT_RDWR)
    return Response()


def respond_unchanged(_request):
    return Response(status=304)


@pytest.fixture
def proxy(monkeypatch):
    monkeypatch.setattr(api_client, "MIN_CUT_SECONDS", LIMIT_SECONDS / 2)
    monkeypatch.setattr(api_client, "MAX_ATTEMPTS", 1)
    server = ScriptedProxy()
    yield server
    server.stop()


def wait(proxy):
    args = argparse.Namespace(
        url=proxy.url, ca_file="", project="", token_file="", no_oidc=True,
        wait_for="approved", timeout=600, through_blocks=False,
    )  # fmt: skip
    client = api_client.ApiClient(args, Console(as_json=False, quiet=False))
    client.authenticator.static_token = "token"
    return verdicts.wait_for_verdict(client, 1, args)


@pytest.mark.parametrize("status", [408, 502, 503, 504, 524, None])
def test_cut_poll_is_repeated_quietly_with_a_shorter_hold(proxy, capsys, status):
    proxy.script = [respond_late(status) if status else disconnect_late]
    assert wait(proxy) == 0
    assert proxy.holds[:2] == [0, 55]
    assert 0 < proxy.holds[2] < 30
    assert proxy.seen[2].headers["If-None-Match"] == '"awaiting_approval"'
    assert capsys.readouterr().err == ""


def test_longest_hold_is_tried_again(proxy, monkeypatch):
    monkeypatch.setattr(verdicts, "SHORTENED_POLLS", 2)
    proxy.script = [respond_late(504), respond_unchanged, respond_unchanged]
    assert wait(proxy) == 0
    assert [hold == 55 for hold in proxy.holds[1:]] == [True, False, False, True]


def test_error_from_gatehouse_is_an_outage(proxy, capsys):
    proxy.script = [respond_late(503, '{"code": "unavailable", "detail": "No database."}')]
    assert wait(proxy) == 0
    assert proxy.holds == [0, 55, 55]
    assert "No database" in capsys.readouterr().err


def test_revoked_token_ends_a_held_poll(proxy):
    proxy.script = [respond_late(401, '{"code": "not_authenticated", "detail": "Revoked."}')]
    with pytest.raises(CommandError, match="Revoked"):
        wait(proxy)


def test_failure_of_the_shortest_hold_is_an_outage():
    long_ago = time.monotonic() - 60
    with pytest.raises(api_client.PollCutError):
        api_client.raise_if_cut(2, long_ago)
    api_client.raise_if_cut(1, long_ago)
