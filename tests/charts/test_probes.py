"""The chart's probes against real processes whose database, broker and object store are down."""

import os
import signal
import subprocess
from pathlib import Path

import httpx
import pytest

from devkit.launcher.ports import free_port
from devkit.launcher.valkey import ValkeyServer
from tests.support import chart
from tests.support.closed_port import CLOSED_PORT, CLOSED_URL
from tests.support.local_pods import Node
from tests.support.wait import wait_for

pytestmark = [chart.requires_helm, pytest.mark.slow]

WITH_HEARTBEAT = ("sequencer", "signer", "worker-default", "background")
HOST = "gatehouse.example.com"


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    """Configured, but not running."""
    server = ValkeyServer(tmp_path_factory.mktemp("valkey"), free_port(), "test", durable=False)
    server.configure()
    return server


@pytest.fixture(scope="module")
def pods(tmp_path_factory, broker):
    home = tmp_path_factory.mktemp("node")
    roles = ("", "_sequencer", "_signer")
    connections = {
        **{f"database{role}_url": f"postgresql://a@127.0.0.1:{CLOSED_PORT}/a" for role in roles},
        "redis_url": broker.url(0),
        "s3_access_key_id": "test",
        "s3_secret_access_key": "test",
    }
    secrets = {
        "gatehouse-keys": chart.create_keys(HOST, home / "keys"),
        "gatehouse-connections": connections,
    }
    values = {"storage": {"endpoint": CLOSED_URL}, "web": {"processes": 1}}
    specs = chart.get_pod_specs(chart.render(values))
    node = Node(home, secrets)
    try:
        started = {name: node.start(name, specs[name]) for name in ("web", *WITH_HEARTBEAT)}
        for pod in started.values():
            wait_for(lambda pod=pod: pod.passes("startup"), seconds=180, every=0.5)
        yield started
    finally:
        node.close()


def age_heartbeat(pod):
    """Stand in for the minutes that pass before the probe's limit."""
    os.utime(Path(pod.environment["LIVENESS_FILE"]), (0, 0))


def wait_for_heartbeat(pod):
    age_heartbeat(pod)
    wait_for(lambda: pod.passes("liveness"), seconds=90, every=0.5)


@pytest.mark.parametrize("name", WITH_HEARTBEAT)
def test_liveness_survives_an_outage_but_fails_for_a_stopped_process(pods, name):
    pod = pods[name]
    wait_for_heartbeat(pod)
    pod.send_signal(signal.SIGSTOP)
    os.waitpid(pod.process.pid, os.WUNTRACED)
    try:
        age_heartbeat(pod)
        assert not pod.passes("liveness")
    finally:
        pod.send_signal(signal.SIGCONT)


@pytest.mark.no_rerun
def test_worker_stays_live_when_the_broker_comes_and_goes(pods, broker):
    worker = pods["worker-default"]
    with subprocess.Popen(broker.command(), stdout=subprocess.DEVNULL) as server:
        try:
            wait_for(lambda: " ready." in worker.log, seconds=90)
            wait_for_heartbeat(worker)
        finally:
            server.kill()
    wait_for(lambda: "Connection to broker lost" in worker.log)
    wait_for_heartbeat(worker)


def test_web_is_live_but_not_ready_before_it_reaches_the_database(pods):
    web = pods["web"]
    assert web.passes("liveness")
    response = httpx.get(f"{web.url}/readyz/web", timeout=30)
    assert response.status_code == 503
    assert response.json()["parts"] == {
        "database": "not responding",
        "replica": "storage or keys are not usable; see the log",
    }
    web.send_signal(signal.SIGSTOP)
    try:
        assert not web.passes("liveness", timeout=0.5)
    finally:
        web.send_signal(signal.SIGCONT)


@pytest.mark.parametrize(
    ("host", "path", "status"),
    [
        ("10.1.2.3:8000", "/livez", 200),
        ("balancer.internal", "/livez", 200),
        ("balancer.internal", "/readyz/web", 503),
        ("10.1.2.3:8000", "/metrics", 503),
        ("[fd00::3]:8000", "/metrics", 503),
        ("other.example.com", "/metrics", 400),
        ("10.1.2.3:8000", "/accounts/login/", 400),
        ("10.1.2.3:8000", "/livez/", 400),
        (HOST, "/accounts/login/", 301),
    ],
)
def test_only_probes_and_metrics_work_under_a_pod_address(pods, host, path, status):
    response = httpx.get(pods["web"].url + path, headers={"Host": host}, timeout=30)
    assert response.status_code == status
