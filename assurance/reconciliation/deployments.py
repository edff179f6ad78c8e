"""Reconcile deployments with their audit events."""

from collections.abc import Sequence
from typing import Final

from assurance.reconciliation.catalog import in_stream
from assurance.reconciliation.compare import Kept, Population, Precedence, Reconciliation, Sequel
from assurance.rules import approved_first
from deployments.audit_events import DeploymentEvent
from deployments.models import Cluster, Deployment, DeploymentState
from releases.audit_events import ReleaseEvent
from releases.states import OPEN

# Expired requests are closed within minutes, so one that is still open a day later is an error.
_MAY_STILL_BE_DEPLOYED: Final = f"""
SELECT 'change-request/' || number FROM releases_changerequest
WHERE state IN ({", ".join(f"'{state}'" for state in sorted(OPEN))})
    AND coalesce(expires_at, 'infinity') > clock_timestamp() - interval '1 day'
"""

POPULATIONS: Final[Sequence[Reconciliation]] = [
    Population(
        "Clusters",
        lambda: in_stream(Cluster.objects.all(), "cluster"),
        [DeploymentEvent.CLUSTER_CREATED],
    ),
    Population(
        "Deployments",
        lambda: in_stream(Deployment.objects.all(), "change-request", "change_request_id"),
        [DeploymentEvent.STARTED],
    ),
    Population(
        "Finished deployments",
        lambda: in_stream(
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
    Kept("Deployments approved before they started", approved_first.CASES),
    Precedence(
        "Deployed change requests that have a deployment",
        event=ReleaseEvent.DEPLOYED,
        needs=DeploymentEvent.STARTED,
    ),
    Sequel(
        "Approved change requests that were deployed, were closed or are still open",
        event=ReleaseEvent.ALL_RULES_MET,
        then=[
            DeploymentEvent.STARTED,
            ReleaseEvent.REJECTED,
            ReleaseEvent.EXPIRED,
            ReleaseEvent.START_MISSED,
            ReleaseEvent.WITHDRAWN,
            ReleaseEvent.SUPERSEDED,
        ],
        unless=_MAY_STILL_BE_DEPLOYED,
    ),
]
