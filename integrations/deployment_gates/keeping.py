"""Keep an answer with its event, in the caller's transaction."""

from typing import Any

from audit.record import record
from catalog.models import the_portal
from integrations.deployment_gates.audit_events import GateEvent
from integrations.deployment_gates.matching import Match, standing_of
from integrations.deployment_gates.models import GateConnection, GateRequest, GateState
from integrations.deployment_gates.registry import known_systems
from integrations.notifications.message import page
from releases.models import ChangeRequest
from releases.rows import address_of


def settled(question: GateRequest) -> Match:
    """Return how it stands; before a yes the change request is this run's, and no other run gets it."""
    standing = standing_of(question)
    if standing.yes and standing.request:
        ChangeRequest.objects.select_for_update(no_key=True).get(pk=standing.request.pk)
        standing = standing_of(question)
        question.has_claimed = standing.yes is True
    if question.has_claimed or question.change_request != standing.request:
        question.change_request = standing.request
        question.save(update_fields=["change_request", "has_claimed"])
    return standing


def keep(request: GateRequest, standing: Match, text: str) -> None:
    """Write down what the system was told, and on whose strength."""
    request.change_request = standing.request
    request.end(GateState.APPROVED if standing.yes else GateState.REJECTED, text)
    if standing.yes and standing.request is None:
        return  # nothing is deployed by it, so nothing was decided
    subject: ChangeRequest | GateConnection = standing.request or request.connection
    facts: dict[str, Any] = {
        "system": known_systems()[request.connection.system].title,
        "environment": request.named,
        "link": request.link,
    }
    if standing.yes:
        record(GateEvent.OPENED, subject=subject, by=the_portal(), **facts)
        return
    why = standing.text
    record(GateEvent.REFUSED, subject=subject, by=the_portal(), outcome="denied", why=why, **facts)


def text_of(standing: Match) -> str:
    """Return the sentence with the page that it leads to."""
    if standing.request is None:
        return standing.text
    return f"{standing.text} {page(address_of(standing.request.number))}"
