"""When the last observation stops being current. Called inside an action."""

from typing import Final

from django.utils import timezone

from audit.recording.record import record
from catalog.models import Environment, get_system_user
from deployments.audit_events import DeploymentEvent
from deployments.findings.registry import get_finding_kinds
from deployments.findings.transitions import close_finding
from deployments.models import Snapshot, Target
from models_registry.models import Finding

TARGET_CHANGED_MESSAGE: Final = "The deployment target was changed after the last observation."


def end_observation(environment: Environment, *, reason: str) -> None:
    """Record that the live state of the locked environment is unknown, and close its drift findings.

    Its snapshot sources are retired.
    """
    environment.snapshot_sources.active().update(retired_at=timezone.now())
    reported = Target.objects.filter(environment=environment).exclude(reported_until=None)
    had_sources = reported.update(reported_until=None, reports_match=False)
    last = Snapshot.objects.filter(environment=environment).first()
    if last is not None and (last.is_known or had_sources):
        snapshot = Snapshot.objects.create(
            environment=environment, images=last.images, is_known=False, why_not=reason
        )
        record(
            DeploymentEvent.LIVE_STATE_UNKNOWN,
            subject=environment,
            by=get_system_user(),
            why=reason,
            snapshot=snapshot.pk,
        )
    kinds = [kind.name for kind in get_finding_kinds().values() if kind.is_watched]
    for finding in Finding.objects.unsettled().filter(environment=environment, kind__in=kinds):
        close_finding(finding, reason)
