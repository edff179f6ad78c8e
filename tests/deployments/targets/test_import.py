"""Importing the live state: what it approves, and how gates and quarantines apply."""

from io import BytesIO

import pytest
from django.test import Client

from catalog.errors import AlreadyExists, DomainError, NotPermitted
from catalog.models import Environment
from deployments.actions.import_live_state import import_live_state, request_inventory
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.errors import ImportRefused, LiveStateNotRead
from deployments.lifecycle.queue import find_unclaimed_requests
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.imports import is_imported
from deployments.live_state.rollback import roll_back
from deployments.models import TargetTest
from deployments.targets.connection_test import run_pending_test
from integrations.ci_gates.matching import match_gate_request
from integrations.ci_gates.models import GateRequest
from releases.actions.activate_baseline import activate_baseline
from releases.actions.add_evidence import add_evidence
from releases.actions.add_quarantine import add_quarantine
from releases.actions.approve import approve
from releases.history import DeploymentHistory
from releases.history.rollback_planner import plan_rollback
from releases.models import AutoPromotion
from tests import factories
from tests.deployments.scenario import NO_APPROVALS_POLICY, run
from tests.deployments.targets.watched import REGISTRY, read, start, submit_import, watch
from tests.guarantees.inputs.responsibility import is_excluded, shows_responsibility
from tests.releases.scenario import junit
from tests.support.api_clients import create_api_client

TESTS_GATE = {"name": "tests", "evidence": "junit", "expression": "evidence.failed == 0"}
SECURITY = [{"name": "security", "required": 1, "roles": ["security"]}]
PAGE = "/projects/payments/environments/staging/import/"


@pytest.fixture
def target(scenario, api):
    start(api, "web")
    return watch(scenario, api)


def require_gates(scenario, approvals=SECURITY):
    duties = {"unknown_authors": "block"}
    scenario.policy("strict", gates=[TESTS_GATE], approvals=approvals, separation_of_duties=duties)


def approve_and_run(request):
    approve(request.number, statement_digest=request.statement.digest, by=factories.person("sofia"))
    return run(request)


def outcomes(request):
    return dict(request.gate_results.values_list("name", "outcome"))


@pytest.mark.parametrize("executor", ["kubernetes", "pipeline"])
def test_import_binds_after_approval_and_changes_nothing(scenario, api, executor):
    require_gates(scenario)
    Environment.objects.filter(pk=scenario.production.pk).update(auto_promote=True)
    digest = start(api, "web")
    start(api, "worker", f"{REGISTRY}/web:1.0")
    start(api, "legacy", f"{REGISTRY}/web:0.9")
    target, before = watch(scenario, api, executor), api.workload("web")
    request = submit_import(scenario, target)
    assert request.state == "awaiting_approval", request.blocking
    assert outcomes(request) == {"tests": "warn", "known authors": "warn"}
    assert digest in str(request.statement.document["imported"]["containers"])
    assert not target.bindings.exists()
    assert not is_imported(scenario.staging)

    approve(request.number, statement_digest=request.statement.digest, by=factories.person("sofia"))
    assert list(find_unclaimed_requests()) == [request.number]
    gate_request = GateRequest(environment=scenario.staging, asked_for=request.number)
    assert match_gate_request(gate_request).approved is False
    assert run(request).state == "succeeded"
    bound = dict(target.bindings.values_list("workload", "artifact__name"))
    assert bound["web"] == bound["worker"] != bound["legacy"]
    assert get_deployed_state(scenario.staging.pk).all_compared
    assert api.workload("web") == before
    assert is_imported(scenario.staging)
    assert not AutoPromotion.objects.exists()
    watch(scenario, api, executor, selector="team=a")
    assert not is_imported(scenario.staging)


def test_import_is_rollback_target_despite_missing_reports(scenario, api):
    digest = start(api, "web")
    require_gates(scenario)
    approve_and_run(submit_import(scenario, watch(scenario, api, "kubernetes")))
    version = scenario.version("web", "2.0")
    assert scenario.submit(version).state == "blocked"
    scenario.policy("lenient")
    assert run(scenario.request(version)).state == "succeeded"
    scenario.policy("strict-again", gates=[TESTS_GATE], approvals=SECURITY)
    request = roll_back(scenario.staging, reason="it fails", by=factories.person("priya"))
    assert approve_and_run(scenario.complete_dry_run(request.number)).state == "succeeded"
    assert api.digests("web") == {digest}


def test_changed_digest_fails_approved_import(scenario, api, target):
    require_gates(scenario)
    request = submit_import(scenario, target)
    start(api, "web", f"{REGISTRY}/web:1.1")
    deployment = approve_and_run(request)
    assert deployment.state == "failed"
    assert "web/app is set to registry.example.com/web:1.1" in deployment.reason
    assert not deployment.is_to_take_back
    assert not target.bindings.exists()
    assert not get_deployed_state(scenario.staging.pk).doubts


def test_failed_import_is_nothing_to_roll_back(scenario, api, target):
    require_gates(scenario)
    approve_and_run(submit_import(scenario, target))
    request = submit_import(scenario, target)
    start(api, "web", f"{REGISTRY}/web:1.1")
    assert approve_and_run(request).state == "failed"
    assert plan_rollback(DeploymentHistory.load(scenario.staging.pk)) is None


def test_second_import_exempts_only_unchanged_content(scenario, api, target):
    require_gates(scenario)
    approve_and_run(submit_import(scenario, target))
    start(api, "smuggled")
    request = submit_import(scenario, target)
    results = request.gate_results.filter(name="tests")
    assert dict(results.values_list("item__artifact_version__artifact__name", "outcome")) == {
        "web": "warn",
        "smuggled": "inconclusive",
    }
    assert request.state == "blocked"


def test_artifact_that_gatehouse_deployed_is_not_exempt(scenario, api, target):
    version = scenario.version("web")
    start(api, "web", f"{REGISTRY}/web@{version.digest}")
    deployment = run(scenario.request(version))
    submit_manual_result(deployment.pk, result="succeeded", by=factories.person("priya"))
    assert run(deployment.change_request).state == "succeeded"
    require_gates(scenario)
    start(api, "web", f"{REGISTRY}/web:hotfix")
    assert outcomes(submit_import(scenario, target)) == {
        "tests": "inconclusive",
        "known authors": "fail",
    }


def test_existing_report_is_evaluated(scenario, api, target):
    require_gates(scenario)
    version = scenario.version("storefront", digest=api.digests("web").pop())
    add_evidence(version, kind="junit", stream=BytesIO(junit(failed=1)), by=factories.admin())
    request = submit_import(scenario, target)
    assert (request.state, outcomes(request)["tests"]) == ("blocked", "fail")


def test_missing_report_blocks_if_nobody_approves(scenario, target):
    require_gates(scenario, approvals=[])
    assert outcomes(submit_import(scenario, target)) == {
        "tests": "inconclusive",
        "known authors": "warn",
    }


def test_baseline_gate_is_not_exempt(scenario, target):
    admin, document = factories.admin(), {**NO_APPROVALS_POLICY, "gates": [TESTS_GATE]}
    activate_baseline(factories.policy("company", document), by=admin)
    require_gates(scenario)
    assert sorted(outcomes(submit_import(scenario, target)).values()) == [
        "inconclusive",
        "warn",
        "warn",
    ]


def test_only_first_import_allows_sidecars(scenario, target):
    def import_with_sidecar(repository):
        test = read(target)
        test.inventory["sidecars"] = {repository: [factories.digest(repository)]}
        test.save()
        request = import_live_state(scenario.staging, reason="mesh", by=factories.person("priya"))
        assert run(scenario.complete_dry_run(request.number)).state == "succeeded"
        target.refresh_from_db()
        return target.options["sidecars"]

    assert import_with_sidecar("example.com/proxy") == "example.com/proxy"
    assert import_with_sidecar("example.com/miner") == "example.com/proxy"


@pytest.mark.reasons("import_without_approver")
def test_protected_environment_needs_approval_rule(scenario, target):
    Environment.objects.filter(pk=scenario.staging.pk).update(protected=True)
    assert "an import needs an approval" in submit_import(scenario, target).blocking[0]


def test_quarantined_content_cannot_be_imported(scenario, api, target):
    version = scenario.version("storefront", digest=api.digests("web").pop())
    add_quarantine(version, reason="backdoor", by=factories.admin())
    with pytest.raises(DomainError, match="quarantined"):
        submit_import(scenario, target)


def test_import_is_refused_with_reason(scenario, api):
    priya = factories.person("priya")
    with pytest.raises(ImportRefused, match="is not watched"):
        request_inventory(scenario.staging, by=priya)
    target = watch(scenario, api)
    with pytest.raises(NotPermitted):
        import_live_state(scenario.staging, reason="onboarding", by=factories.person("sofia"))
    with pytest.raises(LiveStateNotRead):
        import_live_state(scenario.staging, reason="onboarding", by=priya)
    with pytest.raises(ImportRefused, match="runs nothing"):
        submit_import(scenario, target)
    start(api, "web")
    submit_import(scenario, target)
    with pytest.raises(AlreadyExists, match="already imports"):
        submit_import(scenario, target)


def test_refusal_is_not_repeated_after_its_cause_is_fixed(scenario, api):
    target, priya = watch(scenario, api), factories.person("priya")
    with pytest.raises(ImportRefused, match="runs nothing"):
        submit_import(scenario, target)
    start(api, "web")

    run_pending_test(request_inventory(scenario.staging, by=priya).pk)

    assert import_live_state(scenario.staging, reason="onboarding", by=priya).imported


def test_import_is_refused_if_another_environment_covers_workloads(scenario, api, target):
    watch(scenario, api, environment=scenario.production)
    with pytest.raises(ImportRefused, match="production can cover the same workloads"):
        submit_import(scenario, target)


def test_api_returns_change_request(scenario, target):
    read(target)
    client = create_api_client(factories.person("priya"))
    response = client.post(f"/api/v1{PAGE}", {"reason": "onboarding"}, format="json")
    assert response.status_code == 201, response.content
    assert response.json()["number"] == scenario.staging.change_requests.get().number


def test_page_submits_only_what_it_showed(scenario, api, target):
    require_gates(scenario)
    client = Client()
    client.force_login(factories.person("priya"))
    assert "Reading the live state" in client.post(f"{PAGE}read/", follow=True).text
    read(target)
    shown = {"reason": "onboarding", "plan_digest": client.get(PAGE).context["plan_digest"]}
    start(api, "worker")
    read(target)
    response = client.post(PAGE, shown)
    assert "The live state has changed" in response.text
    response = client.post(
        PAGE, shown | {"plan_digest": response.context["plan_digest"]}, follow=True
    )
    assert "This content did not go through Gatehouse" in response.text
    assert "3 of 3 not checked" in response.text
    assert "worker/app" in response.text


def test_refusal_shows_when_the_live_state_was_read(target, client):
    read(target)
    TargetTest.objects.update(inventory={"error": "The account may not list Secrets."})
    client.force_login(factories.person("priya"))
    page = client.get(PAGE).text
    assert "The account may not list Secrets." in page
    assert "Read on" in page


@shows_responsibility("import_live_state")
def test_the_importer_cannot_approve(scenario, api):
    target = watch(scenario, api)
    start(api, "web")
    request = submit_import(scenario, target)
    assert request.requested_by.is_person
    assert is_excluded(request.requested_by, request)
