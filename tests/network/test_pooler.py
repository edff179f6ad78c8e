"""Gatehouse's database connections through a real PgBouncer in transaction mode."""

from contextlib import closing
from datetime import timedelta

import pytest
from django.db import OperationalError, connection

from audit.sequencer.run import Sequencer
from audit.signer import database as signer_database
from common.db import connecting
from portal.system.groups.database import GROUP
from tests.support import database
from tests.support.forward_proxy import run_rds_front
from tests.support.pgbouncer import PGBOUNCER, PgBouncer, run_pgbouncer

pytestmark = [
    pytest.mark.no_rerun,
    pytest.mark.django_db,
    pytest.mark.requires(
        PGBOUNCER, reason="PgBouncer is not installed: apt-get install pgbouncer", is_server=True
    ),
]
SETTINGS = ("statement_timeout", "lock_timeout", "synchronous_commit", "plan_cache_mode", "jit")


@pytest.fixture(scope="module", params=["rejects options", "ignores options", "RDS Proxy"])
def pooler(request):
    ignored = "options" if request.param == "ignores options" else ""
    with (
        run_pgbouncer(database.server(), ignore_startup_parameters=ignored) as pooler,
        run_rds_front(pooler.port) as front,
    ):
        yield PgBouncer(front) if request.param == "RDS Proxy" else pooler


def connect(pooler, user="gatehouse_app"):
    wrapper = connection.copy()
    wrapper.settings_dict.update(HOST="127.0.0.1", PORT=pooler.port, USER=user)
    wrapper.ensure_connection()
    return wrapper


@pytest.fixture
def pooled(pooler):
    """A connection whose consecutive transactions run in different server processes."""
    with closing(connect(pooler)) as first, closing(connect(pooler)) as second:
        with first.connection.transaction(), second.connection.transaction():
            assert fetch(first, "SELECT pg_backend_pid()") != fetch(
                second, "SELECT pg_backend_pid()"
            )
        yield first


def fetch(wrapper, query, **options):
    return wrapper.connection.execute(query, **options).fetchone()[0]


def show(raw):
    return [raw.execute(f"SHOW {name}", prepare=False).fetchone()[0] for name in SETTINGS]


def test_pooled_connection_has_the_settings_of_a_direct_one(pooled):
    assert pooled.is_pooled
    assert not connection.is_pooled
    assert show(pooled.connection) == show(connection.connection)
    assert show(pooled.connection) == ["30s", "10s", "on", "force_generic_plan", "off"]


def test_migrations_have_no_statement_timeout(pooler):
    with closing(connect(pooler, "gatehouse_owner")) as owner:
        assert show(owner.connection)[:3] == ["0", "10s", "on"]


def test_statements_are_not_prepared(pooled):
    assert [fetch(pooled, "SELECT 1", prepare=True) for _ in range(4)] == [1] * 4


def test_chunked_reads_work_outside_a_transaction(pooled):
    with pooled.chunked_cursor() as cursor:
        cursor.execute("SELECT generate_series(1, 4)")
        assert [cursor.fetchmany(1)[0][0] for _ in range(4)] == [1, 2, 3, 4]


def test_sequencer_and_signer_connect_with_their_timeouts(pooler):
    sequencer = Sequencer(pooler.url("gatehouse_sequencer", database.name()), origin="")
    with sequencer.connect() as raw:
        assert show(raw)[:3] == ["1min", "10s", "on"]
    with signer_database.connect(pooler.url("gatehouse_signer", database.name())) as raw:
        assert show(raw)[:3] == ["10min", "10s", "on"]
        assert raw.execute("SELECT pg_listening_channels()").fetchall() == []


def test_signer_tells_idle_server_connections_from_another_signer(pooler, monkeypatch):
    url = pooler.url("gatehouse_signer", database.name())
    with connecting.connect(url) as first, connecting.connect(url) as second:
        for other in (first, second):  # each transaction needs its own server connection
            other.execute("SELECT 1")

    def start_process(name):
        monkeypatch.setattr(signer_database, "_POOLED_NAME", f"gatehouse signer #{name}")
        return signer_database.connect(url)

    def poll(raw):
        for _ in range(4):
            raw.execute("SELECT 1")

    with start_process("running") as running:
        assert signer_database.is_only_signer(running)
        poll(running)
        assert signer_database.is_only_signer(running)  # as after reconnecting
        with start_process("successor") as successor:
            poll(running)
            assert not signer_database.is_only_signer(successor)
            poll(running)
            monkeypatch.setattr(signer_database, "POOLED_SIGNER_TIMEOUT", timedelta(0))
            assert signer_database.is_only_signer(successor)


def test_other_connection_errors_are_reported(pooler):
    with pytest.raises(OperationalError, match="authentication failed"):
        connect(pooler, "unknown")


def test_status_page_reports_a_dropped_timeout():
    assert list(GROUP.check()) == []
    with connection.cursor() as cursor:
        cursor.execute("SET LOCAL lock_timeout = 0")
    [component] = GROUP.check()
    assert component.message == "These settings are disabled: lock_timeout."
