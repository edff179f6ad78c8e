"""Handle an unavailable target: schedule a retry or give up."""

from datetime import datetime, timedelta

from django.conf import settings
from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.models import get_system_user
from common.governance import Safeguard, governed
from common.long_polls.channels import get_request_channel, publish_on_commit
from common.retries import backoff
from deployments.audit_events import DeploymentEvent
from deployments.executors.work import Work, deployment_lease, sanitize_message
from deployments.lifecycle import transitions
from deployments.models import Deployment

MAX_RETRY_DELAY = timedelta(minutes=2)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_transient_error(work: Work, *, why: str) -> None:
    """Release the lease until the next attempt. After the last attempt, end the deployment as errored.

    Raises:
        LeaseLost: another worker holds the lease.
    """
    deployment = Deployment.objects.lock_with_request(work.deployment.pk)
    work.check_lease(deployment)
    now = timezone.now()
    deployment.tries += 1
    record(
        DeploymentEvent.TARGET_UNAVAILABLE,
        subject=deployment,
        by=get_system_user(),
        outcome="error",
        tries=deployment.tries,
        why=sanitize_message(why),
    )
    if _should_give_up(deployment, now):
        transitions.mark_errored(deployment, why=_format_final_error(deployment, why))
        return
    if step := next((step for step in deployment.steps.all() if step.is_open), None):
        step.record["outage"] = sanitize_message(why)  # shown while the deployment has tries
        step.save(update_fields=["record"])
        publish_on_commit(get_request_channel(deployment.change_request_id))
    retry_at = now + get_retry_delay(deployment.tries)
    deployment_lease(deployment).release(now, tries=deployment.tries, try_again_at=retry_at)


def _should_give_up(deployment: Deployment, now: datetime) -> bool:
    """Return whether to stop retrying.

    Giving up uses up the approval, so retries last until the target's timeout unless the operator
    has limited them. Once something is applied, an outage is no reason to roll back a release that
    may be healthy, so retries continue somewhat past the timeout.
    The worker that finally gets a response checks the live state before it rolls anything back.
    """
    if deployment.reason:
        return now >= deployment.give_up_at
    if transitions.may_have_applied(deployment):
        return now >= deployment.give_up_at + transitions.ROLLBACK_TIMEOUT
    return 0 < settings.CARRY_OUT_TRIES <= deployment.tries or now >= deployment.give_up_at


def get_retry_delay(attempts: int) -> timedelta:
    """Return the backoff delay after this many consecutive failed attempts."""
    initial, maximum = settings.CARRY_OUT_RETRY_SECONDS, MAX_RETRY_DELAY.total_seconds()
    return timedelta(seconds=backoff(attempts, initial=initial, maximum=maximum))


def _format_final_error(deployment: Deployment, reason: str) -> str:
    times = _format_attempts(deployment)
    message = f"The target did not respond {times}, so its live state is unknown. {reason}"
    if not deployment.reason:
        return message
    return f"{deployment.reason} The rollback failed: {message}"


def _format_attempts(deployment: Deployment) -> str:
    return "once" if deployment.tries == 1 else f"{deployment.tries} times in a row"
