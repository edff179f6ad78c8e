"""Background evaluation of compliance controls."""

from celery import shared_task

from assurance.controls.counting import COUNT, count_now
from assurance.controls.counting import sweep as sweep_counts


@shared_task(name=COUNT)
def count(pk: int) -> None:
    """Run a queued control evaluation. Idempotent."""
    count_now(pk)


@shared_task(name="audit.sweep_control_counts", soft_time_limit=60)
def sweep() -> None:
    """Re-enqueue unclaimed evaluations and delete stale results."""
    sweep_counts()
