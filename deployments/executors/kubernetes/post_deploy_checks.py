"""Run a target's post-deploy checks before the deployment succeeds.

Progress is stored on the step, so any worker can continue. No worker waits between probes.
"""

from datetime import datetime, timedelta
from typing import Final

from django.conf import settings
from django.utils import timezone

from deployments.audit_events import DeploymentEvent
from deployments.checks.base import (
    CHECK_KEY,
    MANUAL_RESULT_KEY,
    PostDeployCheckConfig,
    ProbeOutcome,
)
from deployments.checks.registry import get_check_kinds, get_check_title
from deployments.executors.port import PermanentError
from deployments.executors.work import MIN_POLL_INTERVAL, Work
from deployments.models import DeploymentStep, StepState, StepType
from deployments.states import ReportedDeploymentResult

PROBE_INTERVAL: Final = timedelta(seconds=5)
FAILURE_GRACE_PERIOD: Final = timedelta(minutes=1)
"""How long a check may fail or be inconclusive before the deployment fails."""
_SLOW_PROBE_THRESHOLD: Final = timedelta(seconds=30)
"""A passing check with more time to go than this is probed less often."""
_SLOW_PROBE_INTERVAL: Final = timedelta(seconds=10)
_MAX_PROBE_GAP: Final = timedelta(minutes=2)
"""After this long without a probe, the check's timer restarts."""
_STREAK_KEY: Final = "held"


def run_checks(work: Work) -> None:
    """Probe each check once, and suspend the deployment until it has passed for long enough.

    Raises:
        PermanentError: a check failed or stayed inconclusive. The deployment is then rolled back.
    """
    for step in work.open(StepType.VERIFY):
        if CHECK_KEY in step.record:
            is_new, config = step.state == StepState.PENDING, step.record[CHECK_KEY]
            work.begin(step)
            if is_new and "address" in config:
                # In a turn of its own, a slow probe counts against its host and not the cluster.
                work.suspend(step, "", interval=timedelta(0))
            evaluate = (
                _await_verification if get_check_kinds()[config["kind"]].is_manual else _run_probe
            )
            evaluate(work, step, config)


def _run_probe(work: Work, step: DeploymentStep, config: PostDeployCheckConfig) -> None:
    kind, name = get_check_kinds()[config["kind"]], get_check_title(config)
    needed = timedelta(minutes=config.get("minutes", 0))
    grace_period = min(FAILURE_GRACE_PERIOD, timedelta(seconds=settings.CARRY_OUT_PATIENCE_SECONDS))
    result = kind.probe(config, work.deployment.environment, work.deployment.started_at)
    now, is_passing = timezone.now(), result.outcome == ProbeOutcome.PASSING
    remaining = (needed if is_passing else grace_period) - (
        now - _get_streak_start(work, step, now, is_passing=is_passing)
    )
    if remaining <= timedelta(0):
        if is_passing:
            _complete_check(work, step, name, result.message)
            return
        is_inconclusive = result.outcome == ProbeOutcome.INCONCLUSIVE
        detail = "The check was inconclusive" if is_inconclusive else "The check failed"
        raise PermanentError(f"{name}: {detail}. {result.message}")
    if work.is_past_deadline:
        raise PermanentError(
            f"The deployment timed out before {name} had passed for {config.get('minutes', 0)} minutes."
        )
    interval = (
        _SLOW_PROBE_INTERVAL
        if is_passing and remaining > _SLOW_PROBE_THRESHOLD
        else min(PROBE_INTERVAL, grace_period / 4)
    )
    work.suspend(step, result.message, interval=max(interval, MIN_POLL_INTERVAL), at_most=remaining)


def _get_streak_start(
    work: Work, step: DeploymentStep, now: datetime, *, is_passing: bool
) -> datetime:
    """Return when the check entered its current state, counting only uninterrupted probing."""
    streak = step.record.get(_STREAK_KEY)
    if streak and streak["holds"] == is_passing:
        gap = now - datetime.fromisoformat(streak["seen"])
        if gap <= _MAX_PROBE_GAP:
            if gap >= _SLOW_PROBE_INTERVAL:
                work.remember(step, held={**streak, "seen": now.isoformat()})
            return datetime.fromisoformat(streak["since"])
    at = now.isoformat()
    work.remember(step, held={"holds": is_passing, "since": at, "seen": at})
    return now


def _await_verification(work: Work, step: DeploymentStep, config: PostDeployCheckConfig) -> None:
    """Wait for a manual verification until its deadline."""
    step.refresh_from_db(fields=["record"])
    result, name, now = step.record.get(MANUAL_RESULT_KEY), get_check_title(config), timezone.now()
    if result == ReportedDeploymentResult.SUCCEEDED:
        _complete_check(work, step, name, "A user reported success.")
        return
    if result == ReportedDeploymentResult.FAILED:
        raise PermanentError(f"{name}: A user reported a failure.")
    until = (step.started_at or now) + timedelta(minutes=config["minutes"])
    if now >= until:
        raise PermanentError(f"{name}: No result was reported before the deadline.")
    deadline = f"{until:%Y-%m-%d %H:%M} UTC"
    work.ask(step, DeploymentEvent.VERIFICATION_REQUESTED, check=name, until=deadline)
    message = f"Waiting for manual verification until {deadline}."
    work.suspend(step, message, interval=_SLOW_PROBE_INTERVAL, at_most=until - now)


def _complete_check(work: Work, step: DeploymentStep, name: str, detail: str) -> None:
    duration = timezone.now() - (step.started_at or timezone.now())
    work.done(
        step,
        f"{name}: {detail}",
        event=DeploymentEvent.CHECK_PASSED,
        check=name,
        said=detail,
        seconds=round(duration.total_seconds()),
    )
