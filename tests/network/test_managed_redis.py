"""Real workers on a Valkey that is sharded, has the manual's ACL, or is demoted in a failover."""

import os
import re
import signal
import subprocess
import sys
from contextlib import ExitStack, contextmanager
from itertools import count
from uuid import uuid4

import pytest
import redis
from django.core.exceptions import ImproperlyConfigured
from kombu.exceptions import OperationalError

from devkit.launcher.ports import free_port
from devkit.launcher.valkey import ValkeyServer
from portal.celery import app
from portal.runtime.broker import require_unsharded_broker
from portal.runtime.cache import FaultTolerantRedisCache
from tests.support.wait import wait_for
from tests.support.worker import CHECKOUT, environment

pytestmark = pytest.mark.no_rerun

WORKER = ("-m", "celery", "--app=portal", "worker", "--concurrency=1", "--loglevel=INFO")
WORKER += ("--without-gossip", "--without-mingle")
PING = "from portal.celery import app; assert app.control.ping(timeout=30, limit=1)"
PASSWORD = "only-for-tests"


@pytest.fixture
def start_valkey(tmp_path):
    """Return a function that starts a server with options, and returns it and a client."""
    numbers = count()
    with ExitStack() as stack:

        def start(*options):
            server = ValkeyServer(
                tmp_path / str(next(numbers)), free_port(), PASSWORD, durable=False
            )
            server.configure()
            process = stack.enter_context(subprocess.Popen([*server.command(), *options]))
            stack.callback(process.kill)
            server.wait_until_ready()
            return server, stack.enter_context(redis.Redis.from_url(server.url(0), protocol=2))

        yield start


@pytest.fixture
def sharded(start_valkey):
    server, admin = start_valkey("--cluster-enabled", "yes", "--cluster-port", str(free_port()))
    admin.execute_command("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
    wait_for(lambda: "cluster_state:ok" in str(admin.execute_command("CLUSTER", "INFO")))
    return server


@contextmanager
def run(arguments, url, log):
    """Run Python with the test settings, whose broker is then database 0 of the URL's server."""
    variables = environment(TEST_VALKEY_URL=url.removesuffix("/0"), PYTEST_XDIST_WORKER="main")
    with log.open("wb") as output:
        process = subprocess.Popen(
            [sys.executable, *arguments],
            cwd=CHECKOUT, env=variables, stdout=output, stderr=output, start_new_session=True,
        )  # fmt: skip
    try:
        yield process
    finally:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def send_task(broker):
    """Send one of Celery's own tasks. Return the queue that gets its callback when it succeeds."""
    queue = uuid4().hex
    callback = app.signature("celery.accumulate", queue=queue)
    app.send_task("celery.accumulate", link=callback, connection=broker)
    return queue


def run_task(broker, worker, log):
    queue, client = send_task(broker), broker.default_channel.client
    wait_for(lambda: client.exists(queue) or worker.poll() is not None, seconds=90)
    assert worker.poll() is None, log.read_text()


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments",
    [WORKER, ("-m", "portal.wsgi"), ("-m", "django", "background")],
    ids=["worker", "web", "background"],
)
def test_sharded_broker_is_refused_at_startup(sharded, tmp_path, arguments):
    with run(arguments, sharded.url(0), tmp_path / "log") as process:
        assert process.wait(90) == 1
    output = (tmp_path / "log").read_text()
    assert "REDIS_URL names a sharded server" in output
    assert PASSWORD not in output


def test_only_a_sharded_broker_is_refused(start_valkey, settings):
    cluster, _ = start_valkey("--cluster-enabled", "yes", "--cluster-port", str(free_port()))
    for number in (0, 1):
        settings.REDIS_URL = cluster.url(number)
        with pytest.raises(ImproperlyConfigured, match="REDIS_URL names a"):
            require_unsharded_broker()

    replica, admin = start_valkey("--replica-serve-stale-data", "no")
    admin.replicaof("127.0.0.1", 1)
    for url in (start_valkey()[0].url(0), replica.url(0), "redis://127.0.0.1:1/0"):
        settings.REDIS_URL = url
        require_unsharded_broker()


@pytest.mark.slow
def test_worker_runs_with_the_documented_acl(start_valkey, tmp_path):
    manual = (CHECKOUT / "docs/administration/database.md").read_text()
    server, admin = start_valkey()
    admin.execute_command(*re.search(r"^ACL SETUSER .*", manual, re.MULTILINE)[0].split())
    url, log = f"redis://gatehouse:PASSWORD@127.0.0.1:{server.port}/0", tmp_path / "log"

    with (
        run((*WORKER, "--task-events"), url, log) as worker,
        app.connection_for_write(url) as broker,
        redis.Redis.from_url(url, protocol=2) as client,
        client.pubsub() as subscription,
    ):
        run_task(broker, worker, log)
        with run(("-c", PING), url, tmp_path / "ping") as ping:
            assert ping.wait(90) == 0
        subscription.psubscribe("gatehouse:wake:*")
        assert subscription.get_message(timeout=30)
        assert client.publish("gatehouse:wake:queue:1", b"") == 1

    assert admin.acl_log() == []


@pytest.mark.slow
def test_worker_and_producer_survive_a_failover(start_valkey, tmp_path):
    (server, admin), log = start_valkey(), tmp_path / "log"
    with (
        run(WORKER, server.url(0), log) as worker,
        app.connection_for_write(server.url(0)) as broker,
    ):
        run_task(broker, worker, log)
        wait_for(lambda: admin.info("clients")["blocked_clients"])

        admin.replicaof("127.0.0.1", 1)
        with pytest.raises(OperationalError, match="read only replica"):
            send_task(broker)
        wait_for(lambda: "Trying again in" in log.read_text() or worker.poll() is not None)
        admin.replicaof("NO", "ONE")

        run_task(broker, worker, log)
    assert "Frequent restarts" not in log.read_text()


def test_cache_leaves_a_demoted_primary(start_valkey, settings):
    server, admin = start_valkey()
    client = FaultTolerantRedisCache(server.url(0), settings.CACHES["default"])._cache.get_client()
    before = client.client_id()
    admin.replicaof("127.0.0.1", 1)

    with pytest.raises(redis.ConnectionError, match="read only replica"):
        client.set("key", 1)

    assert client.client_id() != before
    client.connection_pool.disconnect()
