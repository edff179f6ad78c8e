"""A request to adopt the live state ends with its finding."""

from typing import Final

from django.db import transaction

from catalog.models import Environment, User, get_system_user
from common.governance import Safeguard, governed
from models_registry.models import Finding
from releases.actions.submit import open_change_request
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_change_request
from releases.models import ChangeRequest, Release
from releases.states import REEVALUATED_STATES, ChangeRequestTransition
from releases.workflow.transitions import apply_transition

ADOPTION_KEY: Final = "adoption"
"""The fact with the request's number. It does not identify the problem."""


@governed(Safeguard.AUTHOR_RESPONSIBLE)
@transaction.atomic(durable=True)
def submit_adoption(
    finding: Finding, release: Release, environment: Environment, *, reason: str, by: User
) -> ChangeRequest:
    """Submit the request. One for CI's own release outlives the finding, as a pipeline may wait for it."""
    request = open_change_request(release, environment, reason=reason, by=by)
    if release.sealed_by.is_person:
        finding.refresh_from_db(fields=["facts"])
        finding.facts[ADOPTION_KEY] = request.number
        finding.save(update_fields=["facts"])
    return request


def supersede_adoption(finding: Finding) -> None:
    """End the open request of a resolved finding. The caller has locked the environment."""
    requests = ChangeRequest.objects.filter(state__in=REEVALUATED_STATES)
    number = finding.facts.get(ADOPTION_KEY)
    if number and requests.select_for_update(no_key=True).filter(pk=number).exists():
        apply_transition(
            lock_change_request(number),
            ChangeRequestTransition.SUPERSEDE,
            ReleaseEvent.SUPERSEDED,
            by=get_system_user(),
            by_request="a later change to the environment",
        )
