"""How long a carry-out waits for what."""

from datetime import timedelta

from django.conf import settings

from deployments.clients.cluster import ClusterRefused, NotAllowed
from deployments.executors.work import Work

PATIENCE_VERIFY = 30
"""Seconds in which the last old pods may go and the nodes may report what the new ones run."""
GRACE_BACK = 5
"""Seconds in which a restored workload may still report the failure of the release that it replaces."""
MAX_ROLLBACK_SECONDS = 300
"""Limits the wait for a restored workload, because the environment accepts no other change meanwhile."""


def patience() -> timedelta:
    """Return for how long a new pod may be unable to start before its rollout counts as failed."""
    return timedelta(seconds=settings.CARRY_OUT_PATIENCE_SECONDS)


def steady() -> timedelta:
    """Return for how long new pods must stay ready before their rollout is done."""
    return timedelta(seconds=settings.CARRY_OUT_STEADY_SECONDS)


def may_pass(work: Work, refusal: ClusterRefused) -> bool:
    """Return whether a refusal is to be tried again, since what it stops is half done.

    Before anything was applied, 401 and 403 are what they say. Afterwards they may be those of an API server
    that has just started, and to believe them would leave a cluster between two releases.
    """
    return isinstance(refusal, NotAllowed) and work.has_changed_something and not work.out_of_time
