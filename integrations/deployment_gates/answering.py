"""Answer what waits at one CI system."""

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
"""How often a system is asked that does not call by itself."""

MOST_FAILURES: Final = 3
"""After so many in one round the system is left alone for a while."""

log = structlog.get_logger(__name__)


def serve(pk: int) -> None:
    """Ask for new questions where that is our part, and answer those that can be answered."""
    connection = GateConnection.take(pk)
    if connection is None:
        return
    system = known_systems()[connection.system]
    trouble: Away | None = None
    try:
        if system.asks and _is_due(connection):
            for question in system.questions(connection):
                take_question(connection, question)
            connection.looked_at = timezone.now()
            connection.save(update_fields=["looked_at"])
    except Away as away:
        trouble = away
    else:
        trouble = _answer_all(system, connection)
    if trouble:
        log.warning("gate_waits", connection=pk, why=trouble.sentence)
    connection.give_back(trouble)


def _answer_all(system: System, connection: GateConnection) -> Away | None:
    """Look at every question; one that cannot be answered now does not stand before the others."""
    trouble, failures = None, 0
    for request in connection.requests.filter(state=GateState.WAITING).order_by("?"):
        try:
            _look_at(system, connection, request)
        except Away as away:
            trouble, failures = away, failures + 1
            if failures == MOST_FAILURES:
                break
    return trouble


def _is_due(connection: GateConnection) -> bool:
    return connection.looked_at is None or connection.looked_at + ASKS_EVERY <= timezone.now()


def _look_at(system: System, connection: GateConnection, request: GateRequest) -> None:
    """Bring one question forward.

    Raises:
        Away: the system does not answer; whatever it was told is told again.
    """
    if request.expires_at <= timezone.now():
        request.end(GateState.EXPIRED, request.said)
        return
    if not system.is_called(request):
        return  # the job polls; a cancelled one must not use up an approval
    try:
        evaluate_due_requests(request)
        with transaction.atomic(durable=True):
            locked = GateRequest.objects.select_for_update()
            request.refresh_from_db(fields=["has_claimed", "change_request"], from_queryset=locked)
            standing = _last_word(system, request, decide(request))
        if standing.yes is None:
            _say(system, connection, request, text_of(standing))
        else:
            _answer(system, connection, request, standing)
    except Gone as gone:
        with transaction.atomic(durable=True):
            release_approval(request)
            request.end(GateState.EXPIRED, gone.sentence)


def _last_word(system: System, request: GateRequest, standing: Match) -> Match:
    """Turn "not yet" into a no shortly before the system gives up without a word."""
    ends = request.expires_at - system.last_word
    if not system.last_word or standing.yes is not None or timezone.now() < ends:
        return standing
    text = f"{standing.text} {system.title} waits no longer: start the run again after that."
    logged = f"{system.title} stopped waiting before the change request was cleared."
    return replace(standing, yes=False, text=text, logged=logged)


def _answer(
    system: System, connection: GateConnection, request: GateRequest, standing: Match
) -> None:
    text = text_of(standing)
    try:
        system.answer(connection, request, yes=standing.yes is True, text=text)
    except (Away, Gone):
        raise
    except NotDone as refused:
        with transaction.atomic(durable=True):
            release_approval(request)
        raise Away(
            f"{system.title} did not accept the decision for run {request.run}. Check that the "
            f"connection's account may approve deployments to {request.named}. {refused.sentence}"
        ) from refused
    with transaction.atomic(durable=True):
        keep(request, standing, text)


def _say(
    system: System,
    connection: GateConnection,
    request: GateRequest,
    text: str,
) -> None:
    """Tell it how things stand when that has changed, as often as it takes such notes."""
    now = timezone.now()
    is_silent = (
        system.heard_every and request.said_at and request.said_at + system.heard_every <= now
    )
    if text == request.said and not is_silent:
        return
    if request.notes < system.most_notes:
        try:
            system.note(connection, request, text)
        except (Away, Gone):
            raise
        except NotDone as refused:
            log.warning("gate_note_refused", request=request.pk, why=refused.sentence)
        request.notes += 1
    request.said, request.said_at = text, now
    request.save(update_fields=["said", "said_at", "notes"])
