"""Decide a gate request with the clearance check, and store the decision with its event."""

from datetime import datetime
from typing import Any

from django.db.models import Q, QuerySet
from django.utils import timezone

from audit.recording.record import record
from catalog.models import get_system_user
from common.db.compiled_query import compiled_values
from common.db.nesting import commit_separately
from deployments.actions.claim import lock_for_deployment_start, start_deployment_if_allowed
from deployments.admission.hooks import request_admission
from deployments.lifecycle.pipeline_runs import (
    assign_to_pipeline_run,
    record_waiting_run,
    unassign_pipeline_run,
)
from deployments.lifecycle.queue import enqueue_deployment, get_models_to_deploy
from deployments.runner.image_check import check_images_before_start
from integrations.ci_gates.audit_events import GateEvent
from integrations.ci_gates.matching import GateMatch, match_gate_request
from integrations.ci_gates.models import GateConnection, GateRequest, GateState
from integrations.ci_gates.registry import get_ci_systems
from integrations.outbound.text import build_absolute_url
from models_registry.workers.pre_deployment_check import is_recently_verified
from releases.actions.reevaluate import reevaluate
from releases.changes.list_rows import get_change_request_url
from releases.changes.locking import lock_change_request
from releases.clearance import check_clearance
from releases.models import ChangeRequest
from releases.states import APPROVED_STATES, OPEN_STATES, STARTED_STATES, ChangeRequestState


@commit_separately()
def evaluate_due_requests(gate_request: GateRequest) -> None:
    """Re-evaluate the request and its competitors if overdue, and check its images.

    Call outside a transaction: the requests must be unlocked before the decision locks the environment.
    """
    request = match_gate_request(gate_request).request
    if request is None:
        return
    for (number,) in _load_due_requests(request.pk, request.environment_id, timezone.now()):
        reevaluate(number, by=get_system_user())
    check_images_before_start(request.number)


@compiled_values
def _load_due_requests(
    number: int, environment_id: int, now: datetime
) -> QuerySet[ChangeRequest, Any]:
    due = ChangeRequest.objects.filter(
        Q(state__in=APPROVED_STATES) | Q(pk=number, state__in=OPEN_STATES),
        environment=environment_id,
        check_again_at__lte=now,
    )
    return due.order_by("number").values_list("number")


def decide_gate_request(gate_request: GateRequest, *, uses_callback: bool = True) -> GateMatch:
    """Decide in the caller's transaction. Approving starts the deployment and claims the approval.

    With ``uses_callback``, the caller records the decision once the CI system has accepted it.
    """
    match = match_gate_request(gate_request)
    request = (
        lock_for_deployment_start(match.request.pk)
        if match.request and match.needs_clearance
        else None
    )
    if request is not None:
        gate_request.change_request = request
        match = match_gate_request(
            gate_request
        )  # another run may have taken it while we waited for the lock
        if match.needs_clearance:
            match = (
                _apply_clearance(gate_request, request)
                if match.request == request
                else GateMatch(match.text)
            )
    if gate_request.state != GateState.WAITING:
        return match
    if match.approved is not None and not uses_callback:
        text = format_gate_message(match)
        record_gate_decision(gate_request, match, text, is_locked=match.request == request)
    else:
        gate_request.change_request = match.request
        gate_request.save(update_fields=["change_request", "has_claimed"])
    return match


def _apply_clearance(gate_request: GateRequest, request: ChangeRequest) -> GateMatch:
    record_waiting_run(request)
    clearance = check_clearance(request, is_retry=gate_request.has_claimed)
    if request.state == ChangeRequestState.QUEUED:
        if (
            clearance.granted
            and not request.is_report_only
            and not all(map(is_recently_verified, get_models_to_deploy(request.pk)))
        ):
            enqueue_deployment(request.pk)  # the sweep skips pipeline targets
            return GateMatch(f"{request.label}: A worker is verifying its models.", request)
        start_deployment_if_allowed(request, clearance)
        if (
            clearance.granted and request.state not in STARTED_STATES
        ):  # superseded instead of started
            clearance = check_clearance(request)
    if not clearance.granted:
        text = " ".join(clearance.reasons)
        if clearance.blocked_by:
            url = build_absolute_url(get_change_request_url(clearance.blocked_by))
            text += f" Waiting for {url} to finish."
        if clearance.is_final:
            return GateMatch(text, request, approved=False, audit_text=clearance.reasons[-1])
        return GateMatch(f"{request.label}: {text}", request)
    return _claim_approval(gate_request, request)


def _claim_approval(gate_request: GateRequest, request: ChangeRequest) -> GateMatch:
    """Assign the cleared request to this run, and let the run deploy once the cluster admits its images."""
    if not gate_request.has_claimed:
        gate_request.has_claimed = True
        assign_to_pipeline_run(request, gate_request.asked_by)
    if request.state in STARTED_STATES and (reason := request_admission(request.environment_id)):
        return GateMatch(f"{request.label}: {reason}", request)
    status = "report-only" if request.report_only else "approved"
    return GateMatch(
        f"{request.label} is {status} and may be deployed now.", request, approved=True
    )


def release_approval(gate_request: GateRequest) -> None:
    """Release the claimed approval, because the CI system did not let the job run."""
    if not gate_request.has_claimed or gate_request.change_request_id is None:
        return
    gate_request.has_claimed = False
    gate_request.save(update_fields=["has_claimed"])
    request = lock_change_request(gate_request.change_request_id)
    if not GateRequest.objects.filter(change_request=request, has_claimed=True).exists():
        unassign_pipeline_run(request)


def record_gate_decision(
    request: GateRequest, match: GateMatch, text: str, *, is_locked: bool = False
) -> None:
    """Store the decision sent to the CI system and link the change request it was based on."""
    request.change_request = match.request
    request.end(GateState.APPROVED if match.approved else GateState.REJECTED, text)
    if match.approved and match.request is None:
        return  # the run deploys nothing, so there is no decision to audit
    if match.request is not None and not is_locked:
        lock_change_request(match.request.pk)  # before its audit stream
    subject: ChangeRequest | GateConnection = match.request or request.connection
    facts: dict[str, Any] = {
        "system": get_ci_systems()[request.connection.system].title,
        "environment": request.named,
        "link": request.link,
    }
    if match.approved:
        record(GateEvent.OPENED, subject=subject, by=get_system_user(), **facts)
        return
    reason = match.audit_text or match.text
    record(
        GateEvent.REFUSED,
        subject=subject,
        by=get_system_user(),
        outcome="denied",
        why=reason,
        **facts,
    )


def format_gate_message(match: GateMatch) -> str:
    """Return the decision's message followed by the change request's URL."""
    if match.request is None:
        return match.text
    return f"{match.text} {build_absolute_url(get_change_request_url(match.request.number))}"
