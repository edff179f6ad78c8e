"""Decide a gate request with the clearance check, and store the decision with its event."""

from typing import Any

from django.db.models import Q
from django.utils import timezone

from audit.record import record
from catalog.models import the_portal
from deployments.actions.claim import lock_for_start, start_if_cleared
from deployments.pipeline_runs import assign_to_run, unassign_run
from deployments.queue import models_about_to_go
from integrations.deployment_gates.audit_events import GateEvent
from integrations.deployment_gates.matching import Match, standing_of
from integrations.deployment_gates.models import GateConnection, GateRequest, GateState
from integrations.deployment_gates.registry import known_systems
from integrations.notifications.message import page
from models_registry.last_look import FRESH
from releases.actions.reevaluate import reevaluate
from releases.clearance import check_clearance
from releases.locking import lock_change_request
from releases.models import ChangeRequest
from releases.rows import address_of
from releases.states import BEGUN, GRANTED, OPEN, ChangeRequestState


def evaluate_due_requests(gate_request: GateRequest) -> None:
    """Re-evaluate the request and its competitors if overdue. Call outside a transaction."""
    request = standing_of(gate_request).request
    if request is None:
        return
    due = ChangeRequest.objects.filter(
        Q(state__in=GRANTED) | Q(pk=request.pk, state__in=OPEN),
        environment=request.environment_id,
        check_again_at__lte=timezone.now(),
    )
    for number in due.order_by("number").values_list("number", flat=True):
        reevaluate(number, by=the_portal())


def decide(gate_request: GateRequest) -> Match:
    """Decide in the caller's transaction. Approving starts the deployment and claims the approval."""
    match = standing_of(gate_request)
    request = lock_for_start(match.request.pk) if match.request and match.needs_clearance else None
    if request is not None:
        gate_request.change_request = request
        match = standing_of(
            gate_request
        )  # another run may have taken it while we waited for the lock
        if match.needs_clearance:
            match = _clear(gate_request, request) if match.request == request else Match(match.text)
    if gate_request.state == GateState.WAITING:
        gate_request.change_request = match.request
        gate_request.save(update_fields=["change_request", "has_claimed"])
    return match


def _clear(gate_request: GateRequest, request: ChangeRequest) -> Match:
    clearance = check_clearance(request, is_retry=gate_request.has_claimed)
    if request.state == ChangeRequestState.QUEUED:
        unverified = models_about_to_go(request.pk).exclude(confirmed_at__gt=timezone.now() - FRESH)
        if clearance.granted and unverified.exists():
            return Match(f"{request.label}: A worker is verifying its models.", request)
        start_if_cleared(request, clearance)
        if clearance.granted and request.state not in BEGUN:  # superseded instead of started
            clearance = check_clearance(request)
    if not clearance.granted:
        text = " ".join(clearance.reasons)
        if clearance.blocked_by:
            text += f" See {page(address_of(clearance.blocked_by))} for the blocker."
        if clearance.is_final:
            return Match(text, request, yes=False, logged=clearance.reasons[-1])
        return Match(f"{request.label}: {text}", request)
    if not gate_request.has_claimed:
        gate_request.has_claimed = True
        assign_to_run(request, gate_request.asked_by)
    return Match(f"{request.label} is approved and cleared to deploy.", request, yes=True)


def release_approval(gate_request: GateRequest) -> None:
    """Release the claimed approval, because the CI system did not let the job run."""
    if not gate_request.has_claimed or gate_request.change_request_id is None:
        return
    gate_request.has_claimed = False
    gate_request.save(update_fields=["has_claimed"])
    request = lock_change_request(gate_request.change_request_id)
    if not GateRequest.objects.filter(change_request=request, has_claimed=True).exists():
        unassign_run(request)


def keep(request: GateRequest, match: Match, text: str) -> None:
    """Store the decision sent to the CI system and link the change request it was based on."""
    request.change_request = match.request
    request.end(GateState.APPROVED if match.yes else GateState.REJECTED, text)
    if match.yes and match.request is None:
        return  # the run deploys nothing, so there is no decision to audit
    subject: ChangeRequest | GateConnection = match.request or request.connection
    facts: dict[str, Any] = {
        "system": known_systems()[request.connection.system].title,
        "environment": request.named,
        "link": request.link,
    }
    if match.yes:
        record(GateEvent.OPENED, subject=subject, by=the_portal(), **facts)
        return
    reason = match.logged or match.text
    record(
        GateEvent.REFUSED, subject=subject, by=the_portal(), outcome="denied", why=reason, **facts
    )


def text_of(match: Match) -> str:
    """Return the decision's message followed by the change request's URL."""
    if match.request is None:
        return match.text
    return f"{match.text} {page(address_of(match.request.number))}"
