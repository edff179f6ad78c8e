"""Prepared statements survive the rollback of a denied action, but not a database error."""

from contextlib import nullcontext

import pytest
from django.db import DataError, connection, transaction

from common.db.prepared_statements import run_prepared_statement

pytestmark = [
    pytest.mark.django_db(transaction=True),
    pytest.mark.parametrize("outer", [nullcontext, transaction.atomic]),
]

QUERY = "SELECT 12 / %s::int"


def count_prepared():
    with connection.cursor() as cursor:
        cursor.execute("SELECT FROM pg_prepared_statements WHERE statement LIKE 'SELECT 12 /%'")
        return cursor.rowcount


def test_rollback_undoes_writes_and_keeps_prepared_statements(outer, django_user_model):
    with outer():
        with transaction.atomic():
            assert run_prepared_statement(QUERY, [3]) == [(4,)]
            django_user_model.objects.create_user("anybody")
            transaction.set_rollback(True)
        assert count_prepared() == 1
        assert not django_user_model.objects.filter(username="anybody").exists()
        assert run_prepared_statement(QUERY, [4]) == [(3,)]
        assert count_prepared() == 1


def test_database_error_discards_prepared_statements(outer):
    with outer():
        run_prepared_statement(QUERY, [3])
        with pytest.raises(DataError), transaction.atomic():
            run_prepared_statement(QUERY, [0])
        assert run_prepared_statement("SELECT 1", []) == [(1,)]
        assert count_prepared() == 0


def test_placeholders_may_repeat_and_percent_signs_are_escaped(outer):
    query = "SELECT %(a)s::int + %(b)s::int * %(a)s::int, '100%%s'"
    assert run_prepared_statement(query, {"b": 3, "a": 2, "unused": 0}) == [(8, "100%s")]
    assert run_prepared_statement("SELECT %s::int - %s::int", [5, 2]) == [(3,)]


def test_small_and_large_ids_share_a_statement(outer):
    query = f"SELECT 12 / 1 + %s + cardinality(%s) -- {outer.__name__}"
    before = count_prepared()
    for number in (1, 100_000):
        assert run_prepared_statement(query, [number, [number]]) == [(number + 13,)]
    assert count_prepared() == before + 1
    assert run_prepared_statement(query, [2**40, [1, 2**40]]) == [(2**40 + 14,)]
