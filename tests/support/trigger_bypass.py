"""Bypass database triggers, as the table owner or a superuser can."""

from contextlib import contextmanager

MODES = {"O": "ENABLE", "A": "ENABLE ALWAYS", "R": "ENABLE REPLICA", "D": "DISABLE"}


@contextmanager
def disable_triggers(connection, *tables, asleep="USER"):
    """Disable the tables' triggers, then restore each one's previous mode.

    Pass ``disable="ALL"`` to disable foreign keys too.
    """
    before = connection.execute(
        "SELECT tgrelid::regclass::text, tgname, tgenabled::text FROM pg_trigger"
        " WHERE tgrelid = ANY(%s::regclass[]) AND NOT tgisinternal",
        [list(tables)],
    ).fetchall()
    for table in tables:
        connection.execute(f"ALTER TABLE {table} DISABLE TRIGGER {asleep}")
    yield
    connection.execute("SET CONSTRAINTS ALL IMMEDIATE")
    for table in tables:
        connection.execute(f"ALTER TABLE {table} ENABLE TRIGGER {asleep}")
    for table, trigger, mode in before:
        connection.execute(f"ALTER TABLE {table} {MODES[mode]} TRIGGER {trigger}")
