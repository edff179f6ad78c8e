"""Targets that another tool deploys to, watched read-only, and namespaces that projects share."""

import pytest
from django.utils import timezone

from catalog.errors import InvalidInput
from catalog.models import Environment
from catalog.protection.errors import ApprovalRequired
from deployments.actions.report_job_status import report_job_status
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.errors import NotAwaitingResult
from deployments.lifecycle.job_claims import store_claim
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.models import Cluster, Deployment, Target
from deployments.runner.deploy import run_deployment
from deployments.targets.approval_statement import get_statement_target
from tests import factories
from tests.deployments.scenario import NAMESPACE, get_step_states, run
from tests.deployments.targets.watched import REGISTRY, read, start, submit_import, watch


def report_success(deployment):
    submit_manual_result(deployment.pk, result="succeeded", by=factories.person("priya"))


def take_turn(deployment, **changes):
    Deployment.objects.filter(pk=deployment.pk).update(try_again_at=None, **changes)
    run_deployment(deployment.change_request_id, worker="celery@one")
    return Deployment.objects.get(pk=deployment.pk)


def test_reported_success_is_verified_and_binds_workloads(scenario, api):
    target = watch(scenario, api)
    version, notes = scenario.version(), scenario.version("notes", kind="file")
    start(api, "api", f"{REGISTRY}/payments-api:old")
    deployment = run(scenario.request(version, notes))
    report_success(deployment)
    with pytest.raises(NotAwaitingResult, match="already reported"):
        report_success(deployment)
    deployment = take_turn(deployment)
    assert deployment.change_request.state == "verifying"
    assert f"but {version.digest} was approved" in deployment.steps.last().sentence

    start(api, "api", f"{REGISTRY}/payments-api@{version.digest}")
    assert run(deployment.change_request).state == "succeeded"
    assert [binding.place for binding in target.bindings.all()] == ["api/app"]
    assert Target.objects.get(pk=target.pk).revision == target.revision
    runs = get_deployed_state(scenario.staging.pk).by_artifact
    assert {name: run.verification for name, run in runs.items()} == {
        "payments-api": "compared",
        "notes": "not_compared",
    }


def test_reported_success_fails_if_release_never_runs(scenario, api):
    target = watch(scenario, api)
    deployment = run(scenario.request())
    report_success(deployment)
    deployment = take_turn(deployment, give_up_at=timezone.now())
    assert get_step_states(deployment) == [("attest", "done"), ("verify", "failed")]
    assert "No workload uses payments-api" in deployment.reason
    assert "Nothing was rolled back" in deployment.reason
    assert not target.bindings.exists()


def test_job_may_repeat_its_report_during_verification(scenario, api):
    watch(scenario, api)
    deployment = run(scenario.request())
    store_claim(deployment, "token", None, by=deployment.change_request.requested_by)
    for status in ("succeeded", "succeeded", "running"):
        response = report_job_status(deployment.pk, "token", status=status)
        assert (response.state, response.should_stop) == ("running", False)


def test_watch_is_in_statement_only_if_set(scenario, api):
    scenario.set_executor("manual")
    assert set(get_statement_target(scenario.staging)) == {
        "executor",
        "revision",
        "timeout_seconds",
    }
    watch(scenario, api, selector="team=a")
    signed = get_statement_target(scenario.staging)
    assert (signed["namespace"], signed["selector"]) == (NAMESPACE, "team=a")


@pytest.mark.parametrize(
    "change", [{"cluster": None, "namespace": ""}, {"selector": "team=a"}], ids=["remove", "narrow"]
)
def test_changing_protected_watch_needs_second_person(scenario, api, change):
    target = watch(scenario, api)
    Environment.objects.filter(pk=scenario.staging.pk).update(protected=True)
    with pytest.raises(ApprovalRequired):
        scenario.set_executor(
            "manual", **{"cluster": target.cluster, "namespace": NAMESPACE, **change}
        )
    assert Target.objects.get(pk=target.pk).revision == target.revision


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"cluster": None}, "Select the cluster to watch"),
        ({"namespace": ""}, "Enter the namespace to watch"),
        ({"namespace": "kube-system"}, "reserved"),
        ({"selector": "team!=a"}, "not a key=value pair"),
        ({"selector": "team in (a)"}, "not a key=value pair"),
        ({"selector": "team=a,team=b"}, "listed twice"),
    ],
)
def test_invalid_watch_is_rejected(scenario, fields, message):
    cluster = Cluster.objects.create(name="sandbox")
    with pytest.raises(InvalidInput) as refused:
        scenario.set_executor("manual", **{"cluster": cluster, "namespace": NAMESPACE, **fields})
    assert message in str(refused.value.fields)


def test_projects_share_namespace_only_if_allowed_and_disjoint(scenario, api):
    cluster = watch(scenario, api).cluster
    other = factories.project("billing").environments.first()

    def join(selector):
        spec = TargetSpec(
            executor="manual", cluster=cluster, namespace=NAMESPACE, selector=selector
        )
        return set_target(other, spec, by=factories.admin())

    with pytest.raises(InvalidInput, match="used by another project"):
        join("team=b")
    Cluster.objects.update(shared_namespaces=[NAMESPACE])
    with pytest.raises(InvalidInput, match="could match another project"):
        join("team=b")  # payments still covers the whole namespace
    watch(scenario, api, selector="team=a")
    for overlapping in ("team=a", "tier=web", "team=a,tier=web"):
        with pytest.raises(InvalidInput, match="could match another project"):
            join(overlapping)
    join("team=b")
    with pytest.raises(InvalidInput, match="Enter a label selector"):
        watch(scenario, api)


def test_selector_hides_and_protects_other_workloads(scenario, api):
    start(api, "ours", labels={"team": "a"})
    start(api, "theirs", labels={"team": "b"})
    target = watch(scenario, api, "kubernetes", selector="team=a")
    test = read(target)
    assert [workload["name"] for workload in test.workloads] == ["ours"]
    assert "theirs" not in str(test.inventory) + str(submit_import(scenario, target).imported)
    scenario.bind(workload="theirs")
    request = scenario.submit()
    assert request.state == "blocked"
    assert "matches the target's label selector" in request.blocking[0]
