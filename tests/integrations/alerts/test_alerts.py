"""What monitors say is bound to what runs, leads to what its source is set to, and approves nothing."""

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
from integrations.alerts.actions.close_stale_alert import STALE_AFTER, close_stale_alert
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
from tests.deployments.scenario import Ground, run
from tests.support.api_clients import client_of

LABELS = {"alertname": "Errors", "severity": "critical", "gatehouse_environment": "staging"}


@pytest.fixture
def ground(kept_ground):
    return kept_ground


@pytest.fixture
def monitor(ground):
    return Monitor(ground)


class Monitor:
    """Alertmanager, as it posts."""

    def __init__(self, ground: Ground, **wanted):
        wanted = {"name": "prometheus", "kind": "alertmanager", **wanted}
        self.source, self.token = create_alert_source(
            **wanted, project=ground.project, by=factories.person("oskar")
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


def test_an_alert_opens_a_finding_and_closes_it_again(ground, monitor):
    answer = monitor.says(alert())
    assert (answer.status_code, answer.json()) == (202, {"taken": 1})
    finding = Finding.objects.get()
    assert (finding.environment, finding.severity) == (ground.staging, "critical")
    assert "5 % of the requests fail." in finding.sentence
    monitor.says(alert(status="resolved"))
    finding.refresh_from_db()
    assert finding.state == "settled"
    vera = client_of(factories.person("vera"))
    (row,) = vera.get("/api/v1/signals/?project=payments").json()["results"]
    assert (row["state"], row["environment"]) == ("closed", "staging")


def test_the_same_alert_a_thousand_times_is_one(monitor):
    for _ in range(20):
        assert monitor.says(*[alert()] * 50).status_code == 202
    assert Signal.objects.count() == Finding.objects.count() == 1


def test_of_a_signal_that_comes_again_and_again_only_the_last_time_is_read(ground):
    monitor = Monitor(ground, kind="mapping", mapping={"key": "id", "state": "status"})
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


def test_two_alerts_that_say_the_same_are_two_findings(monitor):
    monitor.says(alert("f1"), alert("f2"), alert("f3"))
    title = "5 % of the requests fail. (prometheus)"
    places = Finding.objects.order_by("pk").values_list("place", flat=True)
    assert list(places) == [title, f"{title} 2", f"{title} 3"]


def test_an_alert_for_something_unknown_is_listed_and_finds_nothing(monitor):
    monitor.says(alert(gatehouse_environment="mars"))
    assert Signal.objects.get().environment is None
    assert not Finding.objects.exists()


def test_a_namespace_says_which_environment_it_is(ground, monitor):
    ground.on_cluster("http://127.0.0.1:9")
    monitor.says(alert(gatehouse_environment="", namespace="payments"))
    assert Signal.objects.get().environment == ground.staging


def test_a_source_speaks_only_of_its_own_project(ground, monitor):
    factories.project("lending")
    monitor.says(alert(gatehouse_project="lending"))
    assert Signal.objects.get().environment is None


@pytest.mark.parametrize(
    ("body", "said"),
    [([], "no JSON object"), ({"version": "3"}, "version 4"), ({"alerts": []}, "version 4")],
)
def test_what_is_not_understood_is_refused_and_told(monitor, body, said):
    answer = monitor.post(body)
    assert (answer.status_code, answer.json()["code"]) == (400, "signal_refused")
    monitor.source.refresh_from_db()
    assert said in monitor.source.trouble


def test_only_its_token_opens_a_source(monitor):
    assert monitor.post({}, token="gh_other").status_code == 403
    oskar = client_of(factories.person("oskar"))
    assert oskar.delete("/api/v1/signal-sources/prometheus/").status_code == 204
    assert monitor.says(alert()).status_code == 403


def test_who_may_not_manage_the_project_lets_no_monitor_in(ground, monitor):
    wanted = {"name": "other", "kind": "grafana"}
    with pytest.raises(NotPermitted):
        create_alert_source(**wanted, project=ground.project, by=factories.person("vera"))
    with pytest.raises(NotPermitted):
        create_alert_source(**wanted, by=factories.person("oskar"))
    admin = factories.admin()
    with pytest.raises(AlreadyExists):
        create_alert_source(name="prometheus", kind="grafana", by=admin)
    for wrong in ({"kind": "oracle"}, {"kind": "mapping"}, {"reaction": "approve"}):
        with pytest.raises(InvalidAlertSource):
            create_alert_source(**{**wanted, **wrong}, by=admin)
    assert SignalSource.objects.count() == 1


def test_a_signal_may_ask_for_the_way_back_and_approves_nothing(ground):
    monitor = Monitor(ground, reaction="rollback")
    monitor.says(alert())
    signal = Signal.objects.get()
    react_to_alert(signal.pk)
    signal.refresh_from_db()
    assert "no way back" in signal.consequence
    assert not ChangeRequest.objects.exists()


def test_a_signal_asks_for_one_step_back_and_leaves_more_to_people(ground):
    ground.reached_by("manual")
    priya, versions = factories.person("priya"), [ground.version() for _ in range(3)]

    def arrives(request):
        submit_manual_result(run(request).pk, result="succeeded", comment="done", by=priya)

    for version in versions:
        arrives(ground.request(version))
    monitor = Monitor(ground, reaction="rollback")
    monitor.says(alert(started=timezone.now()))
    react_to_alert(Signal.objects.get().pk)
    back = ChangeRequest.objects.get(kind="rollback")
    arrives(ground.looked_at(back.number))
    monitor.says(alert("f2", started=timezone.now(), alertname="Latency"))
    react_to_alert(Signal.objects.first().pk)
    assert f"CR-{back.number} went back already" in Signal.objects.first().consequence
    assert ChangeRequest.objects.filter(kind="rollback").count() == 1


def test_a_signal_about_a_model_that_runs_asks_for_another_training(ground):
    ground.reached_by("manual")
    priya, admin, version = factories.person("priya"), factories.admin(), ground.model()
    submit_manual_result(
        run(ground.request(version)).pk, result="succeeded", comment="done", by=priya
    )
    spec = RegistrySpec(tracking_url="https://mlflow.example.com")
    registry = create_registry(ground.project, "mlflow", spec, by=admin)
    model = RegisteredModel.objects.create(
        registry=registry, artifact=version.artifact, name=version.artifact.name, fingerprint="0"
    )
    tool = TriggerSpec(kind="webhook", address="https://train.example.com/", secret="payments.key")
    create_trigger(ground.project, None, tool, by=admin)
    Monitor(ground, reaction="retraining").says(alert(started=timezone.now(), alertname="Drift"))
    react_to_alert(Signal.objects.get().pk)
    assert "is to be trained again" in Signal.objects.get().consequence
    request = RetrainingRequest.objects.get()
    assert (request.model, request.origin, request.state) == (model, "monitor", "requested")
    assert "5 % of the requests fail." in request.reason


def test_what_nobody_repeats_is_over(monitor):
    monitor.says(alert())
    signal = Signal.objects.get()
    assert not close_stale_alert(signal.pk)
    Signal.objects.update(heard_at=timezone.now() - STALE_AFTER)
    assert close_stale_alert(signal.pk)
    assert Finding.objects.get().state == "settled"


def test_what_comes_again_after_its_end_is_new_and_a_late_repetition_is_not(monitor):
    monitor.says(alert())
    monitor.says(alert(status="resolved"))
    monitor.says(alert())
    assert [each.state for each in Signal.objects.all()] == ["closed"]
    # Another monitor of the pair may be late by a minute; after a day of silence nobody is.
    Signal.objects.update(ended_at=timezone.now() - timedelta(hours=5))
    monitor.says(alert())
    assert [each.state for each in Signal.objects.all()] == ["open", "closed"]


def read(kind, body, **mapping):
    return get_source_types()[kind].parse(body, mapping)


def test_grafana_leads_to_its_panel():
    said = {**alert(), "panelURL": "https://grafana.example.com/d/1?viewPanel=2", "values": None}
    (heard,) = read("grafana", {"version": "1", "alerts": [said]})
    assert heard.link.endswith("viewPanel=2")


def test_datadog_recovers_by_its_cycle():
    body = {"cycle": "7", "transition": "Triggered", "title": "Slow", "tags": "env:x,namespace:pay"}
    (opened,) = read("datadog", body)
    (over,) = read("datadog", {**body, "transition": "Recovered"})
    assert (opened.key, opened.is_open, over.is_open) == ("7", True, False)
    assert opened.labels["namespace"] == "pay"
    with pytest.raises(InvalidAlertPayload):
        read("datadog", {**body, "cycle": "$ALERT_CYCLE"})


def filled_in(template, **values):
    """What Weights & Biases makes of a payload; a variable of another event is blank there."""
    return json.loads(re.sub(r"\$\{(\w+)\}", lambda found: values.get(found[1], ""), template))


def test_weights_and_biases_fills_in_the_payload_that_we_ask_for():
    sample = get_source_types()["wandb"].sample
    ours = {"event_type": "RUN_METRIC", "entity_name": "credit", "project_name": "scoring"}
    (heard,) = read("wandb", filled_in(sample, **ours))
    assert (heard.is_open, heard.severity) == (True, "high")
    assert heard.link == "https://wandb.ai/credit/scoring"
    assert heard.labels == {"gatehouse_environment": "production"}
    for body in (json.loads(sample), {"text": "hello"}, {"event": "", "project": ""}):
        with pytest.raises(InvalidAlertPayload):
            read("wandb", body)


def test_a_signature_that_does_not_fit_is_refused_in_whatever_form_it_comes(ground):
    monitor = Monitor(ground, name="wandb", kind="wandb")
    body = {"event": "RUN_METRIC", "project": "credit/scoring"}
    code = hmac.digest(monitor.token.encode(), json.dumps(body).encode(), "sha256")
    for said in (base64.b64encode(code).decode(), code.hex(), f"sha256={code.hex()}", ""):
        assert monitor.post(body, **{"X-Wandb-Signature": said}).status_code == 202
    answer = monitor.post({**body, "more": 1}, **{"X-Wandb-Signature": code.hex()})
    assert (answer.status_code, answer.json()["code"]) == (403, "unknown_sender")
    assert "as the webhook's secret" in answer.json()["detail"]


def test_anything_else_is_read_by_a_mapping():
    body = {"monitors": [{"id": 5, "status": "ALERT", "name": "Drift"}, {"id": 6, "status": "OK"}]}
    ways = {"items": "monitors", "key": "id", "state": "status", "title": "name"}
    first, second = read("mapping", body, **ways)
    assert (first.key, first.title, first.is_open, second.is_open) == ("5", "Drift", True, False)
    with pytest.raises(InvalidAlertPayload):
        read("mapping", {"monitors": [{}]}, **ways)


def test_a_monitor_is_let_in_on_a_page_that_shows_its_token_once(ground):
    browser = Client()
    browser.force_login(factories.person("oskar"))
    assert browser.get("/signals/new/mapping/").status_code == 200
    sent = {
        "name": "arize",
        "project": ground.project.pk,
        "reaction": "finding",
        "mapping_key": "monitor.id",
        "mapping_state": "monitor.status",
    }
    made = browser.post("/signals/new/mapping/", sent)
    assert made.status_code == 201
    assert "gh_" in made.content.decode()
    assert SignalSource.objects.get().mapping == {
        "key": "monitor.id",
        "state": "monitor.status",
    }
    assert "arize" in browser.get("/signals/").content.decode()
    assert browser.post("/signals/arize/end/").status_code == 302
