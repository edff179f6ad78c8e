"""The periodic task that moves release trains forward."""

import structlog
from celery import shared_task
from celery.exceptions import SoftTimeLimitExceeded
from django.db import InterfaceError, OperationalError

from audit.recording.origin import RequestOrigin, use_request_origin
from deployments.trains.actions.advance_train import advance_train
from deployments.trains.models import ReleaseTrain
from deployments.trains.states import MONITORED_STATES

log = structlog.get_logger(__name__)


@shared_task(name="trains.sweep", soft_time_limit=120)
def sweep() -> None:
    """Advance every active train. Trains depend on no other message, so nothing can be lost."""
    trains = ReleaseTrain.objects.filter(state__in=MONITORED_STATES).order_by("pk")
    with use_request_origin(RequestOrigin("worker")):
        for train_id in trains.values_list("pk", flat=True):
            try:
                advance_train(train_id)
            except InterfaceError, OperationalError, SoftTimeLimitExceeded:
                raise  # the other trains would fail the same way
            except Exception:  # one failing train must not stop the others
                log.exception("train_not_advanced", train=train_id)
