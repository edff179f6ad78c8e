"""Celery tasks of the catalog app."""

from celery import shared_task

from audit.privacy.models import Erasure
from audit.privacy.states import ErasureState
from audit.recording.origin import RequestOrigin, use_request_origin
from catalog.actions.erase_user import erase_user, repeat_erasures_after_restore
from catalog.actions.expire_memberships import expire_memberships
from catalog.actions.restore_narrow_grants import restore_narrow_grants
from catalog.actions.stop_revoked_token_work import (
    find_recently_revoked_tokens,
    stop_work_from_revoked_tokens,
)
from catalog.actions.sync_delegations import sync_all_delegations
from catalog.derived.maintenance import compare_table, get_derived_tables, refresh_derived_tables


@shared_task(name="catalog.expire_memberships", soft_time_limit=300, time_limit=330)
def sweep_memberships() -> None:
    """End expired memberships, and start or end due delegations."""
    with use_request_origin(RequestOrigin("worker")):
        expire_memberships()
        restore_narrow_grants()
        sync_all_delegations()


@shared_task(name="catalog.stop_latecomers", soft_time_limit=60)
def sweep_revoked_tokens() -> None:
    """Stop work started by requests that were in flight when their token was revoked."""
    with use_request_origin(RequestOrigin("worker")):
        for token in find_recently_revoked_tokens():
            stop_work_from_revoked_tokens(token)


@shared_task(name="catalog.erase", soft_time_limit=1700)
def run_erasure(erasure_id: int) -> None:
    """Run a confirmed erasure. Idempotent."""
    with use_request_origin(RequestOrigin("worker")):
        erase_user(erasure_id)


@shared_task(name="catalog.sweep_erasures", soft_time_limit=1700)
def sweep_erasures() -> None:
    """Retry pending erasures, and erase data again that a backup restore brought back.

    An erasure stays pending if its task message was lost or a legal hold blocked it.
    """
    with use_request_origin(RequestOrigin("worker")):
        confirmed = Erasure.objects.filter(state=ErasureState.CONFIRMED).order_by("pk")
        for erasure_id in confirmed.values_list("pk", flat=True)[:20]:
            erase_user(erasure_id)
        repeat_erasures_after_restore()


@shared_task(name="catalog.sweep_derived_tables", soft_time_limit=300)
def sweep_derived_tables() -> None:
    """Derive the stale and missing answers, such as all of them after an upgrade."""
    refresh_derived_tables()


@shared_task(name="catalog.compare_derived_tables")
def compare_derived_tables() -> None:
    """Report and correct the stored answers that differ from a fresh derivation."""
    for table in get_derived_tables():
        compare_table(table)
