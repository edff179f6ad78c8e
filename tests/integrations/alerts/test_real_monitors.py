"""A real Prometheus and a real Alertmanager ask the portal, and are asked by it.

Where they are not installed, `test_signals.py` and `tests/deployments/checks/test_post_deploy_checks.py` alone play them.
"""

import json
import re
import subprocess
from contextlib import ExitStack, contextmanager
from datetime import UTC, datetime

import httpx
import pytest

from deployments.checks.registry import get_check_kinds
from devkit.launcher.layout import ROOT
from devkit.launcher.monitors import RULES, Monitors, find_monitor_binaries
from devkit.launcher.ports import free_port
from integrations.alerts.actions.create_source import create_alert_source
from integrations.alerts.models import Signal
from integrations.alerts.registry import get_source_types
from models_registry.models import Finding
from tests import factories
from tests.deployments.scenario import Ground
from tests.support.wait import wait_for

EXAMPLE = "https://gatehouse.example.com"
MANUAL = (ROOT / "docs" / "integrations" / "alerts.md").read_text()
DASHBOARD = json.loads((ROOT / "docker" / "grafana" / "gatehouse.json").read_text())

pytestmark = [
    pytest.mark.slow,
    pytest.mark.requires(
        find_monitor_binaries() is not None,
        reason="needs Prometheus and Alertmanager: apt-get install prometheus prometheus-alertmanager",
    ),
]


@contextmanager
def running(command, log):
    with log.open("wb") as out, subprocess.Popen(command, stdout=out, stderr=out) as process:
        try:
            yield
        finally:
            process.terminate()


@pytest.fixture(scope="module")
def monitors(live_server, tmp_path_factory):
    """Both, on the portal; Alertmanager as our manual says, but that it does not wait."""
    ports = free_port(), free_port()
    home = tmp_path_factory.mktemp("monitors")
    found = Monitors(*find_monitor_binaries(), home, *ports, rules=[RULES], interval="1s")
    found.configure({"gatehouse": live_server.url, "away": "http://127.0.0.1:9"}, live_server.url)
    at_once = "  group_wait: 0s\n  group_interval: 1s\n  repeat_interval: 1s\n"
    shown = re.search(r"```yaml\n(route:\n.*?)```", MANUAL, re.DOTALL)[1]
    (home / "alertmanager.yml").write_text(
        shown.replace(EXAMPLE, live_server.url)
        .replace("/etc/prometheus/gatehouse-token", str(found.token))
        .replace("route:\n", f"route:\n{at_once}")
    )
    with ExitStack() as stack:
        stack.enter_context(running(found.prometheus_command(), home / "prometheus.log"))
        stack.enter_context(running(found.alertmanager_command(), home / "alertmanager.log"))
        for url in (found.url, found.alertmanager_url):
            wait_for(lambda url=url: answers(f"{url}/-/ready"))
        yield found


def answers(url):
    try:
        return httpx.get(url).is_success
    except httpx.TransportError:
        return False


def asked(monitors, query):
    answer = httpx.get(f"{monitors.url}/api/v1/query", params={"query": query}).json()
    assert answer["status"] == "success", answer
    return answer["data"]["result"]


def test_prometheus_finds_every_metric_of_the_dashboard_and_of_the_rules(
    transactional_db, monitors
):
    wait_for(lambda: asked(monitors, 'up{job="gatehouse"} == 1'))
    shown = [target["expr"] for panel in DASHBOARD["panels"] for target in panel["targets"]]
    rules = httpx.get(f"{monitors.url}/api/v1/rules").json()["data"]["groups"][0]["rules"]
    wanted = " ".join([*shown, *(each["query"] for each in rules)])
    for query in shown:
        asked(monitors, query)
    names = httpx.get(f"{monitors.url}/api/v1/label/__name__/values").json()["data"]
    named = set(re.findall(r"\b(?:gatehouse|audit)_\w+", wanted))
    assert len(named) > 8
    # There is one for each destination of the log, and here is none.
    assert named - set(names) <= {"audit_stream_behind_seconds"}


@pytest.mark.parametrize(
    ("query", "outcome", "said"),
    [
        ('up{job="gatehouse"}', "holds", "It is 1."),
        ('scalar(up{job="gatehouse"})', "holds", "It is 1."),
        ("up", "broken", "It is 0, and has to be 1 at least."),
        ('up{job="nobody"}', "inconclusive", "no value"),
        ("vector(0) / vector(0)", "inconclusive", "NaN"),
        ("rate(up)", "inconclusive", "expected type range vector"),
    ],
)
def test_a_query_holds_only_where_prometheus_gives_good_numbers(
    transactional_db, monitors, query, outcome, said
):
    wait_for(lambda: len(asked(monitors, "up")) == 2 and asked(monitors, "sum(up) == 1"))
    wanted = {"address": monitors.url, "query": query, "at_least": "1"}
    look = get_check_kinds()["prometheus"].probe(wanted, None, datetime(2026, 1, 1, tzinfo=UTC))
    assert look.outcome == outcome, look.message
    assert said in look.message


def test_alertmanager_tells_as_the_manual_sets_it_up(transactional_db, monitors):
    ground = Ground.make()
    address = f"{EXAMPLE}/api/v1/signals/prometheus/"
    assert get_source_types()["alertmanager"].sample.replace("{address}", address) in MANUAL
    _, token = create_alert_source(
        name="prometheus",
        kind="alertmanager",
        project=ground.project,
        by=factories.person("oskar"),
    )
    monitors.token.write_text(token)

    def tell(**more):
        alert = {
            "labels": {"alertname": "Errors", "gatehouse_environment": "staging"},
            "annotations": {"summary": "5 % of the requests fail."},
            "startsAt": "2026-12-01T10:00:00Z",
            **more,
        }
        url = f"{monitors.alertmanager_url}/api/v2/alerts"
        httpx.post(url, json=[alert]).raise_for_status()

    def told():
        text = httpx.get(f"{monitors.alertmanager_url}/metrics").text
        sent = re.search(r'notifications_total\{integration="webhook"\} (\d+)', text)
        failed = re.findall(r'notifications_failed_total\{integration="webhook".*?\} (\d+)', text)
        assert set(failed) <= {"0"}
        return int(sent[1])

    tell()
    wait_for(lambda: told() >= 2)  # it repeats what goes on
    signal = Signal.objects.get()
    assert (signal.environment, signal.title) == (ground.staging, "5 % of the requests fail.")
    tell(endsAt=datetime.now(UTC).isoformat())
    wait_for(lambda: Signal.objects.get().state == "closed")
    assert Finding.objects.get().state == "settled"
