import psycopg
import pytest
from django.db import OperationalError, connection, transaction

from common.db.raw_sql import fetch_rows

ME = "/api/v1/me/"


def server():
    settings = connection.settings_dict
    return psycopg.connect(
        host=settings["HOST"], dbname=settings["NAME"], user=settings["USER"], autocommit=True
    )


def drop_the_connection():
    """Terminate the connection as a database restart would. The client notices on its next query."""
    backend = connection.connection.info.backend_pid
    with server() as other:
        other.execute("SELECT pg_terminate_backend(%s)", [backend])
        while other.execute("SELECT 1 FROM pg_stat_activity WHERE pid = %s", [backend]).fetchone():
            pass


@pytest.mark.django_db(transaction=True)
def test_lost_connection_is_reopened(api):
    assert api.get(ME).status_code == 200
    drop_the_connection()
    assert fetch_rows("SELECT %(n)s::int", {"n": 7}) == [(7,)]


@pytest.mark.django_db(transaction=True)
def test_inside_a_transaction_a_lost_connection_is_an_error():
    with pytest.raises(OperationalError):
        _drop_connection_in_transaction()
    connection.close()


@transaction.atomic
def _drop_connection_in_transaction():
    fetch_rows("SELECT 1", {})
    drop_the_connection()
    fetch_rows("SELECT 1", {})


@pytest.mark.django_db(transaction=True)
def test_timed_out_query_is_not_retried():
    fetch_rows("SELECT set_config('statement_timeout', '50', false)", {})
    with pytest.raises(OperationalError, match="timeout"):
        fetch_rows("SELECT pg_sleep(5)", {})
    connection.close()


@pytest.mark.django_db(transaction=True)
def test_queries_work_without_prepared_statements():
    connection.ensure_connection()
    connection.connection.prepare_threshold = None
    assert fetch_rows("SELECT %(n)s::int", {"n": 7}) == [(7,)]
    assert fetch_rows("SELECT %(n)s::int", {"n": 8}) == [(8,)]
    connection.close()
