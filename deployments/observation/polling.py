"""When the targets that cannot be watched are read, and how long a reading stays current."""

from datetime import timedelta
from typing import Final

from django.db.models import F, OuterRef, Q, Subquery
from django.utils import timezone

from deployments.executors.registry import get_executor, get_executors
from deployments.models import Deployment, Target
from deployments.models.snapshot_source import SnapshotSource

POLL_INTERVAL: Final = timedelta(minutes=1)
MAX_READING_AGE: Final = timedelta(minutes=5)
STALE_READING_MESSAGE: Final = (
    "The target has not been read for more than 5 minutes. Check that the workers are running."
)
POLLING_GAP_MESSAGE: Final = "The workers did not read the target."
OVERDUE_SOURCE_MESSAGE: Final = "A snapshot source did not report within its interval."
NOT_READ_SINCE_DEPLOYMENT_MESSAGE: Final = (
    "The target has not been read since the last deployment. Reload the page in a few seconds."
)


def get_polled_kinds() -> list[str]:
    """Return the kinds of the executors whose targets are polled."""
    return [kind for kind, executor in get_executors().items() if executor.is_polled]


def select_deployment_end() -> Subquery:
    """Select when the newest deployment to the outer row's environment ended; null while it runs."""
    newest = Deployment.objects.filter(environment=OuterRef("environment")).order_by("-pk")
    return Subquery(newest.values("finished_at")[:1])


def find_due_polls() -> list[int]:
    """Return the IDs of the targets whose last reading is old or precedes a deployment's end."""
    kinds = get_polled_kinds()
    targets = Target.objects.filter(executor__in=kinds, environment__retired_at=None).alias(
        deployed_at=select_deployment_end()
    )
    is_old = Q(polled_at=None) | Q(polled_at__lt=timezone.now() - POLL_INTERVAL)
    due = targets.filter(is_old | Q(polled_at__lt=F("deployed_at")))
    return list(due.values_list("pk", flat=True))


def find_outdated_reports() -> list[int]:
    """Return the environments where a source became overdue or untrusted, or a deployment has ended."""
    targets = Target.objects.exclude(reported_until=None).alias(deployed_at=select_deployment_end())
    is_overdue = Q(reported_until__range=(F("polled_at"), timezone.now()))
    unconfirmed = SnapshotSource.objects.active().filter(
        is_confirmed=False, environment__protected=True
    )
    is_untrusted = Q(reports_match=True, environment__in=unconfirmed.values("environment"))
    due = targets.filter(
        is_overdue | is_untrusted | Q(polled_at=None) | Q(polled_at__lt=F("deployed_at"))
    )
    return list(due.values_list("environment", flat=True))


def explain_stale_reading(target: Target) -> str | None:
    """Return why the last reading is not current: empty if it is, None if the watcher keeps it current."""
    if target.reported_until:
        return "" if target.reported_until > timezone.now() else OVERDUE_SOURCE_MESSAGE
    if not get_executor(target).is_polled:
        return None
    is_current = target.polled_at and target.polled_at > timezone.now() - MAX_READING_AGE
    return "" if is_current else STALE_READING_MESSAGE
