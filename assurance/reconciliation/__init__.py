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

COMPARISONS: Final[Sequence[ReconciliationCheck]] = (
    *log.POPULATIONS,
    *personal_data.POPULATIONS,
    *catalog.POPULATIONS,
    *models_registry.POPULATIONS,
    *releases.POPULATIONS,
    *deployments.POPULATIONS,
)


def reconcile() -> list[ReconciliationResult]:
    """Run all comparisons and return their results.

    Raises:
        DatabaseError: The database is unavailable.
    """
    return [comparison.compare() for comparison in COMPARISONS]
