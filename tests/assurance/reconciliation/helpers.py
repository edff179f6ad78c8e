"""Change rows behind Gatehouse's back, and read what reconciliation reports."""

import psycopg

from assurance.reconciliation import reconcile
from tests.support.audit_log import url


def execute_without_triggers(statement):
    with psycopg.connect(url("postgres")) as superuser:
        superuser.execute("SET session_replication_role = replica")
        superuser.execute(statement)


def get_mismatches():
    return [item.sentence for item in reconcile() if not item.ok]


def get_only_mismatch():
    [message] = get_mismatches()
    return message
