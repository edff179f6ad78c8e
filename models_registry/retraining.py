"""Process a retraining request: start the run once, then poll its status."""

import time
from collections.abc import Callable
from datetime import timedelta
from typing import TypeVar

from django.conf import settings
from django.utils import timezone

from audit.webhooks import SecretUnreadable
from catalog.secrets.store import read_secret
from common.leases import LeaseLost
from models_registry.actions import carry_out_retraining as steps
from models_registry.clients.secrets import trigger_ref
from models_registry.clients.triggers.port import (
    Begun,
    Found,
    Order,
    ToolAway,
    ToolRefused,
    ToolSilent,
    Trigger,
)
from models_registry.clients.triggers.registry import TOOLS
from models_registry.models import RetrainingRequest
from models_registry.work import holder_name

Answer = TypeVar("Answer")


def see_to(request_id: int) -> bool:
    """Run the request's next step, and return whether this worker processed it."""
    holder = holder_name()
    request = steps.claim_retraining(request_id, holder=holder)
    if request is None:
        return False
    try:
        _see_to(request, TOOLS[request.trigger.kind], holder)
    except LeaseLost:
        return False
    return True


def _see_to(request: RetrainingRequest, tool: Trigger, holder: str) -> None:
    try:
        job = order_of(request)
    except ToolRefused as error:
        # Nothing was sent in this attempt, but an earlier attempt may still need to be looked up.
        steps.note_no_answer(request, error.sentence, holder=holder)
        return
    if request.triggered_at is not None:
        _look(request, tool, job, holder)
    elif request.called_at is not None:
        _find(request, tool, job, holder)
    else:
        _begin(request, tool, job, holder)


def order_of(request: RetrainingRequest) -> Order:
    """Build the training job for a request.

    Raises:
        ToolRejected: The secret cannot be read.
    """
    trigger = request.trigger
    try:
        secret = read_secret(trigger_ref(trigger))
    except SecretUnreadable as error:
        raise ToolRefused(str(error)) from error
    return Order(
        own_id=request.own_id,
        model=request.model.name,
        address=trigger.address,
        ref=trigger.ref,
        secret=secret,
        parameters=trigger.parameters,
        expires_at=request.expires_at.isoformat().replace("+00:00", "Z"),
    )


def _begin(
    request: RetrainingRequest, tool: Trigger, job: Order, holder: str, *, is_first: bool = True
) -> None:
    """Start the run. ``is_first`` means that no earlier call can have started one."""
    steps.note_call(request, holder=holder)
    recorded_at = time.monotonic()
    try:
        _refuse_late(recorded_at)
        run_ref = _asked(tool, lambda: tool.begin(job))
    except ToolRefused as error:
        steps.fail_retraining(request, error.sentence, is_unsent=is_first, holder=holder)
    except ToolAway as error:
        steps.note_no_answer(
            request, error.sentence, wait=error.wait, is_unsent=is_first, holder=holder
        )
    except ToolSilent as error:
        steps.note_no_answer(request, error.sentence, wait=error.wait, holder=holder)
    else:
        steps.note_begun(request, run_ref, looks=tool.looks, holder=holder)


def _refuse_late(recorded_at: float) -> None:
    """Stop a worker that stalled after recording its call, because another may have taken over.

    Raises:
        LeaseLost: Half of the lease has elapsed.
    """
    if time.monotonic() - recorded_at > settings.RETRAINING_LEASE_SECONDS / 2:
        raise LeaseLost("The worker stalled between recording the call and making it.")


def _find(request: RetrainingRequest, tool: Trigger, job: Order, holder: str) -> None:
    """Determine the outcome of an earlier call that has no recorded result."""
    lookup = _found(request, tool, job, holder)
    if lookup is None:
        return
    if lookup.begun is not None:
        steps.note_begun(request, lookup.begun, looks=tool.looks, holder=holder)
        return
    called = request.called_at or timezone.now()
    visible_by = called + timedelta(seconds=settings.RETRAINING_SETTLE_SECONDS)
    if not tool.repeats and timezone.now() < visible_by:
        message = (
            f"Checking again shortly whether {tool.name} started the run. New runs can take time "
            "to appear."
        )
        steps.leave_alone(request, message, until=visible_by, holder=holder)
    elif lookup.doubt:
        steps.doubt(request, lookup.doubt, holder=holder)
    else:
        # A tool without polling only confirms that a retry is safe, not that no run started.
        _begin(request, tool, job, holder, is_first=tool.looks)


def _found(request: RetrainingRequest, tool: Trigger, job: Order, holder: str) -> Found | None:
    since = request.called_at or request.requested_at
    try:
        return _asked(tool, lambda: tool.find(job, since))
    except ToolRefused as error:
        return Found(doubt=error.sentence)
    except (ToolAway, ToolSilent) as error:
        steps.note_no_answer(request, error.sentence, wait=error.wait, holder=holder)
        return None


def _look(request: RetrainingRequest, tool: Trigger, job: Order, holder: str) -> None:
    run_ref = Begun(request.run_id, request.run_url)
    try:
        if not run_ref.run_id and tool.looks:
            since = request.called_at or request.requested_at
            run_ref = _asked(tool, lambda: tool.find(job, since)).begun or run_ref
        if not run_ref.run_id and tool.looks:
            message = f"{tool.name} did not return a run ID. Waiting for the new version in MLflow."
            until = timezone.now() + timedelta(seconds=steps.LONGEST_PAUSE)
            steps.leave_alone(request, message, until=until, holder=holder)
            return
        status = _asked(tool, lambda: tool.look(job, run_ref))
    except (ToolRefused, ToolAway, ToolSilent) as error:
        steps.note_no_answer(request, error.sentence, wait=error.wait, holder=holder)
        return
    steps.note_seen(request, status, looks=tool.looks, holder=holder)


def _asked(tool: Trigger, call: Callable[[], Answer]) -> Answer:
    """Call the tool, converting errors from a malformed response to ``ToolOutcomeUnknown``."""
    try:
        return call()
    except (AttributeError, KeyError, TypeError, ValueError) as error:
        raise ToolSilent(f"{tool.name} returned JSON in an unexpected format.") from error
