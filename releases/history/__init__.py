"""What happened to content, identified by digest, in one environment.

Rollbacks, standard changes and automatic reactions are classified here. Version labels, release names and
the kind that a requester claims play no part.
"""

from releases.history.outcomes import Outcome, Outcomes
from releases.history.timeline import Deployed, Timeline, check_rollback

__all__ = ["Deployed", "Outcome", "Outcomes", "Timeline", "check_rollback"]
