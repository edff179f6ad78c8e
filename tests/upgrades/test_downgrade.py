"""Migrating backward returns a release's data to what it was."""

import pytest
from django.core.management import call_command
from django.core.management.commands import migrate
from django.db import connection
from django.db.migrations.executor import MigrationExecutor

from tests.support.fast_migrations import fast_migrations
from tests.support.suites import DRILL_ONLY
from tests.upgrades.released import PREVIOUS, RELEASED

pytestmark = [
    pytest.mark.slow,
    # Migrating in both directions takes minutes beside other test processes.
    pytest.mark.timeout(900),
    pytest.mark.parametrize(
        "stored",
        [pytest.param(item, marks=[] if item == PREVIOUS else DRILL_ONLY) for item in RELEASED],
        indirect=True,
    ),
]

ROLE_AND_EVENT_TABLES = {
    "catalog_role",
    "audit_event",
    "audit_stream",
    "audit_disclosure",
    "audit_pending",
}


def revert(database, *, to):
    # None reverts all migrations of an app that the release did not have.
    targets = dict.fromkeys(database.latest_migrations()) | to.latest_migrations()
    with database.connected("gatehouse_owner"), fast_migrations():
        MigrationExecutor(connection).migrate(list(targets.items()))


def find_added_rows(old, new, query):
    before, after = set(old.rows(query)), set(new.rows(query))
    assert before <= after, query
    return list(after - before)


def test_reverse_migrations_restore_original_data(stored):
    reverted = stored.copy(f"{stored.database}_back")
    with reverted.connected("gatehouse_owner"), fast_migrations():
        call_command(migrate.Command(), interactive=False, verbosity=0)
    assert reverted.latest_migrations() != stored.latest_migrations()
    revert(reverted, to=stored)
    assert reverted.content() == stored.content()
    reverted.drop()


def test_downgrade_keeps_only_the_role_that_the_migrate_command_added(stored, migrated):
    """The command also records the role in the audit log, which is append-only."""
    reverted = migrated.copy(f"{stored.database}_downgraded")
    revert(reverted, to=stored)
    before, after = stored.content(), reverted.content()
    changed = {name for name in before | after if before.get(name) != after.get(name)}
    assert changed <= ROLE_AND_EVENT_TABLES
    for table in changed:
        assert len(find_added_rows(stored, reverted, f"SELECT row::text FROM {table} row")) == 1  # noqa: S608 -- a table of ours
    assert find_added_rows(stored, reverted, "SELECT slug FROM catalog_role") == [("on-call",)]
    [(_, event)] = find_added_rows(stored, reverted, "SELECT id, type FROM audit_event")
    assert event == "catalog.role_changed"
    reverted.drop()
