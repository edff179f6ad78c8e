"""Timeouts and grace periods for Kubernetes deployments."""

from datetime import timedelta

from django.conf import settings

from deployments.clients.cluster import ClusterAccessDenied, ClusterRejected
from deployments.executors.work import Work

VERIFY_GRACE_SECONDS = 30
"""Seconds allowed for old pods to terminate and for nodes to report the new digests."""
ROLLBACK_GRACE_SECONDS = 5
"""Seconds in which a restored workload may still report the failure of the release that it replaces."""
MAX_ROLLBACK_SECONDS = 300
"""Limits the wait for a restored workload, because the environment accepts no other change meanwhile."""


def get_start_grace_period() -> timedelta:
    """Return how long a new pod may fail to start before its rollout counts as failed."""
    return timedelta(seconds=settings.CARRY_OUT_PATIENCE_SECONDS)


def get_stability_period() -> timedelta:
    """Return how long new pods must stay ready before their rollout is complete."""
    return timedelta(seconds=settings.CARRY_OUT_STEADY_SECONDS)


def should_retry(work: Work, error: ClusterRejected) -> bool:
    """Return whether to retry an authorization error because the deployment is partly applied.

    Before anything is applied, 401 and 403 are final. Afterwards they may come from an API server
    that has just restarted, and failing would leave the cluster between two releases.
    """
    return (
        isinstance(error, ClusterAccessDenied)
        and work.may_have_applied
        and not work.is_past_deadline
    )
