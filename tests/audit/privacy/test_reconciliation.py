"""Reconciliation detects legal holds, erasures and retention runs that differ from the log."""

# ruff: noqa: S608 -- the statements are this file's own

from datetime import timedelta
from types import SimpleNamespace

import psycopg
import pytest
from django.db import connection
from django.utils import timezone

from assurance.privacy import pruning
from assurance.privacy.pruning import prune_expired_data
from assurance.reconciliation import reconcile
from catalog.actions.confirm_erasure import confirm_erasure
from catalog.actions.place_legal_hold import place_legal_hold
from catalog.actions.release_legal_hold import release_legal_hold
from catalog.actions.request_erasure import request_erasure
from catalog.actions.set_retention import set_retention
from catalog.actions.withdraw_erasure import withdraw_erasure
from tests.support.audit_log import url

pytestmark = pytest.mark.django_db(transaction=True)


@pytest.fixture
def history(world, pack_builder, officers, erased, monkeypatch):
    """Erasures in every state, active and released legal holds, and pruned data."""
    vera, dora = officers
    withdrawn = request_erasure(world.tom, basis="withdrawn", by=vera)
    confirm_erasure(withdrawn.pk, by=dora)
    withdraw_erasure(withdrawn.pk, by=vera)
    request_erasure(world.tom, basis="withdrawn", by=vera)
    erased(world.sofia)
    world.evidence(world.version("old"))
    later = SimpleNamespace(now=lambda: timezone.now() + timedelta(days=5000))
    with monkeypatch.context() as far_in_the_future:
        far_in_the_future.setattr(pruning, "timezone", later)
        assert prune_expired_data()
    place_legal_hold(kind="project", about="payments", reason="Matter 12/26.", by=vera)
    released = place_legal_hold(
        kind="subject", about=world.tom.username, reason="Matter 13/26.", by=vera
    )
    release_legal_hold(released.pk, by=dora)
    for days in (90, None, 60):
        set_retention("addresses", days=days, by=vera)
    set_retention("sign_ins", days=None, by=vera)
    return world


def reconciliation_errors():
    return " ".join(result.sentence for result in reconcile() if not result.ok)


def as_application(statement):
    with connection.cursor() as cursor:
        cursor.execute(statement)


def run_without_triggers(statement):
    with psycopg.connect(url("postgres")) as superuser:
        superuser.execute("SET session_replication_role = replica")
        superuser.execute(statement)


BY_THE_APPLICATION = {
    "destroys a user's key": (
        "UPDATE audit_subjectkey SET wrapped = NULL, destroyed_at = now() WHERE wrapped IS NOT NULL",
        ": destroyed in the tables and nothing in the log.",
    ),
    "changes a retention period": (
        "UPDATE audit_retentionperiod SET days = 30 WHERE name = 'addresses'",
        "addresses: 30 in the tables and 60 in the log.",
    ),
    "deletes a retention period": (
        "DELETE FROM audit_retentionperiod WHERE name = 'sign_ins'",
        "sign_ins: nothing in the tables and unlimited in the log.",
    ),
    "inserts a retention run": (
        "INSERT INTO audit_pruning (name, before, counts, event) VALUES ('evidence', now(), '{}', 1)",
        "Retention runs: ",
    ),
    "deletes the retention runs": (
        "DELETE FROM audit_pruning",
        "Retention runs: 0 in the database, but",
    ),
    "marks evidence as pruned": (
        "UPDATE releases_evidence SET pruned_at = now()",
        "Evidence files deleted by retention: ",
    ),
}
BY_A_SUPERUSER = {
    "deletes a hold": (
        "DELETE FROM audit_legalhold WHERE lifted_at IS NULL",
        "Legal holds: 1 in the database, but 2 in the audit log.",
    ),
    "releases a hold": (
        "UPDATE audit_legalhold SET lifted_at = now(), lifted_by_id = placed_by_id",
        "Released legal holds: 2 in the database, but 1 in the audit log.",
    ),
    "completes an erasure": (
        "UPDATE audit_erasure SET state = 'erased' WHERE state = 'requested'",
        "Completed erasures: 2 in the database, but 1 in the audit log.",
    ),
    "confirms an erasure": (
        "UPDATE audit_erasure SET confirmed_at = now() WHERE state = 'requested'",
        "Erasures confirmed by a second user: 3 in the database, but 2 in the audit log.",
    ),
    "withdraws an erasure": (
        "UPDATE audit_erasure SET state = 'withdrawn' WHERE state = 'requested'",
        "Withdrawn erasures: 2 in the database, but 1 in the audit log.",
    ),
    "removes an erasure": (
        "DELETE FROM audit_erasure WHERE state = 'proven'",
        "Erasures with a receipt: 0 in the database, but 1 in the audit log.",
    ),
}


def test_direct_changes_by_application_role_or_superuser_are_detected(history):
    history.evidence(history.version("younger"))
    assert reconciliation_errors() == ""
    counted = {result.name: result.rows for result in reconcile()}
    for name in (
        "Legal holds", "Released legal holds", "Erasures", "Erasures confirmed by a second user",
        "Withdrawn erasures", "Completed erasures", "Erasures with a receipt",
        "Destroyed user keys", "Retention runs", "Custom retention periods",
        "Evidence files deleted by retention",
    ):  # fmt: skip
        assert counted[name] > 0, name
    missed = [
        (change, errors)
        for change, (statement, expected) in (BY_THE_APPLICATION | BY_A_SUPERUSER).items()
        if expected not in (errors := errors_after(statement, change in BY_THE_APPLICATION))
    ]
    assert missed == []


def errors_after(statement, by_the_application):
    """Run the statement, return the reconciliation errors, and undo the change."""
    if by_the_application:
        connection.set_autocommit(False)
        try:
            as_application(statement)
            return reconciliation_errors()
        finally:
            connection.rollback()
            connection.set_autocommit(True)
    table = statement.split()[1] if statement.startswith("UPDATE") else statement.split()[2]
    with psycopg.connect(url("postgres")) as backup:
        backup.execute("SET session_replication_role = replica")
        backup.execute(f"CREATE TEMPORARY TABLE kept AS TABLE {table}")
        backup.commit()
        try:
            run_without_triggers(statement)
            return reconciliation_errors()
        finally:
            backup.execute(f"DELETE FROM {table}")
            backup.execute(f"INSERT INTO {table} OVERRIDING SYSTEM VALUE TABLE kept")
