"""Fail any test in which a rule runs a query itself, instead of asking its context."""

import sys

import psycopg
import pytest


@pytest.fixture(scope="session", autouse=True)
def forbid_queries_in_rules():
    execute = psycopg.Cursor.execute

    def execute_outside_rules(cursor, query, *args, **kwargs):
        frame = sys._getframe()
        while frame := frame.f_back:
            module = frame.f_globals.get("__name__", "")
            if module.startswith("releases.context."):
                break
            if module.startswith("releases.rules."):
                pytest.fail(f"The rule {module}.{frame.f_code.co_name} ran a query: {query!r:.200}")
        return execute(cursor, query, *args, **kwargs)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(psycopg.Cursor, "execute", execute_outside_rules)
        yield
