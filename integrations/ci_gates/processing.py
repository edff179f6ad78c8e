"""Process the pending gate requests of one CI connection."""

from dataclasses import replace
from datetime import timedelta
from typing import Final

import structlog
from django.db import transaction
from django.utils import timezone

from integrations.ci_gates.actions.record_gate_request import record_gate_request
from integrations.ci_gates.base import CiSystemAdapter, JobState
from integrations.ci_gates.decisions import (
    decide_gate_request,
    evaluate_due_requests,
    format_gate_message,
    record_gate_decision,
    release_approval,
)
from integrations.ci_gates.matching import GateMatch
from integrations.ci_gates.models import GateConnection, GateRequest, GateState
from integrations.ci_gates.outcomes import poll_outcomes
from integrations.ci_gates.registry import get_ci_systems
from integrations.outbound.client import EndpointGone, IntegrationError, TransientError

POLL_INTERVAL: Final = timedelta(seconds=30)
"""The polling interval for systems that do not send webhooks."""

MAX_FAILURES: Final = 3
"""After this many failures in one pass, back off from the system."""

log = structlog.get_logger(__name__)


def process_gate_connection(pk: int) -> None:
    """Poll for new gate requests if necessary, and send the decisions that are available."""
    connection = GateConnection.acquire_lease(pk)
    if connection is None:
        return
    system = get_ci_systems()[connection.system]
    failure: TransientError | None = None
    try:
        if system.reports_outcome and _is_poll_due(connection):
            poll_outcomes(system, connection)
        if system.is_polled and _is_poll_due(connection):
            for gate_input in system.fetch_pending_requests(connection):
                record_gate_request(connection, gate_input)
            connection.looked_at = timezone.now()
            connection.save(update_fields=["looked_at"])
    except IntegrationError as error:
        failure = error if isinstance(error, TransientError) else TransientError(error.message)
    else:
        failure = _process_pending_requests(system, connection)
    if failure:
        log.warning("gate_waits", connection=pk, why=failure.message)
    connection.release_lease(failure)


def _process_pending_requests(
    system: CiSystemAdapter, connection: GateConnection
) -> TransientError | None:
    """Process all pending requests in random order, so that a failing one blocks no others."""
    failure, failures = None, 0
    for request in connection.requests.filter(state=GateState.WAITING).order_by("?"):
        try:
            _process_request(system, connection, request)
        except TransientError as error:
            failure, failures = error, failures + 1
            if failures == MAX_FAILURES:
                break
    return failure


def _is_poll_due(connection: GateConnection) -> bool:
    return connection.looked_at is None or connection.looked_at + POLL_INTERVAL <= timezone.now()


def _process_request(
    system: CiSystemAdapter, connection: GateConnection, request: GateRequest
) -> None:
    """Send a decision or a progress update for one gate request.

    Raises:
        TransientError: the system is unavailable. The message is sent again later.
    """
    if request.expires_at <= timezone.now():
        request.end(GateState.EXPIRED, request.said)
        return
    if not system.uses_callback(request):
        return  # the job polls; a canceled job must not use up an approval
    job_state = JobState.UNKNOWN
    try:
        if request.has_claimed:  # an approval may have arrived, although its response did not
            job_state = system.fetch_job_state(connection, request)
        if job_state is JobState.STARTED:
            _record_lost_approval(request)
            return
        evaluate_due_requests(request)
        with transaction.atomic(durable=True):
            locked = GateRequest.objects.select_for_update()
            request.refresh_from_db(fields=["has_claimed", "change_request"], from_queryset=locked)
            match = _reject_before_timeout(system, request, decide_gate_request(request))
        if match.approved is None:
            _send_progress(system, connection, request, format_gate_message(match))
        else:
            _send_decision(system, connection, request, match)
    except EndpointGone as error:
        if job_state is JobState.WAITING:
            return  # it takes no decision, but can still start, so it keeps the approval
        with transaction.atomic(durable=True):
            release_approval(request)
            request.end(GateState.EXPIRED, error.message)


@transaction.atomic(durable=True)
def _record_lost_approval(request: GateRequest) -> None:
    """The job was cleared when it claimed the approval. A later freeze cannot hold it back."""
    match = GateMatch("The job has started.", request.change_request, approved=True)
    record_gate_decision(request, match, format_gate_message(match))


def _reject_before_timeout(
    system: CiSystemAdapter, request: GateRequest, match: GateMatch
) -> GateMatch:
    """Reject a pending request shortly before the CI system would time out silently."""
    deadline = request.expires_at - system.reject_before_timeout
    if not system.reject_before_timeout or match.approved is not None or timezone.now() < deadline:
        return match
    text = (
        f"{match.text} {system.title} is about to time out. Restart the run once this is resolved."
    )
    logged = f"{system.title} stopped waiting before the change request was cleared."
    return replace(match, approved=False, text=text, audit_text=logged)


def _send_decision(
    system: CiSystemAdapter, connection: GateConnection, request: GateRequest, match: GateMatch
) -> None:
    text = format_gate_message(match)
    try:
        system.send_decision(connection, request, approved=match.approved is True, text=text)
    except TransientError, EndpointGone:
        raise
    except IntegrationError as error:
        with transaction.atomic(durable=True):
            release_approval(request)
        raise TransientError(
            f"{system.title} did not accept the decision for run {request.run}. Check that the "
            f"connection's account may approve deployments to {request.named}. {error.message}"
        ) from error
    with transaction.atomic(durable=True):
        record_gate_decision(request, match, text)


def _send_progress(
    system: CiSystemAdapter,
    connection: GateConnection,
    request: GateRequest,
    text: str,
) -> None:
    """Send a progress update if the status changed, within the system's limit on updates."""
    now = timezone.now()
    needs_keepalive = (
        system.keepalive_interval
        and request.said_at
        and request.said_at + system.keepalive_interval <= now
    )
    if text == request.said and not needs_keepalive:
        return
    if request.notes < system.max_progress_updates:
        try:
            system.send_progress(connection, request, text)
        except TransientError, EndpointGone:
            raise
        except IntegrationError as error:
            log.warning("gate_note_refused", request=request.pk, why=error.message)
        request.notes += 1
    request.said, request.said_at = text, now
    request.save(update_fields=["said", "said_at", "notes"])
