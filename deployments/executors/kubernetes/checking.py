"""Hold what a target asks for, for as long as it asks, before a change counts as arrived.

Since when something holds is written down with the step, so that another worker goes on with it. No worker
waits between two probes.
"""

from datetime import datetime, timedelta
from typing import Final

from django.conf import settings
from django.utils import timezone

from deployments.audit_events import DeploymentEvent
from deployments.checks.kind import CHECK, WORD, Outcome, Wanted
from deployments.checks.registry import known_checks, title_of
from deployments.executors.port import DefiniteNo
from deployments.executors.work import MIN_POLL_INTERVAL, Work
from deployments.models import DeploymentStep, StepState, StepVerb
from deployments.results import Result

PAUSE: Final = timedelta(seconds=5)
PATIENCE: Final = timedelta(minutes=1)
"""For how long a check may be broken, or say nothing, before that counts: one bad look is no failure."""
_LONG: Final = timedelta(seconds=30)
"""A passing check with more time to go than this is probed less often."""
_EVERY: Final = timedelta(seconds=10)
_UNSEEN: Final = timedelta(minutes=2)
"""After so long without a look nobody knows that it held."""
_HELD: Final = "held"


def check(work: Work) -> None:
    """Probe each check once, and suspend the deployment until it has passed for long enough.

    Raises:
        DefiniteNo: it is broken, or nobody could tell; what ran before is then put back.
    """
    for step in work.open(StepVerb.VERIFY):
        if CHECK in step.record:
            is_new, wanted = step.state == StepState.PENDING, step.record[CHECK]
            work.begin(step)
            if is_new and "address" in wanted:
                # In a turn of its own, a slow probe counts against its host and not the cluster.
                work.suspend(step, "", interval=timedelta(0))
            evaluate = _ask if known_checks()[wanted["kind"]].is_said else _hold
            evaluate(work, step, wanted)


def _hold(work: Work, step: DeploymentStep, wanted: Wanted) -> None:
    kind, name = known_checks()[wanted["kind"]], title_of(wanted)
    needed = timedelta(minutes=wanted.get("minutes", 0))
    patience = min(PATIENCE, timedelta(seconds=settings.CARRY_OUT_PATIENCE_SECONDS))
    look = kind.look(wanted, work.deployment.environment, work.deployment.started_at)
    now, holds = timezone.now(), look.outcome == Outcome.HOLDS
    remaining = (needed if holds else patience) - (now - _since(work, step, now, holds=holds))
    if remaining <= timedelta(0):
        if holds:
            _done(work, step, name, look.sentence)
            return
        unclear = look.outcome == Outcome.INCONCLUSIVE
        said = "Nobody can tell whether it holds" if unclear else "It does not hold"
        raise DefiniteNo(f"{name}: {said}. {look.sentence}")
    if work.out_of_time:
        raise DefiniteNo(f"{name} did not hold for {wanted.get('minutes', 0)} minutes in time.")
    interval = _EVERY if holds and remaining > _LONG else min(PAUSE, patience / 4)
    work.suspend(step, look.sentence, interval=max(interval, MIN_POLL_INTERVAL), at_most=remaining)


def _since(work: Work, step: DeploymentStep, now: datetime, *, holds: bool) -> datetime:
    """Return since when it has been so, as far as somebody looked."""
    kept = step.record.get(_HELD)
    if kept and kept["holds"] == holds:
        seen = now - datetime.fromisoformat(kept["seen"])
        if seen <= _UNSEEN:
            if seen >= _EVERY:
                work.remember(step, held={**kept, "seen": now.isoformat()})
            return datetime.fromisoformat(kept["since"])
    at = now.isoformat()
    work.remember(step, held={"holds": holds, "since": at, "seen": at})
    return now


def _ask(work: Work, step: DeploymentStep, wanted: Wanted) -> None:
    """Wait for a person's word, until their time is over."""
    step.refresh_from_db(fields=["record"])
    word, name, now = step.record.get(WORD), title_of(wanted), timezone.now()
    if word == Result.SUCCEEDED:
        _done(work, step, name, "A person says that it is good.")
        return
    if word == Result.FAILED:
        raise DefiniteNo(f"{name}: A person says that it is not good.")
    until = (step.started_at or now) + timedelta(minutes=wanted["minutes"])
    if now >= until:
        raise DefiniteNo(f"{name}: Nobody said in time that it is good.")
    limit = f"{until:%Y-%m-%d %H:%M} UTC"
    work.ask(step, DeploymentEvent.WORD_ASKED, check=name, until=limit)
    message = f"Somebody has to say until {limit} whether it is good."
    work.suspend(step, message, interval=_EVERY, at_most=until - now)


def _done(work: Work, step: DeploymentStep, name: str, said: str) -> None:
    took = timezone.now() - (step.started_at or timezone.now())
    work.done(
        step,
        f"{name}: {said}",
        event=DeploymentEvent.CHECK_HELD,
        check=name,
        said=said,
        seconds=round(took.total_seconds()),
    )
