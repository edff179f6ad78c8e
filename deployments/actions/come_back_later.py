"""Nothing can be done for a while: the worker is free, and another one goes on when it is time."""

from datetime import datetime

from django.db import transaction
from django.utils import timezone

from deployments.executors.work import Work
from deployments.models import Deployment


@transaction.atomic(durable=True)
def come_back_later(work: Work, at: datetime) -> None:
    """End the lease until then.

    Raises:
        LeaseLost: another worker holds it.
    """
    rows = Deployment.objects.select_for_update(of=("self",), no_key=True)
    deployment = work.still_leased(rows.get(pk=work.deployment.pk))
    deployment.lease_holder = ""
    deployment.lease_until = timezone.now()
    deployment.try_again_at = at
    deployment.save(update_fields=["lease_holder", "lease_until", "try_again_at"])
