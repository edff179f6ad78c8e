"""Track a worker's progress in setting an MLflow alias after a verified deployment."""

from datetime import datetime, timedelta

from django.db import transaction
from django.db.models import Exists, OuterRef
from django.utils import timezone

from audit.completeness.restores import why_nothing_begins
from audit.record import record
from catalog.locking import locked
from catalog.models import User
from common.leases import Lease
from common.retries import backoff
from models_registry.aliases import alias_of, end_unasked
from models_registry.audit_events import ModelEvent
from models_registry.models import AliasOrder, AliasOrderState, Hint, Registry
from models_registry.queue import nudge_hints

LEASE_SECONDS = 120
LONGEST_PAUSE = 3600


@transaction.atomic(durable=True)
def claim_order(registry_id: int) -> AliasOrder | None:
    """Lease the oldest pending alias order, or return None.

    Skips orders that are superseded or whose environment now uses another alias. Only one order per
    alias is in flight at a time, so updates reach MLflow in order.
    """
    locked(Registry(pk=registry_id))
    if why_nothing_begins():
        return None
    while order := _next(registry_id):
        later = AliasOrder.objects.filter(model=order.model, alias=order.alias, pk__gt=order.pk)
        if later.exists():
            order.state, order.ended_at = AliasOrderState.OVERTAKEN, timezone.now()
            order.save(update_fields=["state", "ended_at"])
        elif (alias := alias_of(order.environment)) != order.alias:
            end_unasked(order, alias)
        else:
            _lease(order).acquire(state=AliasOrderState.SETTING, tries=order.tries + 1, sentence="")
            return order
    return None


@transaction.atomic(durable=True)
def postpone_order(order: AliasOrder, sentence: str) -> None:
    """Schedule a retry with exponential backoff."""
    delay = backoff(order.tries, initial=10, maximum=LONGEST_PAUSE)
    _lease(order).release(_in(delay), sentence=sentence[:2000])


@transaction.atomic(durable=True)
def finish_order(order: AliasOrder, *, by: User) -> None:
    """Mark the alias as set and queue a sync of the model so that its page shows the alias."""
    # The event is recorded even if the lease was lost, because the alias did change in MLflow.
    now = timezone.now()
    _lease(order).release(now, state=AliasOrderState.SET, sentence="", ended_at=now)
    record(
        ModelEvent.ALIAS_SET,
        subject=order.model,
        by=by,
        alias=order.alias,
        version=order.version.number,
        environment=order.environment.name,
        change_request=f"CR-{order.change_request}",
    )
    registry_id = order.model.registry_id
    Hint.objects.get_or_create(registry_id=registry_id, model_name=order.model.name)
    nudge_hints(registry_id)


@transaction.atomic(durable=True)
def refuse_order(order: AliasOrder, sentence: str, *, by: User) -> None:
    """Record that MLflow rejected the alias, and retry after the maximum backoff.

    Only the first rejection is audited. The deployment is not affected.
    """
    is_first = order.ended_at is None
    is_released = _lease(order).release(
        _in(LONGEST_PAUSE),
        state=AliasOrderState.REFUSED,
        sentence=sentence[:2000],
        ended_at=timezone.now(),
        tries=0,
    )
    if not (is_released and is_first):
        return
    record(
        ModelEvent.ALIAS_REFUSED,
        subject=order.model,
        by=by,
        outcome="failure",
        alias=order.alias,
        version=order.version.number,
        why=sentence,
    )


def _next(registry_id: int) -> AliasOrder | None:
    same_alias = AliasOrder.objects.filter(model=OuterRef("model"), alias=OuterRef("alias"))
    waiting = AliasOrder.objects.waiting().filter(model__registry=registry_id)
    waiting = waiting.exclude(Exists(same_alias.in_flight()))
    related = waiting.select_related("model__registry__project", "version", "environment")
    return related.select_for_update(of=("self",), no_key=True, skip_locked=True).first()


def _lease(order: AliasOrder) -> Lease[AliasOrder]:
    return Lease(order, timedelta(seconds=LEASE_SECONDS), expiry_field="try_at", holder_field=None)


def _in(seconds: float) -> datetime:
    return timezone.now() + timedelta(seconds=seconds)
