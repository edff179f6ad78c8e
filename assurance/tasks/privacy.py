"""Background tasks for erasure receipts and data retention."""

from typing import Final

from celery import shared_task

from assurance.erasure_receipts import prove as prove_erasure
from assurance.erasure_receipts import waiting_for_proof
from assurance.packs.erasure import remove_files_of_removed_packs
from assurance.pruning import prune_everything
from audit.origin import Origin, coming_from

_LONG: Final = 1700


@shared_task(name="audit.prove_erasure", soft_time_limit=600)
def prove(erasure_id: int) -> None:
    """Issue an erasure receipt. Idempotent."""
    with coming_from(Origin("worker")):
        prove_erasure(erasure_id)


@shared_task(name="audit.sweep_receipts", soft_time_limit=600)
def sweep() -> None:
    """Issue the receipts that are still missing."""
    with coming_from(Origin("worker")):
        for erasure_id in waiting_for_proof():
            prove_erasure(erasure_id)


@shared_task(name="audit.prune", soft_time_limit=_LONG)
def prune() -> None:
    """Delete data whose retention period has ended."""
    with coming_from(Origin("worker")):
        prune_everything()
        remove_files_of_removed_packs()
