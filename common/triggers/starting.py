"""Start a run at most once, even if the worker crashes.

The attempt is recorded before the call. A worker that finds such a record looks for the run first.
"""

import time
from collections.abc import Callable
from datetime import datetime

from django.utils import timezone

from common.leases import LeaseLost
from common.triggers.base import (
    Job,
    RunLookup,
    RunRef,
    RunStatus,
    Trigger,
    TriggerError,
    TriggerOutcomeUnknown,
    TriggerRejected,
    TriggerUnavailable,
)


class RunNotVisible(TriggerError):
    """An earlier call may have started a run that the tool does not list yet."""


class StartUnknown(TriggerError):
    """The tool cannot tell whether an earlier call started the run. A person has to look."""


def start_once(
    tool: Trigger,
    job: Job,
    *,
    called_at: datetime | None,
    record_call: Callable[[], None],
    lease_seconds: float,
    settle_seconds: float,
) -> RunRef:
    """Return the run that an earlier call started, or else start it.

    Args:
        called_at: When the last call without a recorded result was made.
        record_call: Commits the time of this call, and renews the lease.
        settle_seconds: How long a new run can take to appear in the tool.

    Raises:
        TriggerError: No run is known yet.
        LeaseLost: Another worker may have taken over.
    """
    if called_at and (run := _find_earlier_run(tool, job, called_at, settle_seconds)):
        return run
    renewed_at = time.monotonic()
    record_call()
    if time.monotonic() - renewed_at > lease_seconds / 2:
        raise LeaseLost("The worker stalled between recording the call and making it.")
    try:
        return _call_tool(tool, lambda: tool.begin(job))
    except (TriggerRejected, TriggerUnavailable) as error:
        # A tool without polling only confirms that a retry is safe, not that no run started.
        error.is_unsent = called_at is None or tool.supports_polling
        raise


def poll_run(tool: Trigger, job: Job, run: RunRef, *, called_at: datetime) -> RunStatus | None:
    """Return the status of a started run, or None if the tool has not named the run."""
    if not run.run_id and tool.supports_polling:
        run = _call_tool(tool, lambda: tool.find(job, called_at)).run_ref or run
        if not run.run_id:
            return None
    return _call_tool(tool, lambda: tool.get_status(job, run))


def _find_earlier_run(
    tool: Trigger, job: Job, called_at: datetime, settle_seconds: float
) -> RunRef | None:
    try:
        lookup = _call_tool(tool, lambda: tool.find(job, called_at))
    except TriggerRejected as error:
        lookup = RunLookup(doubt=error.sentence)
    if lookup.run_ref is not None:
        return lookup.run_ref
    remaining = settle_seconds - (timezone.now() - called_at).total_seconds()
    if not tool.is_idempotent and remaining > 0:
        raise RunNotVisible(
            f"Checking again shortly whether {tool.name} started the run. New runs can take time to appear.",
            wait=remaining,
        )
    if lookup.doubt:
        raise StartUnknown(lookup.doubt)
    return None


def _call_tool[ResultT](tool: Trigger, call: Callable[[], ResultT]) -> ResultT:
    """Call the tool, converting errors from a malformed response to ``TriggerOutcomeUnknown``."""
    try:
        return call()
    except (AttributeError, KeyError, TypeError, ValueError) as error:
        raise TriggerOutcomeUnknown(
            f"{tool.name} returned JSON in an unexpected format."
        ) from error
