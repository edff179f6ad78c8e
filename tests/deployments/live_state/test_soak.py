"""Soak time counts only the time in which the release was deployed."""

from datetime import timedelta

import pytest
from django.utils import timezone

from deployments.actions.submit_manual_result import submit_manual_result
from deployments.models import Deployment
from releases.actions.activate_policy import activate_policy
from releases.actions.reevaluate import reevaluate
from releases.models import ChangeRequest
from releases.policy.document import Policy
from releases.simulation.policy_replay import replay_policy
from tests import factories
from tests.deployments.scenario import NO_APPROVALS_POLICY, run


@pytest.fixture
def soaking(scenario):
    """Production requires 24 hours of soak time in staging."""
    factories.member("omar", scenario.project, "operator")
    scenario.set_executor("manual")
    admin = factories.admin()
    document = {**NO_APPROVALS_POLICY, "requires": {"verified_in": ["staging"], "soak_hours": 24}}
    activate_policy(scenario.production, factories.policy("soak", document), by=admin)
    return scenario


def deploy_to_staging(scenario, hours_ago, release=None, *versions, **options):
    """Deploy to staging, backdated by the given number of hours."""
    request = scenario.submit(*versions, release=release, **options)
    submit_manual_result(
        run(request).pk, result="succeeded", comment="done", by=factories.person("omar")
    )
    when = timezone.now() - timedelta(hours=hours_ago)
    Deployment.objects.filter(change_request=request).update(started_at=when, finished_at=when)
    request.states.update(started_at=when, finished_at=when)
    ChangeRequest.objects.filter(pk=request.pk).update(deployed_at=when)
    return request.release


def gate(scenario, release):
    request = scenario.submit(release=release, environment=scenario.production)
    return request.gate_results.get(name="verified in staging")


def test_gate_passes_after_soak_time(soaking):
    assert gate(soaking, deploy_to_staging(soaking, 25)).outcome == "pass"


def test_gate_reports_when_soak_time_ends(soaking):
    release = deploy_to_staging(soaking, 10)
    result = gate(soaking, release)
    assert result.outcome == "inconclusive"
    ready = timezone.now() + timedelta(hours=14)
    assert f"{ready:%Y-%m-%d %H}" in result.satisfied_by
    request = ChangeRequest.objects.get(environment=soaking.production)
    before = request.blocking
    assert reevaluate(request.number, by=request.requested_by).blocking == before


def test_soak_time_stops_when_release_is_replaced(soaking):
    release = deploy_to_staging(soaking, 30)
    deploy_to_staging(soaking, 20)
    result = gate(soaking, release)
    assert result.outcome == "inconclusive"
    assert "for 10 hours of the required 24 hours, and is no longer deployed" in result.detail
    assert "let it run for another 14 hours" in result.satisfied_by


def test_soak_time_resumes_after_redeployment(soaking):
    release = deploy_to_staging(soaking, 40)
    deploy_to_staging(soaking, 25)
    deploy_to_staging(soaking, 8, release, kind="rollback")
    assert gate(soaking, release).outcome == "inconclusive"
    soaking.staging.states.filter(cause="rollback").update(
        finished_at=timezone.now() - timedelta(hours=10)
    )
    request = ChangeRequest.objects.get(environment=soaking.production)
    assert reevaluate(request.number, by=request.requested_by).state == "queued"


def test_bundle_soaks_only_while_all_items_are_deployed(soaking):
    web, api = soaking.version("payments-web"), soaking.version("payments-api")
    release = deploy_to_staging(soaking, 30, None, web, api)
    deploy_to_staging(soaking, 10, None, soaking.version("payments-web"))
    assert "for 20 hours" in gate(soaking, release).detail


def test_redeploying_same_digest_does_not_interrupt_soak(soaking):
    version = soaking.version()
    release = deploy_to_staging(soaking, 30, None, version)
    deploy_to_staging(soaking, 10, None, version, soaking.version("payments-web"))
    assert gate(soaking, release).outcome == "pass"


@pytest.mark.parametrize("fault", [None, "report_only", "rolled_back"])
def test_replay_counts_the_same_deployments_as_the_gate(scenario, fault):
    factories.member("omar", scenario.project, "operator")
    scenario.set_executor("manual")
    first, release = deploy_to_staging(scenario, 3), deploy_to_staging(scenario, 2)
    if fault == "rolled_back":
        deploy_to_staging(scenario, 1, first, kind="rollback")
    release.change_requests.update(report_only=fault == "report_only")
    assert scenario.submit(release=release, environment=scenario.production).state == "queued"
    draft = Policy.from_document({**NO_APPROVALS_POLICY, "requires": {"verified_in": ["staging"]}})
    assert len(replay_policy(draft, scenario.production).blocked) == bool(fault)


def test_replay_counts_a_deployment_until_it_is_partly_rolled_back(scenario):
    factories.member("omar", scenario.project, "operator")
    scenario.set_executor("manual")
    first = deploy_to_staging(scenario, 3)
    release = deploy_to_staging(scenario, 2, None, scenario.version(), scenario.version("worker"))
    deploy_to_staging(scenario, 1, first, kind="rollback")
    assert release.change_requests.get().partly_rolled_back
    request = scenario.submit(release=release, environment=scenario.production)
    draft = Policy.from_document({**NO_APPROVALS_POLICY, "requires": {"verified_in": ["staging"]}})
    assert len(replay_policy(draft, scenario.production).blocked) == 1

    before_rollback = timezone.now() - timedelta(minutes=90)
    ChangeRequest.objects.filter(pk=request.pk).update(
        state="withdrawn", state_since=before_rollback
    )
    assert not replay_policy(draft, scenario.production).blocked
