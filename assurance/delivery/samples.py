"""Prometheus gauges for changes, deployments and findings. They contain no project names."""

from collections.abc import Iterator

from django.db.models import Count
from django.utils import timezone

from assurance.sample import Sample
from deployments.models import Deployment, DeploymentState, Watcher
from integrations.signals.models import Signal
from models_registry.models import Finding, RetrainingRequest, Severity
from models_registry.states import OPEN as RETRAINING_UNDER_WAY
from releases.models import ChangeRequest
from releases.states import UNDER_WAY


def delivered() -> Iterator[Sample]:
    """Yield the gauges. Each query counts only open records or uses an index."""
    open_requests = ChangeRequest.objects.filter(state__in=UNDER_WAY).values_list("state")
    request_counts = dict(open_requests.annotate(Count("pk")).order_by())
    for state in UNDER_WAY:
        labels: dict[str, str] = {"state": state}
        description = "Change requests in progress."
        yield Sample("gatehouse_change_requests", description, request_counts.get(state, 0), labels)
    deployment_counts = dict(
        Deployment.objects.values_list("state").annotate(Count("pk")).order_by()
    )
    for result in DeploymentState.values:
        labels = {"state": result}
        yield Sample(
            "gatehouse_deployments",
            "Deployments by state.",
            deployment_counts.get(result, 0),
            labels,
        )
    finding_counts = dict(
        Finding.objects.open().values_list("severity").annotate(Count("pk")).order_by()
    )
    for severity in Severity.values:
        labels = {"severity": severity}
        yield Sample(
            "gatehouse_findings_open", "Open findings.", finding_counts.get(severity, 0), labels
        )
    models = Finding.objects.open().of_models().count()
    yield Sample("gatehouse_model_findings_open", "Open model findings.", models)
    retrainings = RetrainingRequest.objects.open().values_list("state").annotate(Count("pk"))
    retraining_counts = dict(retrainings.order_by())
    for stage in RETRAINING_UNDER_WAY:
        labels = {"state": stage}
        description = "Retraining requests in progress."
        yield Sample("gatehouse_retrainings", description, retraining_counts.get(stage, 0), labels)
    yield Sample("gatehouse_signals_open", "Open alerts.", Signal.objects.open().count())
    is_watching = Watcher.objects.filter(lease_until__gt=timezone.now()).exists()
    yield Sample("gatehouse_watcher_up", "1 if a cluster watcher is running.", float(is_watching))
