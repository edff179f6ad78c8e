"""What is unknown after a report-only deployment of a version that has no release."""

from collections.abc import Collection
from datetime import datetime
from typing import Final

from catalog.models import Environment
from deployments.models import Target
from deployments.observation.location import get_watched_location

UNREGISTERED_MESSAGE: Final = (
    "A version without a release was deployed in report-only mode, so the live state is unknown. "
    "Deploy a release, or send a snapshot."
)


def may_run_unregistered(
    environment: Environment, deployed_at: Collection[datetime | None]
) -> bool:
    """Return whether such a version may have replaced anything that was deployed at these times.

    It may also be all that runs. In a watched cluster, it shows as drift instead.
    """
    target: Target | None = getattr(environment, "target", None)
    if target is None or target.unregistered_at is None or get_watched_location(target):
        return False
    return not deployed_at or any(at is None or at < target.unregistered_at for at in deployed_at)
