"""Background tasks for erasure receipts and data retention."""

from typing import Final

from celery import shared_task

from assurance.packs.erasure import remove_files_of_removed_packs
from assurance.privacy.erasure_receipts import find_erasures_without_receipt
from assurance.privacy.erasure_receipts import issue_erasure_receipt as prove_erasure
from assurance.privacy.pruning import prune_expired_data
from audit.recording.origin import RequestOrigin, use_request_origin

_PRUNE_TIME_LIMIT: Final = 1700


@shared_task(name="audit.prove_erasure", soft_time_limit=600)
def issue_receipt(erasure_id: int) -> None:
    """Issue an erasure receipt. Idempotent."""
    with use_request_origin(RequestOrigin("worker")):
        prove_erasure(erasure_id)


@shared_task(name="audit.sweep_receipts", soft_time_limit=600)
def sweep() -> None:
    """Issue the receipts that are still missing."""
    with use_request_origin(RequestOrigin("worker")):
        for erasure_id in find_erasures_without_receipt():
            prove_erasure(erasure_id)


@shared_task(name="audit.prune", soft_time_limit=_PRUNE_TIME_LIMIT)
def prune() -> None:
    """Delete data whose retention period has ended."""
    with use_request_origin(RequestOrigin("worker")):
        prune_expired_data()
        remove_files_of_removed_packs()
