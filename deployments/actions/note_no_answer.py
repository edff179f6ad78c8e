"""The target did not answer: try again later, or give up."""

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
    """Let the lease go until the next try is due; after the last the deployment has errored: nobody can tell.

    Raises:
        LeaseLost: another worker holds it.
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
    """Return whether to stop asking.

    Before anything was applied a few tries are enough: nothing is lost. Afterwards silence is no reason to
    take back what may run well, so it may last as long as the target allows, and somewhat longer: whoever
    then gets an answer looks at what runs before anything is put back.
    """
    if deployment.reason:
        return now >= deployment.give_up_at
    if endings.is_touched(deployment):
        return now >= deployment.give_up_at + endings.TIME_TO_PUT_BACK
    return deployment.tries >= settings.CARRY_OUT_TRIES or now >= deployment.give_up_at


def pause_after(tries: int) -> timedelta:
    """Return how long to leave the target alone after so many tries in a row."""
    initial, maximum = settings.CARRY_OUT_RETRY_SECONDS, LONGEST_PAUSE.total_seconds()
    return timedelta(seconds=backoff(tries, initial=initial, maximum=maximum))


def _last_word(deployment: Deployment, why: str) -> str:
    times = _times(deployment)
    silence = f"The target did not answer {times}, so nobody can tell what runs there now. {why}"
    if not deployment.reason:
        return silence
    return f"{deployment.reason} It could not be put back: {silence}"


def _times(deployment: Deployment) -> str:
    return "once" if deployment.tries == 1 else f"{deployment.tries} times in a row"
