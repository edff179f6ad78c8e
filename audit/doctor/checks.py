"""Run all doctor checks in report order."""

from collections.abc import Callable, Sequence

from django.db import connection, transaction

from audit.doctor.contents import check_entries, check_queue, check_streams
from audit.doctor.privacy import check_personal_data
from audit.doctor.protections import (
    check_audited_tables,
    check_durability,
    check_functions,
    check_triggers,
)
from audit.doctor.results import DoctorResult
from audit.doctor.roles import (
    check_connection,
    check_ownership,
    check_privileges,
    check_roles,
    check_writers,
)
from audit.doctor.tree import check_sealing, check_tree

DOCTOR_CHECKS: Sequence[Callable[[], DoctorResult]] = (
    check_roles,
    check_connection,
    check_writers,
    check_ownership,
    check_privileges,
    check_triggers,
    check_functions,
    check_audited_tables,
    check_durability,
    check_streams,
    check_queue,
    check_entries,
    check_tree,
    check_sealing,
    check_personal_data,
)


def run_doctor_checks() -> list[DoctorResult]:
    with transaction.atomic(), connection.cursor() as cursor:
        # Checking a large log takes longer than the default statement timeout allows.
        cursor.execute("SET LOCAL statement_timeout = '10min'")
        return [check() for check in DOCTOR_CHECKS]
