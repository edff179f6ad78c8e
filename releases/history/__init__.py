"""What happened to content, identified by digest, in one environment.

Rollbacks, standard changes and automatic reactions are classified here. Version labels, release names and
the kind that a requester claims play no part.
"""

from releases.history.outcomes import VersionOutcomes
from releases.history.timeline import (
    DeployedChange,
    DeploymentHistory,
    find_rollback_values,
    has_failed_since_last_success,
)

__all__ = [
    "DeployedChange",
    "DeploymentHistory",
    "VersionOutcomes",
    "find_rollback_values",
    "has_failed_since_last_success",
]
