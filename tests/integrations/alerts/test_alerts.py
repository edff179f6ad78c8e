"""Alerts are matched to environments, trigger the configured reaction, and approve nothing."""

import base64
import hmac
import json
import re
from datetime import timedelta

import pytest
from django.db import connection
from django.test import Client
from django.utils import timezone

from catalog.errors import AlreadyExists, NotPermitted
from deployments.actions.submit_manual_result import submit_manual_result
from integrations.alerts.actions.close_stale_alert import STALE_ALERT_AGE, close_stale_alert
from integrations.alerts.actions.create_source import create_alert_source
from integrations.alerts.auto_response import react_to_alert
from integrations.alerts.errors import InvalidAlertPayload, InvalidAlertSource
from integrations.alerts.models import Signal, SignalSource
from integrations.alerts.registry import get_source_types
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.set_trigger import TriggerSpec, create_trigger
from models_registry.models import Finding, RegisteredModel, RetrainingRequest
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.scenario import DeploymentScenario, run
from tests.support.api_clients import create_api_client
from tests.support.closed_port import CLOSED_URL

LABELS = {"alertname": "Errors", "severity": "critical", "gatehouse_environment": "staging"}


@pytest.fixture
def monitor(scenario):
    return Monitor(scenario)


class Monitor:
    """Posts alerts as Alertmanager does."""

    def __init__(self, scenario: DeploymentScenario, **fields):
        fields = {"name": "prometheus", "kind": "alertmanager", **fields}
        self.source, self.token = create_alert_source(
            **fields, project=scenario.project, by=factories.person("oskar")
        )

    def post(self, body, token="", **headers):
        return Client().post(
            f"/api/v1/signals/{self.source.name}/",
            json.dumps(body),
            content_type="application/json",
            headers={"Authorization": f"Bearer {token or self.token}", **headers},
        )

    def says(self, *alerts):
        return self.post({"version": "4", "status": "firing", "alerts": list(alerts)})


def alert(fingerprint="f1", status="firing", started=None, **labels):
    return {
        "status": status,
        "labels": {**LABELS, **labels},
        "annotations": {"summary": "5 % of the requests fail."},
        "startsAt": started.isoformat() if started else "2026-12-01T10:00:00Z",
        "endsAt": "0001-01-01T00:00:00Z",
        "generatorURL": "https://prometheus.example.com/graph",
        "fingerprint": fingerprint,
    }


def test_alert_opens_finding_and_resolving_it_closes_finding(scenario, monitor):
    response = monitor.says(alert())
    assert (response.status_code, response.json()) == (202, {"taken": 1})
    finding = Finding.objects.get()
    assert (finding.environment, finding.severity) == (scenario.staging, "critical")
    assert "5 % of the requests fail." in finding.sentence
    monitor.says(alert(status="resolved"))
    finding.refresh_from_db()
    assert finding.state == "settled"
    vera = create_api_client(factories.person("vera"))
    (row,) = vera.get("/api/v1/signals/?project=payments").json()["results"]
    assert (row["state"], row["environment"]) == ("closed", "staging")


def test_repeated_alert_is_deduplicated(monitor):
    for _ in range(20):
        assert monitor.says(*[alert()] * 50).status_code == 202
    assert Signal.objects.count() == Finding.objects.count() == 1


def test_recurring_alert_reads_only_its_latest_row(scenario):
    monitor = Monitor(scenario, kind="mapping", mapping={"key": "id", "state": "status"})
    read = []

    def count(execute, sql, params, many, context):
        result = execute(sql, params, many, context)
        if sql.startswith("SELECT") and f'FROM "{Signal._meta.db_table}"' in sql:
            read[-1] += context["cursor"].rowcount
        return result

    with connection.execute_wrapper(count):
        for _ in range(3):
            read.append(0)
            monitor.post({"id": 5, "status": "ALERT"})
            monitor.post({"id": 5, "status": "OK"})
    assert Signal.objects.filter(state="closed").count() == 3
    assert read[1] == read[2]


def test_alerts_with_same_title_open_separate_findings(monitor):
    monitor.says(alert("f1"), alert("f2"), alert("f3"))
    title = "5 % of the requests fail. (prometheus)"
    places = Finding.objects.order_by("pk").values_list("place", flat=True)
    assert list(places) == [title, f"{title} 2", f"{title} 3"]


def test_alert_for_unknown_environment_is_stored_without_finding(monitor):
    monitor.says(alert(gatehouse_environment="mars"))
    assert Signal.objects.get().environment is None
    assert not Finding.objects.exists()


def test_alert_is_matched_to_environment_by_namespace(scenario, monitor):
    scenario.on_cluster(CLOSED_URL)
    monitor.says(alert(gatehouse_environment="", namespace="payments"))
    assert Signal.objects.get().environment == scenario.staging


def test_source_cannot_alert_on_another_project(scenario, monitor):
    factories.project("lending")
    monitor.says(alert(gatehouse_project="lending"))
    assert Signal.objects.get().environment is None


@pytest.mark.parametrize(
    ("body", "expected"),
    [([], "must be a JSON object"), ({"version": "3"}, "version 4"), ({"alerts": []}, "version 4")],
)
def test_invalid_payload_is_rejected_and_recorded_on_source(monitor, body, expected):
    response = monitor.post(body)
    assert (response.status_code, response.json()["code"]) == (400, "signal_refused")
    monitor.source.refresh_from_db()
    assert expected in monitor.source.trouble


def test_source_requires_its_own_active_token(monitor):
    assert monitor.post({}, token="gh_other").status_code == 403
    oskar = create_api_client(factories.person("oskar"))
    assert oskar.delete("/api/v1/signal-sources/prometheus/").status_code == 204
    assert monitor.says(alert()).status_code == 403


def test_creating_source_requires_permission_and_valid_fields(scenario, monitor):
    fields = {"name": "other", "kind": "grafana"}
    with pytest.raises(NotPermitted):
        create_alert_source(**fields, project=scenario.project, by=factories.person("vera"))
    with pytest.raises(NotPermitted):
        create_alert_source(**fields, by=factories.person("oskar"))
    admin = factories.admin()
    with pytest.raises(AlreadyExists):
        create_alert_source(name="prometheus", kind="grafana", by=admin)
    for invalid in ({"kind": "oracle"}, {"kind": "mapping"}, {"reaction": "approve"}):
        with pytest.raises(InvalidAlertSource):
            create_alert_source(**{**fields, **invalid}, by=admin)
    assert SignalSource.objects.count() == 1


def test_rollback_reaction_does_nothing_without_earlier_release(scenario):
    monitor = Monitor(scenario, reaction="rollback")
    monitor.says(alert())
    signal = Signal.objects.get()
    react_to_alert(signal.pk)
    signal.refresh_from_db()
    assert "no earlier healthy release" in signal.consequence
    assert not ChangeRequest.objects.exists()


def test_rollback_reaction_goes_back_only_one_release(scenario):
    scenario.set_executor("manual")
    priya, versions = factories.person("priya"), [scenario.version() for _ in range(3)]

    def deploy(request):
        submit_manual_result(run(request).pk, result="succeeded", comment="done", by=priya)

    for version in versions:
        deploy(scenario.request(version))
    monitor = Monitor(scenario, reaction="rollback")
    monitor.says(alert(started=timezone.now()))
    react_to_alert(Signal.objects.get().pk)
    rollback = ChangeRequest.objects.get(kind="rollback")
    deploy(scenario.complete_dry_run(rollback.number))
    monitor.says(alert("f2", started=timezone.now(), alertname="Latency"))
    react_to_alert(Signal.objects.first().pk)
    assert f"CR-{rollback.number} was already a rollback" in Signal.objects.first().consequence
    assert ChangeRequest.objects.filter(kind="rollback").count() == 1


def test_alert_on_deployed_model_requests_retraining(scenario):
    scenario.set_executor("manual")
    priya, admin, version = factories.person("priya"), factories.admin(), scenario.model()
    submit_manual_result(
        run(scenario.request(version)).pk, result="succeeded", comment="done", by=priya
    )
    spec = RegistrySpec(tracking_url="https://mlflow.example.com")
    registry = create_registry(scenario.project, "mlflow", spec, by=admin)
    model = RegisteredModel.objects.create(
        registry=registry, artifact=version.artifact, name=version.artifact.name, fingerprint="0"
    )
    tool = TriggerSpec(kind="webhook", address="https://train.example.com/", secret="payments.key")
    create_trigger(scenario.project, None, tool, by=admin)
    Monitor(scenario, reaction="retraining").says(alert(started=timezone.now(), alertname="Drift"))
    react_to_alert(Signal.objects.get().pk)
    assert "Retraining requested for" in Signal.objects.get().consequence
    request = RetrainingRequest.objects.get()
    assert (request.model, request.origin, request.state) == (model, "monitor", "requested")
    assert "5 % of the requests fail." in request.reason


def test_stale_alert_is_closed(monitor):
    monitor.says(alert())
    signal = Signal.objects.get()
    assert not close_stale_alert(signal.pk)
    Signal.objects.update(heard_at=timezone.now() - STALE_ALERT_AGE)
    assert close_stale_alert(signal.pk)
    assert Finding.objects.get().state == "settled"


def test_resolved_alert_ignores_late_duplicate_but_reopens_later(monitor):
    monitor.says(alert())
    monitor.says(alert(status="resolved"))
    monitor.says(alert())
    assert [signal.state for signal in Signal.objects.all()] == ["closed"]
    # A second monitor can lag by a minute, but not by hours.
    Signal.objects.update(ended_at=timezone.now() - timedelta(hours=5))
    monitor.says(alert())
    assert [signal.state for signal in Signal.objects.all()] == ["open", "closed"]


def parse(kind, body, **mapping):
    return get_source_types()[kind].parse(body, mapping)


def test_grafana_alert_links_to_panel():
    expected = {
        **alert(),
        "panelURL": "https://grafana.example.com/d/1?viewPanel=2",
        "values": None,
    }
    (parsed,) = parse("grafana", {"version": "1", "alerts": [expected]})
    assert parsed.link.endswith("viewPanel=2")


def test_datadog_alert_is_keyed_by_cycle():
    body = {"cycle": "7", "transition": "Triggered", "title": "Slow", "tags": "env:x,namespace:pay"}
    (opened,) = parse("datadog", body)
    (recovered,) = parse("datadog", {**body, "transition": "Recovered"})
    assert (opened.key, opened.is_open, recovered.is_open) == ("7", True, False)
    assert opened.labels["namespace"] == "pay"
    with pytest.raises(InvalidAlertPayload):
        parse("datadog", {**body, "cycle": "$ALERT_CYCLE"})


def expand_template(template, **values):
    """Expand a payload template as Weights & Biases does. Unset variables become empty."""
    return json.loads(re.sub(r"\$\{(\w+)\}", lambda match: values.get(match[1], ""), template))


def test_wandb_sample_payload_is_parsed():
    sample = get_source_types()["wandb"].sample
    variables = {"event_type": "RUN_METRIC", "entity_name": "credit", "project_name": "scoring"}
    (parsed,) = parse("wandb", expand_template(sample, **variables))
    assert (parsed.is_open, parsed.severity) == (True, "high")
    assert parsed.link == "https://wandb.ai/credit/scoring"
    assert parsed.labels == {"gatehouse_environment": "production"}
    for body in (json.loads(sample), {"text": "hello"}, {"event": "", "project": ""}):
        with pytest.raises(InvalidAlertPayload):
            parse("wandb", body)


def test_wandb_signature_is_verified_in_every_encoding(scenario):
    monitor = Monitor(scenario, name="wandb", kind="wandb")
    body = {"event": "RUN_METRIC", "project": "credit/scoring"}
    code = hmac.digest(monitor.token.encode(), json.dumps(body).encode(), "sha256")
    for expected in (base64.b64encode(code).decode(), code.hex(), f"sha256={code.hex()}", ""):
        assert monitor.post(body, **{"X-Wandb-Signature": expected}).status_code == 202
    response = monitor.post({**body, "more": 1}, **{"X-Wandb-Signature": code.hex()})
    assert (response.status_code, response.json()["code"]) == (403, "unknown_sender")
    assert "as the webhook secret" in response.json()["detail"]


def test_generic_payload_is_parsed_by_mapping():
    body = {"monitors": [{"id": 5, "status": "ALERT", "name": "Drift"}, {"id": 6, "status": "OK"}]}
    mapping = {"items": "monitors", "key": "id", "state": "status", "title": "name"}
    first, second = parse("mapping", body, **mapping)
    assert (first.key, first.title, first.is_open, second.is_open) == ("5", "Drift", True, False)
    with pytest.raises(InvalidAlertPayload):
        parse("mapping", {"monitors": [{}]}, **mapping)


def test_page_creates_source_and_shows_token(scenario):
    browser = Client()
    browser.force_login(factories.person("oskar"))
    assert browser.get("/signals/new/mapping/").status_code == 200
    form = {
        "name": "arize",
        "project": scenario.project.pk,
        "reaction": "finding",
        "mapping_key": "monitor.id",
        "mapping_state": "monitor.status",
    }
    response = browser.post("/signals/new/mapping/", form)
    assert response.status_code == 201
    assert "gh_" in response.content.decode()
    assert SignalSource.objects.get().mapping == {
        "key": "monitor.id",
        "state": "monitor.status",
    }
    assert "arize" in browser.get("/signals/sources/").content.decode()
    assert browser.post("/signals/arize/end/").status_code == 302
