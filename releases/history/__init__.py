"""What happened to content, identified by digest, in one environment.

Rollbacks, standard changes and automatic reactions are classified here. Version labels, release names and
the kind that a requester claims play no part.
"""

from releases.history.outcomes import VersionOutcomes
from releases.history.stored_changes import DeployedChange
from releases.history.timeline import DeploymentHistory

__all__ = ["DeployedChange", "DeploymentHistory", "VersionOutcomes"]
