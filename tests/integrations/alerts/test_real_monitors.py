"""Integration with a real Prometheus and a real Alertmanager.

Without these programs, only `test_alerts.py` and
`tests/deployments/checks/test_post_deploy_checks.py` cover them, using fakes.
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
from devkit.launcher.monitors import ALERT_RULES_FILE, MonitoringStack, find_monitor_binaries
from devkit.launcher.ports import free_port
from integrations.alerts.actions.create_source import create_alert_source
from integrations.alerts.models import Signal
from integrations.alerts.registry import get_source_types
from models_registry.models import Finding
from tests import factories
from tests.deployments.scenario import DeploymentScenario
from tests.support import plain_http
from tests.support.closed_port import CLOSED_URL
from tests.support.wait import wait_for

EXAMPLE = "https://gatehouse.example.com"
MANUAL = (ROOT / "docs" / "guides" / "monitoring-rules.md").read_text()
DASHBOARD = json.loads((ROOT / "docker" / "grafana" / "gatehouse.json").read_text())
# `up` itself drops to 0 whenever a scrape takes more than its one second.
WAS_UP = 'max_over_time(up{job="gatehouse"}[1h])'

pytestmark = [
    pytest.mark.slow,
    pytest.mark.requires(
        find_monitor_binaries() is not None,
        reason="needs Prometheus and Alertmanager: apt-get install prometheus prometheus-alertmanager",
        is_server=True,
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
    """Run both against Gatehouse, with the documented Alertmanager config minus its delays."""
    ports = free_port(), free_port()
    home = tmp_path_factory.mktemp("monitors")
    servers = MonitoringStack(
        *find_monitor_binaries(), home, *ports, rules=[ALERT_RULES_FILE], interval="1s"
    )
    servers.configure({"gatehouse": live_server.url, "away": CLOSED_URL}, live_server.url)
    no_delays = "  group_wait: 0s\n  group_interval: 1s\n  repeat_interval: 1s\n"
    documented = re.search(r"```yaml\n(route:\n.*?)```", MANUAL, re.DOTALL)[1]
    (home / "alertmanager.yml").write_text(
        documented.replace(EXAMPLE, live_server.url)
        .replace("/etc/prometheus/gatehouse-token", str(servers.token))
        .replace("route:\n", f"route:\n{no_delays}")
    )
    with ExitStack() as stack:
        stack.enter_context(running(servers.prometheus_command(), home / "prometheus.log"))
        stack.enter_context(running(servers.alertmanager_command(), home / "alertmanager.log"))
        for url in (servers.url, get_alertmanager_url(servers)):
            wait_for(lambda url=url: is_ready(f"{url}/-/ready"))
        yield servers


def get_alertmanager_url(stack):
    return f"http://127.0.0.1:{stack.alertmanager_port}"


def is_ready(url):
    try:
        return plain_http.get(url).is_success
    except httpx.TransportError:
        return False


def run_query(monitors, query):
    response = plain_http.get(f"{monitors.url}/api/v1/query", params={"query": query}).json()
    assert response["status"] == "success", response
    return response["data"]["result"]


def test_prometheus_scrapes_every_dashboard_and_rule_metric(transactional_db, monitors):
    wait_for(lambda: run_query(monitors, 'up{job="gatehouse"} == 1'))
    panel_queries = [target["expr"] for panel in DASHBOARD["panels"] for target in panel["targets"]]
    rules = plain_http.get(f"{monitors.url}/api/v1/rules").json()["data"]["groups"][0]["rules"]
    query_spec = " ".join([*panel_queries, *(rule["query"] for rule in rules)])
    for query in panel_queries:
        run_query(monitors, query)
    names = plain_http.get(f"{monitors.url}/api/v1/label/__name__/values").json()["data"]
    used = set(re.findall(r"\b(?:gatehouse|audit)_\w+", query_spec))
    assert len(used) > 8
    # This metric exists per streaming destination, and there are none here.
    assert used - set(names) <= {"audit_stream_behind_seconds"}


@pytest.mark.parametrize(
    ("query", "outcome", "expected"),
    [
        (WAS_UP, "holds", "The value is 1."),
        (f"scalar({WAS_UP})", "holds", "The value is 1."),
        ("up", "broken", "The value 0 is below the minimum of 1."),
        ('up{job="nobody"}', "inconclusive", "returned no data"),
        ("vector(0) / vector(0)", "inconclusive", "NaN"),
        ("rate(up)", "inconclusive", "expected type range vector"),
    ],
)
def test_prometheus_check_passes_only_for_values_in_range(
    transactional_db, monitors, query, outcome, expected
):
    wait_for(lambda: len(run_query(monitors, "up")) == 2 and run_query(monitors, "sum(up) == 1"))
    query_spec = {"address": monitors.url, "query": query, "at_least": "1"}
    probe = get_check_kinds()["prometheus"].probe(
        query_spec, None, datetime(2026, 1, 1, tzinfo=UTC)
    )
    assert probe.outcome == outcome, probe.message
    assert expected in probe.message


def test_prometheus_check_compares_decimals_exactly(transactional_db, monitors):
    for query, bounds, outcome, message in [
        ("0.01", {"at_most": "0.01"}, "holds", "The value is 0.01."),
        ("vector(99) / 100", {"at_least": "0.99"}, "holds", "The value is 0.99."),
        ("1e-7", {"at_least": "0.0000001", "at_most": "1e-7"}, "holds", "1e-7"),
        ("0.010000001", {"at_most": "0.01"}, "broken", "0.010000001 is above the maximum of 0.01"),
        ("1 / 0", {"at_most": "1"}, "broken", "Infinity is above"),
    ]:
        config = {"address": monitors.url, "query": query, **bounds}
        probe = get_check_kinds()["prometheus"].probe(config, None, datetime.now(UTC))
        assert probe.outcome == outcome and message in probe.message, (query, probe)


@pytest.mark.parametrize(
    ("copies", "outcome", "expected"),
    [(1, "holds", "The value is 1."), (100, "inconclusive", "too many series")],
)
def test_prometheus_check_reads_long_responses(
    transactional_db, monitors, copies, outcome, expected
):
    """The response has 302 series, each with a label of 400 bytes times `copies`."""
    series = " or ".join(f'label_replace(vector(1), "pod", "{n}", "", "")' for n in range(302))
    padded = f'label_replace({series}, "padding", "{"x" * 400}", "", "")'
    query = f'label_replace({padded}, "padding", "{"$1" * copies}", "padding", "(.*)")'
    config = {"address": monitors.url, "query": query, "at_least": "1"}
    probe = get_check_kinds()["prometheus"].probe(config, None, datetime.now(UTC))
    assert probe.outcome == outcome and expected in probe.message, probe


def test_alertmanager_delivers_alerts_with_documented_config(transactional_db, monitors):
    scenario = DeploymentScenario.make()
    address = f"{EXAMPLE}/api/v1/signals/prometheus/"
    assert get_source_types()["alertmanager"].sample.replace("{address}", address) in MANUAL
    _, token = create_alert_source(
        name="prometheus",
        kind="alertmanager",
        project=scenario.project,
        by=factories.person("oskar"),
    )
    monitors.token.write_text(token)

    def post_alert(**fields):
        alert = {
            "labels": {"alertname": "Errors", "gatehouse_environment": "staging"},
            "annotations": {"summary": "5 % of the requests fail."},
            "startsAt": "2026-12-01T10:00:00Z",
            **fields,
        }
        url = f"{get_alertmanager_url(monitors)}/api/v2/alerts"
        httpx.post(url, json=[alert]).raise_for_status()

    def count_notifications():
        text = plain_http.get(f"{get_alertmanager_url(monitors)}/metrics").text
        sent = re.search(r'notifications_total\{integration="webhook"\} (\d+)', text)
        failed = re.findall(r'notifications_failed_total\{integration="webhook".*?\} (\d+)', text)
        assert set(failed) <= {"0"}
        return int(sent[1])

    post_alert()
    wait_for(lambda: count_notifications() >= 2)  # firing alerts are repeated
    signal = Signal.objects.get()
    assert (signal.environment, signal.title) == (scenario.staging, "5 % of the requests fail.")
    post_alert(endsAt=datetime.now(UTC).isoformat())
    wait_for(lambda: Signal.objects.get().state == "closed")
    assert Finding.objects.get().state == "settled"
