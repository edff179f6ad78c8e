"""PostgreSQL without a superuser, and with several hosts."""

import os
import subprocess
import sys
from dataclasses import replace

import psycopg
import pytest
from django.core.exceptions import ImproperlyConfigured

from common.connection_urls import parse_database_url
from common.db.connecting import add_defaults, connect
from devkit.launcher.postgres import ROLES_SQL
from tests.support import database
from tests.support.full_stack import CHECKOUT, DATABASE, FullStack
from tests.support.pgbouncer import PGBOUNCER, run_pgbouncer


@pytest.mark.parametrize(
    ("url", "host", "port"),
    [
        ("postgresql://app:p%2Cw@a.test:1,b.test:2/db?sslmode=require", "a.test,b.test", "1,2"),
        ("postgres://app:p,w@[::1]:1,b.test/db?sslmode=require", "::1,b.test", "1,"),
        ("postgres://app:p,w@a.test:1/db?sslmode=require", "a.test", 1),
    ],
)
def test_url_may_list_several_hosts(url, host, port):
    parsed = parse_database_url(url)
    assert (parsed["HOST"], parsed["PORT"], parsed["NAME"]) == (host, port, "db")
    assert (parsed["USER"], parsed["PASSWORD"]) == ("app", "p,w")
    assert parsed["OPTIONS"] == {"sslmode": "require"}


def test_invalid_host_list_is_rejected():
    with pytest.raises(ImproperlyConfigured, match="host1:5432,host2:5432"):
        parse_database_url("postgresql://app@[::1,b.test/db")


@pytest.mark.django_db
def test_only_a_writable_host_is_chosen_by_default(tmp_path):
    url = (
        f"postgresql://gatehouse_app@/{database.name()}?host={tmp_path},{database.server().sockets}"
    )
    read_only = "-c default_transaction_read_only=on"
    connect(url).close()
    with pytest.raises(psycopg.OperationalError, match="read-only"):
        connect(url, options=read_only)
    connect(f"{url}&target_session_attrs=any", options=read_only).close()
    assert "target_session_attrs" not in add_defaults({"host": "a.test"})


@pytest.fixture
def empty_server():
    stack = FullStack.create()
    try:
        stack.postgres.initialize()
        stack.postgres = replace(stack.postgres, durable=True)  # audit_doctor checks fsync
        stack.start("postgres")
        with stack.postgres.superuser() as superuser:
            superuser.execute("CREATE ROLE admin LOGIN CREATEROLE CREATEDB")
        yield stack
    finally:
        stack.close()


def set_up_without_superuser(postgres):
    """Follow docs/administration/database.md."""
    with psycopg.connect(postgres.url("admin", "postgres"), autocommit=True) as admin:
        admin.execute(f"CREATE DATABASE {DATABASE}")
    with psycopg.connect(postgres.url("admin", DATABASE), autocommit=True) as admin:
        admin.execute(ROLES_SQL.read_bytes())
        admin.execute(f"ALTER DATABASE {DATABASE} OWNER TO gatehouse_owner")
        admin.execute("ALTER ROLE gatehouse_app PASSWORD 'only-for-tests'")


def repeat_roles_sql(postgres):
    with psycopg.connect(postgres.url("admin", DATABASE), autocommit=True) as admin:
        admin.execute(ROLES_SQL.read_bytes())


def test_roles_need_no_superuser(empty_server):
    set_up_without_superuser(empty_server.postgres)
    repeat_roles_sql(empty_server.postgres)
    with connect(empty_server.postgres.url("gatehouse_owner", DATABASE)) as owner:
        owner.execute("CREATE EXTENSION pg_trgm; CREATE TABLE example ()")
    with connect(empty_server.postgres.url("gatehouse_app", DATABASE)) as app:
        app.execute("INSERT INTO example DEFAULT VALUES")


@pytest.mark.slow
@pytest.mark.drill
@pytest.mark.skipif("GATEHOUSE_TORTURE" not in os.environ, reason="runs in `make drills`")
@pytest.mark.timeout(600)
@pytest.mark.requires(
    PGBOUNCER, reason="PgBouncer is not installed: apt-get install pgbouncer", is_server=True
)
def test_installation_without_superuser_migrates_through_pgbouncer(empty_server):
    set_up_without_superuser(empty_server.postgres)
    with run_pgbouncer(empty_server.postgres) as pooler:
        environment = empty_server.environment | {
            "TEST_POSTGRES_SOCKETS": f"127.0.0.1:{pooler.port}"
        }

        def manage(*arguments):
            command = [sys.executable, "manage.py", *arguments]
            return subprocess.run(
                command, cwd=CHECKOUT, env=environment, capture_output=True, text=True, check=False
            )

        migration = manage("migrate")
        assert migration.returncode == 0, migration.stderr
        repeat_roles_sql(empty_server.postgres)
        doctor = manage("audit_doctor")
        assert doctor.returncode == 0, doctor.stdout + doctor.stderr


def test_migrations_do_not_inherit_the_statement_timeout():
    script = "from portal.settings.connections import *; print(DATABASES['default']['OPTIONS'])"
    environment = os.environ | {"GATEHOUSE_DB_ROLE": "owner"}
    options = subprocess.check_output([sys.executable, "-c", script], cwd=CHECKOUT, env=environment)
    assert b"statement_timeout=0 -c lock_timeout=10000" in options
