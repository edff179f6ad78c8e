"""Fail any test in which a rule runs a query itself, instead of asking its context."""

import sys

import psycopg
import pytest

_LAST_FRAMES = ("releases.context.", "django.core.handlers.", "_pytest.")
"""The context may run queries. No rule calls the others, and walking past them takes time."""


@pytest.fixture(scope="session", autouse=True)
def forbid_queries_in_rules():
    execute = psycopg.Cursor.execute

    def execute_outside_rules(cursor, query, *args, **kwargs):
        frame = sys._getframe()
        while frame := frame.f_back:
            module = frame.f_globals.get("__name__", "")
            if module.startswith(_LAST_FRAMES):
                break
            if module.startswith("releases.rules."):
                pytest.fail(f"The rule {module}.{frame.f_code.co_name} ran a query: {query!r:.200}")
        return execute(cursor, query, *args, **kwargs)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(psycopg.Cursor, "execute", execute_outside_rules)
        yield
