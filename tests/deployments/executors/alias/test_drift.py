"""An alias target's live state and findings."""

from datetime import timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from assurance.change_report.scope import ReportScope
from assurance.change_report.unwatched import find_unwatched
from deployments.actions.accept_finding import accept_finding
from deployments.actions.record_live_state import record_polled_state
from deployments.findings.remediation import adopt_live_state, revert_drift
from deployments.models import Target
from deployments.observation.polling import find_due_polls
from deployments.runner.polling import poll_target
from tests import factories
from tests.assurance.change_report.report import read_rows
from tests.deployments.executors.gitops.scenario import turn
from tests.deployments.inventory.reports import sbom, upload
from tests.models_registry.scenario import register_trained_version
from tests.support.api_clients import create_api_client


@pytest.mark.parametrize(("remedy", "expected"), [(revert_drift, 1), (adopt_live_state, 2)])
def test_moved_alias_is_one_critical_finding_until_remedied(team, remedy, expected):
    team.deploy(1)
    team.move(2)
    [finding] = team.poll()
    assert (finding.kind, finding.severity, team.health) == (
        "changed_by_hand",
        "critical",
        "problem",
    )
    assert team.poll() == [finding]
    request = remedy(finding, reason="Checked.", by=factories.person("priya"))
    assert turn(request).state == "succeeded"
    assert (team.champion, team.poll(), team.health) == (expected, [], "in_sync")
    assert [(row.finding, row.result) for row in read_rows() if row.finding] == [
        (finding.pk, "resolved")
    ]


def test_inventory_finds_the_version_that_the_alias_was_moved_to(team):
    team.deploy(1)
    upload(team.version(2), sbom("pkg:pypi/torch@2.0.0"))
    team.move(2)
    team.poll()

    answer = create_api_client(factories.admin()).get("/api/v1/inventory/?package=torch").json()
    assert [(row["version"], row["change_request"]) for row in answer["results"]] == [("2", None)]


def test_time_without_readings_is_reported_as_not_watched(team):
    team.poll()
    scope, earlier = (
        ReportScope(projects=None, tier="production"),
        timezone.now() - timedelta(hours=1),
    )
    assert find_unwatched(scope) == []
    Target.objects.update(polled_at=earlier)

    assert "did not read" in find_unwatched(scope)[0].reason
    team.poll()
    assert "did not read" in find_unwatched(scope)[0].reason


def test_api_does_not_report_a_replaced_version_as_running(team):
    environment, client = team.scenario.production, create_api_client(factories.admin())

    def read():
        url = f"/api/v1/projects/{environment.project.slug}/environments/{environment.name}/"
        body, dashboard = client.get(url).json(), client.get("/api/v1/dashboard/").content.decode()
        status = body["verification"][0]["status"]
        assert f'"verification":"{status}"' in dashboard
        return len(body["should_run"]), len(body["runs"]), status

    team.deploy(1)
    assert read() == (1, 1, "compared")
    team.move(2)
    [finding] = team.poll()
    assert read() == (1, 0, "drifted")
    accept_finding(finding, reason="Known.", by=factories.admin())
    assert read() == (1, 0, "drifted")
    team.move(1)
    team.poll()
    assert read() == (1, 1, "compared")


def test_alias_that_was_never_deployed_is_critical(team):
    team.move(2)
    [finding] = team.poll()
    assert (finding.kind, finding.severity) == ("not_approved", "critical")
    turn(adopt_live_state(finding, reason="It serves.", by=factories.person("priya")))
    assert team.poll() == []


def test_removed_alias_can_be_restored(team):
    team.deploy(1)
    team.anna.remove_alias("credit-risk", "champion")
    [finding] = team.poll()
    assert finding.kind == "not_running"
    turn(revert_drift(finding, reason="Back.", by=factories.person("priya")))
    assert (team.champion, team.poll()) == (1, [])


@pytest.mark.parametrize("status", [429, 503, 401])
def test_unavailable_registry_is_unknown(team, fake_mlflow, status):
    team.deploy(1)
    team.poll()
    fake_mlflow.faults.append(lambda call, params: (status, b"{}"))
    poll_target(team.scenario.production.target.pk)
    assert f"HTTP {status}" in team.live_state.why_not
    assert team.health == "unverified"
    fake_mlflow.faults.clear()
    assert (team.poll(), team.health) == ([], "in_sync")


def test_disabled_registry_is_unknown_and_not_contacted(team, fake_mlflow):
    team.deploy(1)
    team.model_project.change(is_active=False)
    fake_mlflow.calls.clear()
    poll_target(team.scenario.production.target.pk)
    assert (fake_mlflow.calls, team.health) == ([], "unverified")


def test_old_reading_is_due_and_then_unknown(team):
    target = team.scenario.production.target
    team.poll()
    assert find_due_polls() == []
    team.deploy(1)
    assert (find_due_polls(), team.live_state.is_known) == ([target.pk], False)
    team.poll()
    assert team.live_state.is_known
    Target.objects.update(polled_at=timezone.now() - timedelta(minutes=6))
    assert (find_due_polls(), team.health) == ([target.pk], "unverified")
    assert not team.live_state.is_known


def test_reading_that_began_before_a_deployment_ended_is_discarded(team):
    target, started_at = Target.objects.get(executor="alias"), timezone.now()
    team.deploy(1)
    record_polled_state(target, {}, error="", started_at=started_at)
    assert not team.scenario.production.snapshots.exists()


def test_reading_has_a_constant_number_of_queries_and_calls(team, fake_mlflow):
    def measure():
        team.poll()
        fake_mlflow.calls.clear()
        with CaptureQueriesContext(connection) as queries:
            poll_target(team.scenario.production.target.pk)
        return len(queries), len(fake_mlflow.calls)

    team.move(1)
    few = measure()
    for name in ("credit-risk-b", "credit-risk-c"):
        team.anna.model(name)
        register_trained_version(team.anna, name)
        team.anna.alias(name, "champion", 1)
    assert measure() == few
