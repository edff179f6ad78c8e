"""Long polls on servers that hold them. Each server has one thread, which no wait may occupy.

A poll asks for 25 seconds and its client gives up sooner, so only a poll that is woken gets an answer.
"""

import argparse
import json
import os
import random
import signal
import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from datetime import UTC, datetime, timedelta
from http.client import HTTPConnection
from itertools import count

import psutil
import pytest

from common.long_polls.channels import PREFIX
from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.output import Console
from integrations.cli.src.verdicts import wait_for_verdict
from tests.support import plain_http
from tests.support.suites import sample

pytestmark = pytest.mark.slow

HOLDERS = ("holder", "second-holder")
_versions = count()


class Polls:
    """Long polls for a new change request that awaits approval."""

    def __init__(self, stack, company, exit_stack):
        self.stack, self.company, self.exit_stack = stack, company, exit_stack
        self.number = company.submit(company.release(f"47.0.{next(_versions)}"), "staging")[
            "number"
        ]
        stack.sweep()  # the web process enqueues nothing while it considers the broker unavailable
        company.wait_for_checks(self.number)
        self.path = f"change-requests/{self.number}/"

    def start(self, server="holder", *, wait=25, token="", **headers):
        """Send a poll, and return its connection once the server's only thread is free again."""
        self.stack.start(server)
        port = self.stack.holder_ports[server]
        connection = self.exit_stack.enter_context(
            closing(HTTPConnection("127.0.0.1", port, timeout=20))
        )
        headers["Authorization"] = (
            f"Bearer {token}" if token else self.company.ci.http.headers["Authorization"]
        )
        connection.request("GET", f"/api/v1/{self.path}verdict/?wait={wait}", headers=headers)
        plain_http.get(f"http://127.0.0.1:{port}/livez", timeout=20).raise_for_status()
        return connection

    def wait_for_subscribers(self, number):
        with self.stack.broker as broker:
            self.company.until(lambda: broker.publish(f"{PREFIX}unused", "") >= number)

    def withdraw(self, server="holder"):
        url = f"http://127.0.0.1:{self.stack.holder_ports[server]}/api/v1/{self.path}withdraw/"
        headers = {"Authorization": self.company.ci.http.headers["Authorization"]}
        plain_http.request("POST", url, json={}, headers=headers, timeout=20).raise_for_status()


def read(connection):
    response = connection.getresponse()
    return response, json.loads(response.read() or "null")


@pytest.fixture(scope="module", autouse=True)
def _stop_holders(_stack):
    yield
    _stack.kill(*filter(_stack.alive, HOLDERS))


@pytest.fixture
def polls(stack, company):
    with ExitStack() as exit_stack:
        yield Polls(stack, company, exit_stack)


def issue_token(company, name, lifetime):
    expires_at = (datetime.now(UTC) + lifetime).isoformat()
    body = {"name": name, "scopes": ["read"], "expires_at": expires_at}
    return company.admin.post("service-accounts/ci-payments/tokens/", body)


def test_change_wakes_polls_on_every_replica(stack, polls):
    stack.start(*HOLDERS)
    waiting = [polls.start(server) for server in HOLDERS for _ in range(10)]
    polls.wait_for_subscribers(2)
    polls.withdraw()
    for connection in waiting:
        response, verdict = read(connection)
        assert (response.status, verdict["state"]) == (200, "withdrawn")
        assert response.getheader("Retry-After") is None


def test_unchanged_verdict_times_out_and_keeps_the_connection(polls):
    etag = read(polls.start(wait=0))[0].getheader("ETag")
    connection = polls.start(wait=0.3, **{"If-None-Match": etag})
    response, _ = read(connection)
    assert (response.status, response.getheader("Retry-After")) == (304, None)
    connection.request("GET", "/livez")
    assert connection.getresponse().status == 200


def test_poll_ends_when_its_token_is_revoked_or_expires(stack, company, polls):
    revoked, expiring = (issue_token(company, name, timedelta(hours=1)) for name in ("one", "two"))
    first = polls.start(token=revoked["token"])
    stack.rows.one(
        "UPDATE catalog_apitoken SET expires_at = now() + interval '1 second' WHERE id = %s RETURNING id",
        expiring["id"],
    )
    assert read(polls.start(token=expiring["token"]))[0].status == 401
    url = f"http://127.0.0.1:{stack.holder_ports['holder']}/api/v1/tokens/{revoked['id']}/revoke/"
    headers = {"Authorization": company.admin.http.headers["Authorization"]}
    plain_http.request("POST", url, json={}, headers=headers, timeout=20).raise_for_status()
    assert read(first)[0].status == 401


def test_wait_without_a_message_reads_nothing_and_the_next_poll_catches_up(stack, company, polls):
    token = issue_token(company, "three", timedelta(hours=1))
    stack.kill(*filter(stack.alive, ["second-holder"]))
    known = {"If-None-Match": read(polls.start(wait=0.1))[0].getheader("ETag")}
    polls.wait_for_subscribers(1)
    read(polls.start(wait=0.1))  # the worker has learned of its subscription
    connection = polls.start(wait=1, token=token["token"], **known)
    stack.rows.one(
        "UPDATE catalog_apitoken SET expires_at = now() WHERE id = %s RETURNING id", token["id"]
    )
    assert read(connection)[0].status == 304
    assert read(polls.start(token=token["token"], **known))[0].status == 401


def test_clients_that_are_slow_to_close_delay_nobody(stack):
    """gunicorn's own worker would wait two seconds for each."""
    stack.start("holder")
    port = stack.holder_ports["holder"]
    with ExitStack() as exit_stack:
        for _ in range(30):
            client = exit_stack.enter_context(socket.create_connection(("127.0.0.1", port)))
            client.sendall(b"GET /livez HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n")
        for _ in range(10):
            plain_http.get(f"http://127.0.0.1:{port}/livez", timeout=5).raise_for_status()


def test_disconnected_client_frees_its_wait(stack, company, polls):
    connection = polls.start()
    address = connection.sock.getsockname()
    (worker,) = psutil.Process(stack.processes["holder"].pid).children()

    def is_connected():
        return any(each.raddr == address for each in worker.net_connections())

    assert is_connected()
    connection.close()
    company.until(lambda: not is_connected(), 20)


def test_stopping_server_answers_its_polls(stack, polls):
    connection = polls.start("second-holder")
    stack.processes["second-holder"].send_signal(signal.SIGTERM)
    response, verdict = read(connection)
    assert (verdict["decision"], response.getheader("Retry-After")) == ("pending", "3")
    connection.close()
    stack.stop("second-holder")
    assert "Traceback" not in stack.log("second-holder")


def test_killed_replica_loses_no_decision(stack, polls):
    lost, other = polls.start("second-holder"), polls.start()
    stack.kill("second-holder")
    with pytest.raises(ConnectionError):
        lost.getresponse()
    polls.withdraw()
    assert read(other)[1]["state"] == read(polls.start())[1]["state"] == "withdrawn"


def test_broker_outage_only_delays_the_answer(stack, polls):
    connection = polls.start()
    polls.wait_for_subscribers(1)
    stack.kill("valkey")
    polls.withdraw()
    assert read(connection)[1]["state"] == "withdrawn"
    stack.start("valkey")
    polls.wait_for_subscribers(1)
    stack.kill("holder")  # it would not publish for a few more seconds


def wait_like_the_cli(port, token, number):
    args = argparse.Namespace(
        url=f"http://127.0.0.1:{port}", ca_file="", project="", token_file="", no_oidc=True,
        wait_for="approved", timeout=1800, through_blocks=False,
    )  # fmt: skip
    client = ApiClient(args, Console(as_json=False, quiet=True))
    client.authenticator.static_token = token
    wait_for_verdict(client, number, args)
    return client.console.result["state"]


@pytest.mark.parametrize("pipelines", sample([200], in_ci=[]))
def test_pipelines_outlast_kills_restarts_and_broker_outages(stack, company, polls, pipelines):
    stack.start(*HOLDERS)
    token = issue_token(company, "drill", timedelta(hours=1))["token"]
    ports = [stack.holder_ports[server] for server in HOLDERS] * (pipelines // 2)
    with ThreadPoolExecutor(pipelines) as jobs:
        exits = [jobs.submit(wait_like_the_cli, port, token, polls.number) for port in ports]
        try:
            for _ in range(1 + int(os.environ["GATEHOUSE_TORTURE"]) // 20):
                killed, reloaded = random.sample(HOLDERS, 2)
                polls.wait_for_subscribers(2)
                stack.kill(killed, "valkey")
                stack.processes[reloaded].send_signal(signal.SIGHUP)
                stack.start("valkey", killed)
            assert not any(each.done() for each in exits)
        finally:
            polls.withdraw()
    assert {each.result() for each in exits} == {"withdrawn"}
