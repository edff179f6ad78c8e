"""Alerts from systems that report only changes of state stay open, and can become more severe."""

from datetime import timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from deployments.actions.accept_finding import accept_finding
from integrations.alerts.actions.close_stale_alert import close_stale_alert
from integrations.alerts.actions.disable_source import disable_source
from integrations.alerts.errors import InvalidAlertSource
from integrations.alerts.models import Signal
from integrations.alerts.tasks import sweep
from integrations.notifications.event_contexts import load_event_contexts
from integrations.notifications.registry import get_notification_types
from models_registry.models import Finding
from tests import factories
from tests.integrations.alerts.test_alerts import Monitor, alert

pytestmark = pytest.mark.core

MAPPING = {"key": "id", "state": "status", "severity": "level"}
GENERIC = {"id": 5, "status": "ALERT"}


def datadog(transition):
    return {
        "cycle": "7",
        "transition": transition,
        "title": f"[{transition}] Slow",
        "tags": "gatehouse_environment:staging",
    }


def wait_two_days():
    Signal.objects.update(heard_at=timezone.now() - timedelta(days=2))
    sweep()


@pytest.mark.parametrize(
    ("kind", "mapping", "body", "state"),
    [
        ("datadog", {}, datadog("Triggered"), "open"),
        ("mapping", {**MAPPING, "repeats": "no"}, GENERIC, "open"),
        ("mapping", MAPPING, GENERIC, "closed"),
        ("grafana", {}, {"version": "1", "alerts": [alert()]}, "closed"),
        ("wandb", {}, {"event": "RUN_METRIC", "project": "credit/scoring"}, "closed"),
    ],
)
def test_silence_closes_alert_depending_on_source(cached_scenario, kind, mapping, body, state):
    Monitor(cached_scenario, kind=kind, mapping=mapping).post(body)
    wait_two_days()
    assert not close_stale_alert(Signal.objects.get().pk)
    assert Signal.objects.get().state == state


def test_silent_alert_of_disabled_source_is_closed(cached_scenario):
    monitor = Monitor(cached_scenario, kind="datadog")
    monitor.post(datadog("Triggered"))
    disable_source(monitor.source, by=factories.person("oskar"))
    wait_two_days()
    assert Finding.objects.get().state == "settled"


def test_invalid_repeats_value_is_rejected(cached_scenario):
    with pytest.raises(InvalidAlertSource, match="Set repeats to yes or no"):
        Monitor(cached_scenario, kind="mapping", mapping={**MAPPING, "repeats": "never"})


def test_datadog_warning_escalates_when_triggered(cached_scenario):
    monitor = Monitor(cached_scenario, kind="datadog")
    for transition, severity in [
        ("Warn", "medium"),
        ("Renotify", "medium"),
        ("Triggered", "high"),
        ("Re-Triggered", "high"),
        ("Warn", "high"),
    ]:
        monitor.post(datadog(transition))
        assert Signal.objects.get().severity == Finding.objects.get().severity == severity
    assert Finding.objects.get().sentence.endswith("[Triggered] Slow")
    assert Event.objects.filter(type="signals.escalated").count() == 1
    (context,) = load_event_contexts([Event.objects.get(type="deployments.finding_escalated")])
    notification = get_notification_types()["found_wrong"]
    assert context.event.type in notification.events and notification.applies_to(context)
    assert "[Triggered] Slow" in notification.compose(context, "1").title
    assert context.event.type in get_notification_types()["finding"].events
    monitor.post(datadog("Recovered"))
    assert Finding.objects.get().state == "settled"


def test_escalation_reopens_accepted_finding(cached_scenario):
    monitor = Monitor(cached_scenario, kind="datadog")
    monitor.post(datadog("Warn"))
    operator = factories.member("olga", cached_scenario.project, "operator")
    accept_finding(Finding.objects.get(), reason="Only a warning.", by=operator)
    monitor.post(datadog("Triggered"))
    assert Finding.objects.get().state == "open"


def test_generic_alert_escalates_only_with_stated_severity(cached_scenario):
    monitor = Monitor(cached_scenario, kind="mapping", mapping=MAPPING)
    for level, severity in [("low", "low"), (None, "low"), ("critical", "critical")]:
        monitor.post({**GENERIC, "level": level})
        assert Signal.objects.get().severity == severity
