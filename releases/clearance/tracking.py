"""Stored clearance of a request that has started and waits for a person or a pipeline to deploy it.

Such a request keeps ``held_by`` and ``check_again_at`` up to date, like an open one. The verdict and the
request's page read them; nothing is ever deployed because of them.
"""

from releases.clearance.check import Clearance, check_clearance
from releases.models import ChangeRequest
from releases.reasons import Effect
from releases.reasons.stored import replace_reasons
from releases.states import ChangeRequestState


def store_clearance(change_request: ChangeRequest, clearance: Clearance) -> None:
    """Store the result on a locked request, with the time at which to check again."""
    replace_reasons(change_request, Effect.WAIT, clearance.causes)
    if clearance.evaluation:
        change_request.check_again_at = clearance.evaluation.next_check_at
    change_request.save(update_fields=["reasons", "held_by", "check_again_at"])


def refresh_clearance(change_request: ChangeRequest) -> None:
    """Check a locked request again if it waits for its deployer; do nothing for any other."""
    if change_request.state == ChangeRequestState.DEPLOYING and change_request.check_again_at:
        store_clearance(change_request, check_clearance(change_request))
