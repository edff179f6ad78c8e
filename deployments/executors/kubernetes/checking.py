"""Run a target's post-deploy checks before the deployment succeeds.

Progress is stored on the step, so any worker can continue. No worker waits between probes.
"""

from datetime import datetime, timedelta
from typing import Final

from django.conf import settings
from django.utils import timezone

from deployments.audit_events import DeploymentEvent
from deployments.checks.kind import CHECK, WORD, Outcome, Wanted
from deployments.checks.registry import known_checks, title_of
from deployments.executors.port import PermanentError
from deployments.executors.work import MIN_POLL_INTERVAL, Work
from deployments.models import DeploymentStep, StepState, StepVerb
from deployments.results import Result

PAUSE: Final = timedelta(seconds=5)
PATIENCE: Final = timedelta(minutes=1)
"""How long a check may fail or be inconclusive before the deployment fails."""
_LONG: Final = timedelta(seconds=30)
"""A passing check with more time to go than this is probed less often."""
_EVERY: Final = timedelta(seconds=10)
_UNSEEN: Final = timedelta(minutes=2)
"""After this long without a probe, the check's timer restarts."""
_HELD: Final = "held"


def check(work: Work) -> None:
    """Probe each check once, and suspend the deployment until it has passed for long enough.

    Raises:
        PermanentError: a check failed or stayed inconclusive. The deployment is then rolled back.
    """
    for step in work.open(StepVerb.VERIFY):
        if CHECK in step.record:
            is_new, config = step.state == StepState.PENDING, step.record[CHECK]
            work.begin(step)
            if is_new and "address" in config:
                # In a turn of its own, a slow probe counts against its host and not the cluster.
                work.suspend(step, "", interval=timedelta(0))
            evaluate = _ask if known_checks()[config["kind"]].is_said else _hold
            evaluate(work, step, config)


def _hold(work: Work, step: DeploymentStep, config: Wanted) -> None:
    kind, name = known_checks()[config["kind"]], title_of(config)
    needed = timedelta(minutes=config.get("minutes", 0))
    grace_period = min(PATIENCE, timedelta(seconds=settings.CARRY_OUT_PATIENCE_SECONDS))
    result = kind.look(config, work.deployment.environment, work.deployment.started_at)
    now, is_passing = timezone.now(), result.outcome == Outcome.HOLDS
    remaining = (needed if is_passing else grace_period) - (
        now - _since(work, step, now, holds=is_passing)
    )
    if remaining <= timedelta(0):
        if is_passing:
            _done(work, step, name, result.sentence)
            return
        is_inconclusive = result.outcome == Outcome.INCONCLUSIVE
        detail = "The check was inconclusive" if is_inconclusive else "The check failed"
        raise PermanentError(f"{name}: {detail}. {result.sentence}")
    if work.out_of_time:
        raise PermanentError(
            f"The deployment timed out before {name} had passed for {config.get('minutes', 0)} minutes."
        )
    interval = _EVERY if is_passing and remaining > _LONG else min(PAUSE, grace_period / 4)
    work.suspend(
        step, result.sentence, interval=max(interval, MIN_POLL_INTERVAL), at_most=remaining
    )


def _since(work: Work, step: DeploymentStep, now: datetime, *, holds: bool) -> datetime:
    """Return when the check entered its current state, counting only uninterrupted probing."""
    streak = step.record.get(_HELD)
    if streak and streak["holds"] == holds:
        gap = now - datetime.fromisoformat(streak["seen"])
        if gap <= _UNSEEN:
            if gap >= _EVERY:
                work.remember(step, held={**streak, "seen": now.isoformat()})
            return datetime.fromisoformat(streak["since"])
    at = now.isoformat()
    work.remember(step, held={"holds": holds, "since": at, "seen": at})
    return now


def _ask(work: Work, step: DeploymentStep, config: Wanted) -> None:
    """Wait for a manual verification until its deadline."""
    step.refresh_from_db(fields=["record"])
    result, name, now = step.record.get(WORD), title_of(config), timezone.now()
    if result == Result.SUCCEEDED:
        _done(work, step, name, "A user reported success.")
        return
    if result == Result.FAILED:
        raise PermanentError(f"{name}: A user reported a failure.")
    until = (step.started_at or now) + timedelta(minutes=config["minutes"])
    if now >= until:
        raise PermanentError(f"{name}: No result was reported before the deadline.")
    deadline = f"{until:%Y-%m-%d %H:%M} UTC"
    work.ask(step, DeploymentEvent.WORD_ASKED, check=name, until=deadline)
    message = f"Waiting for manual verification until {deadline}."
    work.suspend(step, message, interval=_EVERY, at_most=until - now)


def _done(work: Work, step: DeploymentStep, name: str, detail: str) -> None:
    duration = timezone.now() - (step.started_at or timezone.now())
    work.done(
        step,
        f"{name}: {detail}",
        event=DeploymentEvent.CHECK_HELD,
        check=name,
        said=detail,
        seconds=round(duration.total_seconds()),
    )
