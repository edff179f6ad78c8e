"""Numbers about changes and what runs, for ``/metrics``; of no project by name."""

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
    """Yield them; a few queries that only count what is open, or by an index."""
    open_ones = ChangeRequest.objects.filter(state__in=UNDER_WAY).values_list("state")
    counted = dict(open_ones.annotate(Count("pk")).order_by())
    for state in UNDER_WAY:
        labels: dict[str, str] = {"state": state}
        meaning = "Change requests that have not ended."
        yield Sample("gatehouse_change_requests", meaning, counted.get(state, 0), labels)
    ended = dict(Deployment.objects.values_list("state").annotate(Count("pk")).order_by())
    for result in DeploymentState.values:
        labels = {"state": result}
        yield Sample("gatehouse_deployments", "Deployments so far.", ended.get(result, 0), labels)
    found = dict(Finding.objects.open().values_list("severity").annotate(Count("pk")).order_by())
    for severity in Severity.values:
        labels = {"severity": severity}
        yield Sample("gatehouse_findings_open", "Open findings.", found.get(severity, 0), labels)
    models = Finding.objects.open().of_models().count()
    yield Sample("gatehouse_model_findings_open", "Open findings about models.", models)
    trained = RetrainingRequest.objects.open().values_list("state").annotate(Count("pk"))
    waiting = dict(trained.order_by())
    for stage in RETRAINING_UNDER_WAY:
        labels = {"state": stage}
        meaning = "Models that are trained again."
        yield Sample("gatehouse_retrainings", meaning, waiting.get(stage, 0), labels)
    yield Sample("gatehouse_signals_open", "Signals that hold.", Signal.objects.open().count())
    watches = Watcher.objects.filter(lease_until__gt=timezone.now()).exists()
    yield Sample("gatehouse_watcher_up", "1 if somebody watches the clusters.", float(watches))
