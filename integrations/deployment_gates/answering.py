"""Process the pending gate requests of one CI connection."""

from dataclasses import replace
from datetime import timedelta
from typing import Final

import structlog
from django.db import transaction
from django.utils import timezone

from integrations.calling import Away, Gone, NotDone
from integrations.deployment_gates.actions.take_question import take_question
from integrations.deployment_gates.keeping import (
    decide,
    evaluate_due_requests,
    keep,
    release_approval,
    text_of,
)
from integrations.deployment_gates.matching import Match
from integrations.deployment_gates.models import GateConnection, GateRequest, GateState
from integrations.deployment_gates.registry import known_systems
from integrations.deployment_gates.system import System

ASKS_EVERY: Final = timedelta(seconds=30)
"""The polling interval for systems that do not send webhooks."""

MOST_FAILURES: Final = 3
"""After this many failures in one pass, back off from the system."""

log = structlog.get_logger(__name__)


def serve(pk: int) -> None:
    """Poll for new gate requests if necessary, and send the decisions that are available."""
    connection = GateConnection.take(pk)
    if connection is None:
        return
    system = known_systems()[connection.system]
    failure: Away | None = None
    try:
        if system.asks and _is_due(connection):
            for gate_input in system.questions(connection):
                take_question(connection, gate_input)
            connection.looked_at = timezone.now()
            connection.save(update_fields=["looked_at"])
    except Away as error:
        failure = error
    else:
        failure = _answer_all(system, connection)
    if failure:
        log.warning("gate_waits", connection=pk, why=failure.sentence)
    connection.give_back(failure)


def _answer_all(system: System, connection: GateConnection) -> Away | None:
    """Process all pending requests in random order, so that a failing one blocks no others."""
    failure, failures = None, 0
    for request in connection.requests.filter(state=GateState.WAITING).order_by("?"):
        try:
            _look_at(system, connection, request)
        except Away as error:
            failure, failures = error, failures + 1
            if failures == MOST_FAILURES:
                break
    return failure


def _is_due(connection: GateConnection) -> bool:
    return connection.looked_at is None or connection.looked_at + ASKS_EVERY <= timezone.now()


def _look_at(system: System, connection: GateConnection, request: GateRequest) -> None:
    """Send a decision or a progress update for one gate request.

    Raises:
        TransientError: the system is unavailable. The message is sent again later.
    """
    if request.expires_at <= timezone.now():
        request.end(GateState.EXPIRED, request.said)
        return
    if not system.is_called(request):
        return  # the job polls; a canceled job must not use up an approval
    try:
        evaluate_due_requests(request)
        with transaction.atomic(durable=True):
            locked = GateRequest.objects.select_for_update()
            request.refresh_from_db(fields=["has_claimed", "change_request"], from_queryset=locked)
            match = _last_word(system, request, decide(request))
        if match.yes is None:
            _say(system, connection, request, text_of(match))
        else:
            _answer(system, connection, request, match)
    except Gone as error:
        with transaction.atomic(durable=True):
            release_approval(request)
            request.end(GateState.EXPIRED, error.sentence)


def _last_word(system: System, request: GateRequest, match: Match) -> Match:
    """Reject a pending request shortly before the CI system would time out silently."""
    deadline = request.expires_at - system.last_word
    if not system.last_word or match.yes is not None or timezone.now() < deadline:
        return match
    text = (
        f"{match.text} {system.title} is about to time out. Restart the run once this is resolved."
    )
    logged = f"{system.title} stopped waiting before the change request was cleared."
    return replace(match, yes=False, text=text, logged=logged)


def _answer(system: System, connection: GateConnection, request: GateRequest, match: Match) -> None:
    text = text_of(match)
    try:
        system.answer(connection, request, yes=match.yes is True, text=text)
    except (Away, Gone):
        raise
    except NotDone as error:
        with transaction.atomic(durable=True):
            release_approval(request)
        raise Away(
            f"{system.title} did not accept the decision for run {request.run}. Check that the "
            f"connection's account may approve deployments to {request.named}. {error.sentence}"
        ) from error
    with transaction.atomic(durable=True):
        keep(request, match, text)


def _say(
    system: System,
    connection: GateConnection,
    request: GateRequest,
    text: str,
) -> None:
    """Send a progress update if the status changed, within the system's limit on updates."""
    now = timezone.now()
    needs_keepalive = (
        system.heard_every and request.said_at and request.said_at + system.heard_every <= now
    )
    if text == request.said and not needs_keepalive:
        return
    if request.notes < system.most_notes:
        try:
            system.note(connection, request, text)
        except (Away, Gone):
            raise
        except NotDone as error:
            log.warning("gate_note_refused", request=request.pk, why=error.sentence)
        request.notes += 1
    request.said, request.said_at = text, now
    request.save(update_fields=["said", "said_at", "notes"])
