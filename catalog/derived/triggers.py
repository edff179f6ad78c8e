"""The migration operation that marks stored rows as stale when one of their inputs changes.

A trigger also runs for bulk updates, and for processes of an older version during an upgrade.
Migrations import this module, so do not change the SQL that it generates.
"""

from collections.abc import Sequence

from django.db.migrations import RunSQL


def mark_stale(
    table_name: str, *, source: str, keys: str, columns: Sequence[str], on_insert: bool = True
) -> RunSQL:
    """Return the operation that creates the triggers on one input table.

    Set ``atomic = False`` in the migration. Locking several busy tables at once could deadlock with
    a running process, and the operation can be repeated after a failure.

    Args:
        table_name: the ``DerivedTable.name``.
        source: the database table that the derivation reads.
        keys: a query for the affected keys, in which ``{row}`` stands for the changed row. It runs
            for the old and the new row. A row that does not exist has only null columns.
        columns: the columns whose update matters.
        on_insert: False if a new row cannot affect any key yet.
    """
    name = f"{source}_marks_{table_name}"[:55]
    old, new = (", ".join(f"{row}.{column}" for column in columns) for row in ("OLD", "NEW"))
    create = f"""
CREATE OR REPLACE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO catalog_stalemark (table_name, key)
    SELECT '{table_name}', key FROM (
        ({keys.replace("{row}", "OLD")}) UNION ({keys.replace("{row}", "NEW")})
    ) AS affected (key) WHERE key IS NOT NULL;
    RETURN NULL;
END
$$;
CREATE OR REPLACE TRIGGER {name} AFTER {"INSERT OR DELETE" if on_insert else "DELETE"} ON {source}
    FOR EACH ROW EXECUTE FUNCTION {name}();
CREATE OR REPLACE TRIGGER {name}_update AFTER UPDATE ON {source}
    FOR EACH ROW WHEN (ROW({old}) IS DISTINCT FROM ROW({new})) EXECUTE FUNCTION {name}();
"""  # noqa: S608 -- migrations pass constants
    return RunSQL(create, f"DROP FUNCTION {name} CASCADE")
