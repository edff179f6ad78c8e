"""Celery tasks of the catalog app."""

from celery import shared_task

from audit.origin import Origin, coming_from
from audit.privacy.models import Erasure
from audit.privacy.states import ErasureState
from catalog.actions.erase_person import erase_person, erase_what_came_back
from catalog.actions.expire_memberships import expire_memberships
from catalog.actions.settle_deputies import settle_deputies
from catalog.actions.stop_latecomers import lately_revoked, stop_latecomers


@shared_task(name="catalog.expire_memberships", soft_time_limit=300, time_limit=330)
def expire() -> None:
    """End expired memberships, and start or end due delegations."""
    with coming_from(Origin("worker")):
        expire_memberships()
        settle_deputies()


@shared_task(name="catalog.stop_latecomers", soft_time_limit=60)
def stop_what_came_late() -> None:
    """Stop work started by requests that were in flight when their token was revoked."""
    with coming_from(Origin("worker")):
        for token in lately_revoked():
            stop_latecomers(token)


@shared_task(name="catalog.erase", soft_time_limit=1700)
def erase(erasure_id: int) -> None:
    """Run a confirmed erasure. Idempotent."""
    with coming_from(Origin("worker")):
        erase_person(erasure_id)


@shared_task(name="catalog.sweep_erasures", soft_time_limit=1700)
def sweep_erasures() -> None:
    """Retry pending erasures, and erase data again that a backup restore brought back.

    An erasure stays pending if its task message was lost or a legal hold blocked it.
    """
    with coming_from(Origin("worker")):
        confirmed = Erasure.objects.filter(state=ErasureState.CONFIRMED).order_by("pk")
        for erasure_id in confirmed.values_list("pk", flat=True)[:20]:
            erase_person(erasure_id)
        erase_what_came_back()
