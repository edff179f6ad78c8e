"""The sandbox server process: persistent state, startup errors and authentication."""

import http.client
import itertools
import json
import os
import signal
import subprocess
import sys
import threading

import pytest

from devkit.sandbox_cluster import __main__ as command
from devkit.sandbox_cluster.snapshot import InvalidSnapshotError
from tests.devkit.sandbox_cluster.support import Sandbox, deployment, eventually
from tests.support.cluster import CHECKOUT

DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"


def test_state_survives_restart(tmp_path):
    state = tmp_path / "deep" / "state.json"
    first = Sandbox(state=state)
    created = first.deploy(deployment(replicas=2))
    eventually(lambda: first.call("GET", f"{DEPLOYMENTS}/api")[1]["status"].get("readyReplicas"))
    pods = {pod["metadata"]["uid"] for pod in first.pods()}
    revision = int(first.call("GET", DEPLOYMENTS)[1]["metadata"]["resourceVersion"])
    first.stop()

    second = Sandbox(state=state)
    status, live = second.call("GET", f"{DEPLOYMENTS}/api")
    assert status == 200
    assert live["metadata"]["uid"] == created["metadata"]["uid"]
    assert {pod["metadata"]["uid"] for pod in second.pods()} == pods
    assert int(second.call("GET", DEPLOYMENTS)[1]["metadata"]["resourceVersion"]) >= revision
    second.stop()


def test_watch_from_before_restart_gets_410(tmp_path):
    state = tmp_path / "state.json"
    first = Sandbox(state=state)
    first.deploy(deployment(replicas=0))
    first.stop()
    second = Sandbox(state=state)
    path = f"{DEPLOYMENTS}?watch=true&resourceVersion=2&timeoutSeconds=1"
    status, event = second.call("GET", path)
    assert status == 200
    assert event["type"] == "ERROR"
    assert event["object"]["code"] == 410
    second.stop()


def start(state):
    arguments = [sys.executable, "-m", "devkit.sandbox_cluster", "--state", str(state)]
    process = subprocess.Popen(arguments, stdout=subprocess.PIPE, text=True, cwd=CHECKOUT)
    line = process.stdout.readline()
    assert line.startswith("Sandbox cluster ready at http://127.0.0.1:")
    return process, line.rpartition(":")[2].strip()


def send(port, method, path, body=None):
    connection = http.client.HTTPConnection("127.0.0.1", int(port), timeout=5)
    try:
        connection.request(method, path, body and json.dumps(body))
        response = connection.getresponse()
        return response.status, json.loads(response.read())
    finally:
        connection.close()


def test_acknowledged_writes_survive_sigkill(tmp_path):
    state = tmp_path / "state.json"
    process, port = start(state)
    acknowledged = []

    def write():
        try:
            for number in itertools.count():
                status, _ = send(port, "POST", DEPLOYMENTS, deployment(f"d{number}", replicas=0))
                if status == 201:
                    acknowledged.append(f"d{number}")
        except OSError, http.client.HTTPException, ValueError:
            return

    writer = threading.Thread(target=write)
    writer.start()
    eventually(lambda: len(acknowledged) >= 50)
    os.kill(process.pid, signal.SIGKILL)
    process.wait()
    process.stdout.close()
    writer.join()
    assert acknowledged

    process, port = start(state)
    _, response = send(port, "GET", DEPLOYMENTS)
    assert set(acknowledged) <= {item["metadata"]["name"] for item in response["items"]}
    process.terminate()
    assert process.wait(10) == 0
    process.stdout.close()


def test_invalid_state_file_fails_startup_with_message(tmp_path, capsys):
    state = tmp_path / "state.json"
    for content in ("{", "[]", '{"format": 1}', '{"format": 99}'):
        state.write_text(content)
        with pytest.raises(InvalidSnapshotError, match=str(state)):
            Sandbox(state=state)
    assert command.main(["--state", str(state)]) == 1
    assert "Cannot start the sandbox cluster" in capsys.readouterr().err


def test_port_in_use_fails_startup_with_message(sandbox, capsys):
    assert command.main(["--port", sandbox.url.rpartition(":")[2]]) == 1
    assert "Cannot start the sandbox cluster" in capsys.readouterr().err


def test_requests_require_token_except_health_and_version():
    sandbox = Sandbox(token="opensesame")
    assert sandbox.call("GET", DEPLOYMENTS)[0] == 200
    sandbox.token = "wrong"
    status, response = sandbox.call("GET", DEPLOYMENTS)
    assert status == 401
    assert (response["kind"], response["reason"]) == ("Status", "Unauthorized")
    sandbox.token = ""
    assert sandbox.call("GET", "/sandbox/v1/faults")[0] == 401
    assert sandbox.call("GET", "/livez")[0] == 200
    assert sandbox.call("GET", "/version")[1]["gitVersion"].startswith("v1.")
    sandbox.stop()
    assert "opensesame" not in repr(sandbox.server.settings)
