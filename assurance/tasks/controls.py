"""Background evaluation of compliance controls."""

from celery import shared_task

from assurance.controls.cached_evaluation import EVALUATE_TASK, run_queued_evaluation
from assurance.controls.cached_evaluation import sweep_evaluations as sweep_counts


@shared_task(name=EVALUATE_TASK)
def evaluate_controls_task(pk: int) -> None:
    """Run a queued control evaluation. Idempotent."""
    run_queued_evaluation(pk)


@shared_task(name="audit.sweep_control_counts", soft_time_limit=60)
def sweep() -> None:
    """Re-enqueue unclaimed evaluations and delete stale results."""
    sweep_counts()
