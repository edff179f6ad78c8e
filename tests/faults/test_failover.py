"""Kill the primary of a synchronous PostgreSQL pair during deployments, and promote the standby."""

import itertools
import os
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from functools import cached_property

import httpx
import pytest

from devkit.launcher.postgres import PostgresServer
from tests.faults.company_setup import FaultInjectingCompany
from tests.faults.test_database import image
from tests.support.audit_log import SignerFixture
from tests.support.full_stack import DATABASE, FullStack
from tests.support.wait import wait_for

pytestmark = [
    pytest.mark.slow,
    pytest.mark.drill,
    pytest.mark.skipif("GATEHOUSE_TORTURE" not in os.environ, reason="runs in `make drills`"),
    pytest.mark.timeout(900),
]
PROCESSES = ("cluster", "web", "worker", "another", "sequencer", "signer")
WORKLOADS = ("payments-api", "payments-worker")


class ReplicatedStack(FullStack):
    """Adds the processes standby, sequencer and signer. Every database URL lists both servers."""

    @cached_property
    def pair(self) -> tuple[PostgresServer, PostgresServer]:
        """The standby comes first, so that connections have to skip it."""
        primary = self.postgres
        standby = PostgresServer(
            primary.data.with_name("standby"), primary.sockets / "standby", durable=False
        )
        return standby, primary

    @cached_property
    def signing(self) -> SignerFixture:
        (self.home / "signing").mkdir()
        return SignerFixture(self.home / "signing")

    @property
    def environment(self) -> dict[str, str]:
        hosts = ",".join(str(server.sockets) for server in self.pair)
        urls = {
            f"DATABASE_{role.upper()}_URL": f"postgresql://gatehouse_{role}@/{DATABASE}?host={hosts}"
            for role in ("sequencer", "signer")
        }
        return (
            super().environment | urls | self.signing.environment | {"TEST_POSTGRES_SOCKETS": hosts}
        )

    def command(self, name: str) -> list[str]:
        if name == "standby":
            return self.pair[0].command()
        if name in {"sequencer", "signer"}:
            return [sys.executable, "-m", f"audit.{name}"]
        return super().command(name)

    def _is_ready(self, name: str) -> bool:
        return name in {"standby", "sequencer", "signer"} or super()._is_ready(name)

    def add_standby(self) -> None:
        standby, primary = self.pair
        standby.identity.create(standby.sockets)
        backup = [
            *standby.identity.command("pg_basebackup"),
            "-h",
            primary.sockets,
            "-U",
            "postgres",
        ]
        subprocess.run([*backup, "-D", standby.data, "-R", "-c", "fast", "--no-sync"], check=True)
        self.start("standby")
        with primary.superuser() as superuser:
            superuser.execute("ALTER SYSTEM SET synchronous_standby_names = '*'")
            superuser.execute("SELECT pg_reload_conf()")
        wait_for(lambda: self.rows.all("SELECT sync_state FROM pg_stat_replication") == [("sync",)])

    def promote(self) -> None:
        self.postgres = self.pair[0]
        with self.postgres.superuser() as superuser:
            assert superuser.execute("SELECT pg_promote()").fetchone() == (True,)


@pytest.fixture
def stack():
    stack = ReplicatedStack.create()
    try:
        stack.set_up()
        stack.add_standby()
        stack.start(*PROCESSES)
        yield stack
    finally:
        stack.close()


@pytest.fixture
def company(stack, django_db_blocker):
    company = FaultInjectingCompany(stack.url, stack.cluster)
    with django_db_blocker.unblock(), stack.activated():
        company.set_up()
    company.release("0.1.0")
    company.bind()
    yield company
    company.close()


def approve(company, release, environment):
    number = company.awaiting(release, environment)
    company.approve(number, "tom", "sofia", *(["rashid"] if environment == "production" else []))
    return number


def wait_until_deployed(stack, *numbers):
    def is_done():
        stack.sweep()
        return all(stack.rows.state(number) == "deployed" for number in numbers)

    wait_for(is_done, 180, every=1)


def test_failover_loses_no_acknowledged_write_and_deploys_nothing_twice(stack, company):
    first, second, third = (company.release(f"1.{minor}.0") for minor in range(3))
    wait_until_deployed(stack, approve(company, first, "staging"))
    statuses, numbers, stopping = {}, itertools.count(), threading.Event()

    def register_versions():
        while not stopping.wait(0.05):
            n = next(numbers)
            statuses[n] = company.ci.http.post(
                "projects/payments/artifact-versions/", json=image(n)
            ).status_code

    def count(status):
        return list(statuses.values()).count(status)

    # When the primary dies, one deployment is rolling out, one is queued and one is starting.
    company.pause_rollouts()
    rolling = approve(company, second, "staging")
    wait_for(lambda: stack.rows.events(rolling).count("deployments.applied") == 2)
    queued = approve(company, third, "staging")
    with ThreadPoolExecutor(3) as pool:
        writers = [pool.submit(register_versions) for _ in range(3)]
        try:
            wait_for(lambda: count(201) >= 20)
            starting = approve(company, first, "production")
            wait_for(lambda: "deployments.started" in stack.rows.events(starting), every=0.01)
            events = stack.rows.all("SELECT uid FROM audit_event")
            stack.kill("postgres")
            wait_for(lambda: count(503) >= 5)
            acknowledged = count(201)
            stack.promote()
            company.resume_rollouts()
            wait_for(lambda: count(201) >= acknowledged + 20)
        finally:
            stopping.set()
        for writer in writers:
            writer.result()
    wait_until_deployed(stack, rolling, queued, starting)

    assert set(statuses.values()) == {201, 503}
    stored = {
        version for (version,) in stack.rows.all("SELECT version FROM catalog_artifactversion")
    }
    assert {image(n)["version"] for n, status in statuses.items() if status == 201} <= stored
    assert set(events) <= set(stack.rows.all("SELECT uid FROM audit_event"))
    for number in (rolling, queued, starting):
        types = stack.rows.events(number)
        assert types.count("deployments.started") == types.count("deployments.succeeded") == 1
        assert types.count("deployments.applied") == len(WORKLOADS)
    for environment, version, rollouts in (("staging", "1.2.0", 3), ("production", "1.0.0", 1)):
        namespace = f"payments-{environment}"
        wait_for(lambda: company.running(namespace) == company.digests_of(version))  # noqa: B023 -- called at once
        url = f"{stack.cluster}/apis/apps/v1/namespaces/{namespace}/deployments"
        generations = [item["metadata"]["generation"] for item in httpx.get(url).json()["items"]]
        assert generations == [rollouts] * len(WORKLOADS)

    size = stack.rows.one("SELECT count(*) FROM audit_event")
    wait_for(lambda: stack.rows.one("SELECT max(size) FROM audit_checkpoint") >= size, 60)
    assert stack.rows.one("SELECT count(*) FROM audit_halt") == 0
    assert all(stack.alive(name) for name in PROCESSES), "no restart was needed"
    print(f"{count(201)} writes acknowledged, {count(503)} refused, {size} events signed")  # noqa: T201 -- the drill's result
