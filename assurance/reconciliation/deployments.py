"""Reconcile deployments with their audit events."""

from collections.abc import Sequence
from typing import Final

from assurance.reconciliation.catalog import select_streams
from assurance.reconciliation.compare import (
    FollowUpCheck,
    InvariantCheck,
    PrecedenceCheck,
    ReconciliationCheck,
    RowCountCheck,
)
from assurance.rules import approved_before_deployment
from deployments.audit_events import DeploymentEvent
from deployments.manual_fixes.audit_events import ManualFixEvent
from deployments.manual_fixes.models import ManualFix
from deployments.models import Cluster, Deployment, DeploymentState
from releases.audit_events import ReleaseEvent
from releases.states import OPEN_STATES

_STARTED: Final = (DeploymentEvent.STARTED, DeploymentEvent.REPORT_ONLY_STARTED)

# Expired requests are closed within minutes, so one that is still open a day later is an error.
_MAY_STILL_BE_DEPLOYED: Final = f"""
SELECT 'change-request/' || number FROM releases_changerequest
WHERE state IN ({", ".join(f"'{state}'" for state in sorted(OPEN_STATES))})
    AND coalesce(expires_at, 'infinity') > clock_timestamp() - interval '1 day'
"""

_CLUSTER_NOT_REMOVED: Final = f"""NOT EXISTS (
    SELECT FROM entries removal
    WHERE removal.stream = e.stream AND removal.type = '{DeploymentEvent.CLUSTER_REMOVED}'
)"""

RECONCILIATION_CHECKS: Final[Sequence[ReconciliationCheck]] = [
    RowCountCheck(
        "Clusters",
        lambda: select_streams(Cluster.objects.all(), "cluster"),
        [DeploymentEvent.CLUSTER_CREATED],
        where=_CLUSTER_NOT_REMOVED,
    ),
    RowCountCheck(
        "Deployments",
        lambda: select_streams(Deployment.objects.all(), "change-request", "change_request_id"),
        _STARTED,
    ),
    RowCountCheck(
        "Finished deployments",
        lambda: select_streams(
            Deployment.objects.filter(
                state__in=[
                    DeploymentState.SUCCEEDED,
                    DeploymentState.FAILED,
                    DeploymentState.ERRORED,
                ]
            ),
            "change-request",
            "change_request_id",
        ),
        [DeploymentEvent.SUCCEEDED, DeploymentEvent.FAILED, DeploymentEvent.ERRORED],
    ),
    RowCountCheck(
        "Manual fixes",
        lambda: select_streams(ManualFix.objects.all(), "environment", "environment_id"),
        [ManualFixEvent.RECORDED],
    ),
    RowCountCheck(
        "Reviews of manual fixes",
        lambda: select_streams(
            ManualFix.objects.exclude(reviewed_at=None), "environment", "environment_id"
        ),
        [ManualFixEvent.REVIEWED],
    ),
    InvariantCheck(
        "Deployments approved before they started", approved_before_deployment.CASES_SQL
    ),
    PrecedenceCheck(
        "Deployed change requests that have a deployment",
        event=ReleaseEvent.DEPLOYED,
        needs=_STARTED,
    ),
    FollowUpCheck(
        "Approved change requests that were deployed, were closed or are still open",
        event=ReleaseEvent.ALL_RULES_MET,
        then=[
            *_STARTED,
            ReleaseEvent.REJECTED,
            ReleaseEvent.EXPIRED,
            ReleaseEvent.START_MISSED,
            ReleaseEvent.WITHDRAWN,
            ReleaseEvent.SUPERSEDED,
        ],
        unless=_MAY_STILL_BE_DEPLOYED,
    ),
]
