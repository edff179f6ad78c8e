"""Handle an unavailable target: schedule a retry or give up."""

from datetime import datetime, timedelta

from django.conf import settings
from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.models import the_portal
from common.retries import backoff
from deployments import endings
from deployments.audit_events import DeploymentEvent
from deployments.executors.work import Work, deployment_lease, plain
from deployments.models import Deployment

LONGEST_PAUSE = timedelta(minutes=2)


@transaction.atomic(durable=True)
def note_no_answer(work: Work, *, why: str) -> None:
    """Release the lease until the next attempt. After the last attempt, end the deployment as errored.

    Raises:
        LeaseLost: another worker holds the lease.
    """
    deployment = Deployment.objects.lock_with_request(work.deployment.pk)
    work.still_leased(deployment)
    now = timezone.now()
    deployment.tries += 1
    record(
        DeploymentEvent.NO_ANSWER,
        subject=deployment,
        by=the_portal(),
        outcome="error",
        tries=deployment.tries,
        why=plain(why),
    )
    if _is_hopeless(deployment, now):
        endings.give_up(deployment, why=_last_word(deployment, why))
        return
    retry_at = now + pause_after(deployment.tries)
    deployment_lease(deployment).release(now, tries=deployment.tries, try_again_at=retry_at)


def _is_hopeless(deployment: Deployment, now: datetime) -> bool:
    """Return whether to stop retrying.

    Before anything is applied, a few attempts are enough. Afterwards, an outage is no reason to
    roll back a release that may be healthy, so retries continue somewhat past the target's timeout.
    The worker that finally gets a response checks the live state before it rolls anything back.
    """
    if deployment.reason:
        return now >= deployment.give_up_at
    if endings.is_touched(deployment):
        return now >= deployment.give_up_at + endings.TIME_TO_PUT_BACK
    return deployment.tries >= settings.CARRY_OUT_TRIES or now >= deployment.give_up_at


def pause_after(attempts: int) -> timedelta:
    """Return the backoff delay after this many consecutive failed attempts."""
    initial, maximum = settings.CARRY_OUT_RETRY_SECONDS, LONGEST_PAUSE.total_seconds()
    return timedelta(seconds=backoff(attempts, initial=initial, maximum=maximum))


def _last_word(deployment: Deployment, reason: str) -> str:
    times = _times(deployment)
    message = f"The target did not respond {times}, so its live state is unknown. {reason}"
    if not deployment.reason:
        return message
    return f"{deployment.reason} The rollback failed: {message}"


def _times(deployment: Deployment) -> str:
    return "once" if deployment.tries == 1 else f"{deployment.tries} times in a row"
