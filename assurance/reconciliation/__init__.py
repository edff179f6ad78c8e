"""Reconcile the database tables with the audit log. Each module covers one app."""

from collections.abc import Sequence
from typing import Final

from assurance.reconciliation import (
    catalog,
    deployments,
    log,
    models_registry,
    personal_data,
    releases,
)
from assurance.reconciliation.compare import ReconciliationCheck, ReconciliationResult

ALL_RECONCILIATION_CHECKS: Final[Sequence[ReconciliationCheck]] = (
    *log.RECONCILIATION_CHECKS,
    *personal_data.RECONCILIATION_CHECKS,
    *catalog.RECONCILIATION_CHECKS,
    *models_registry.RECONCILIATION_CHECKS,
    *releases.RECONCILIATION_CHECKS,
    *deployments.RECONCILIATION_CHECKS,
)


def reconcile() -> list[ReconciliationResult]:
    """Run all comparisons and return their results.

    Raises:
        DatabaseError: The database is unavailable.
    """
    return [comparison.compare() for comparison in ALL_RECONCILIATION_CHECKS]
