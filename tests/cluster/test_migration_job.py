"""The migration Job of a Kubernetes target, on a real control plane."""

import json
import os

import pytest
from django.utils import timezone

from deployments.live_state.deployment_jobs import get_deployment_jobs
from deployments.models import DeploymentStep
from deployments.runner.deploy import run_deployment
from models_registry.models import Finding
from releases.actions.add_quarantine import add_quarantine
from releases.models import ChangeKind
from tests import factories
from tests.cluster.documented_roles import read_role_rules, use_account
from tests.cluster.drift_scenario import WatchedNamespace
from tests.deployments.scenario import get_step_states, run
from tests.deployments.stop.support import stop
from tests.support.wait import wait_for

MIGRATION = {"workload": "api", "container": "app", "command": ["./migrate", "up"]}
JOB_RULE = {"apiGroups": ["batch"], "resources": ["jobs"], "verbs": ["get", "create"]}
drill = pytest.mark.skipif("GATEHOUSE_TORTURE" not in os.environ, reason="runs in `make drills`")


@pytest.fixture
def scenario(cached_scenario, real_cluster, kubectl, namespace, tmp_path):
    rules = [*read_role_rules("kubernetes.md"), JOB_RULE]
    use_account(kubectl, tmp_path / "kubeconfig", namespace, rules)
    cached_scenario.set_executor(
        "kubernetes", cluster=real_cluster, namespace=namespace, migration=MIGRATION
    )
    cached_scenario.bind(adopt=True)
    return cached_scenario


@pytest.fixture
def read(kubectl, namespace):
    return lambda *what: json.loads(kubectl("get", "-n", namespace, "-ojson", *what).stdout)


def create_workload(kubectl, namespace, **pod):
    container = {
        "name": "app",
        "image": "registry.example.com/payments-api:0.1",
        "args": ["serve"],
        "env": [{"name": "DATABASE", "value": "db.internal"}],
        "readinessProbe": {"tcpSocket": {"port": 80}},
    }
    template = {"metadata": {"labels": {"app": "api"}}, "spec": {"containers": [container], **pod}}
    body = {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "api"},
        "spec": {"selector": {"matchLabels": {"app": "api"}}, "template": template},
    }
    kubectl("create", "-n", namespace, "-f-", stdin=json.dumps(body))


@pytest.mark.no_rerun
def test_job_runs_once_before_the_rollout(scenario, kubectl, namespace, read):
    create_workload(kubectl, namespace)
    version = scenario.version()
    request = scenario.request(version)
    assert "a Job will run ./migrate up" in request.dry_run["sentence"]
    assert not read("jobs")["items"]

    run_deployment(request.number, worker="first")
    # As if the worker had died before it recorded that the Job exists.
    step = DeploymentStep.objects.get(verb="migrate")
    del step.record["created_at"]
    step.save()
    request.deployments.update(try_again_at=None)
    deployment = run(request)

    assert deployment.state == "succeeded", deployment.reason
    assert [verb for verb, _ in get_step_states(deployment)][:3] == ["plan", "migrate", "apply"]
    (job,) = read("jobs")["items"]
    template = job["spec"]["template"]
    (container,) = template["spec"]["containers"]
    assert container["image"].endswith(version.digest)
    assert (container["command"], container["env"][0]["value"]) == (
        ["./migrate", "up"],
        "db.internal",
    )
    assert not {"args", "readinessProbe"} & set(container)
    assert "app" not in template["metadata"]["labels"]
    expected = {("Job", job["metadata"]["name"], container["image"])}
    assert get_deployment_jobs(scenario.staging.pk) == expected
    assert not get_deployment_jobs(scenario.production.pk)


@pytest.mark.parametrize(
    "ending", ["failed", pytest.param("deleted", marks=[pytest.mark.drill, drill])]
)
def test_job_that_does_not_complete_stops_the_rollout(scenario, kubectl, namespace, read, ending):
    create_workload(kubectl, namespace, schedulingGates=[{"name": "example.com/hold"}])
    request = scenario.request()
    run_deployment(request.number, worker="first")
    (pod,) = wait_for(lambda: read("pods", "-ljob-name")["items"])
    if ending == "failed":
        patch = ["--subresource=status", "-p", '{"status": {"phase": "Failed"}}']
        kubectl("patch", "-n", namespace, "pod", pod["metadata"]["name"], *patch)
    else:
        kubectl("delete", "-n", namespace, "jobs", "--all")
    request.deployments.update(try_again_at=None)

    deployment = run(request)

    assert deployment.state == "failed"
    assert ending in deployment.reason
    assert "No workload was changed. The migration Job is not stopped" in deployment.reason
    assert read("deployment", "api")["metadata"]["generation"] == 1
    assert len(read("jobs")["items"]) == (ending == "failed")


@pytest.mark.drill
@drill
def test_rollback_runs_no_job(scenario, read):
    first = scenario.request()
    assert run(first).state == run(scenario.request()).state == "succeeded"
    rollback = scenario.submit(release=first.release, kind=ChangeKind.ROLLBACK)
    assert run(rollback).state == "succeeded"
    assert len(read("jobs")["items"]) == 2


@pytest.mark.drill
@drill
def test_job_is_not_reported_but_a_copy_is(scenario, real_cluster, namespace, kubectl, request):
    watched = WatchedNamespace(scenario, real_cluster, namespace, kubectl)
    request.addfinalizer(watched.watcher.stop_watches)
    scenario.set_executor(
        "kubernetes", cluster=real_cluster, namespace=namespace, migration=MIGRATION
    )
    watched.deploy()
    assert watched.observe() == []

    # The Job's image is not the deployed one while the deployment stays in this step.
    change = scenario.request()
    run_deployment(change.number, worker="first")
    name, image = DeploymentStep.objects.get(verb="migrate", state="running").record["jobs"][0][1:]
    watched.kubectl("wait", "--for=condition=Complete", f"job/{name}")
    add_quarantine(change.release, reason="It loses data.", by=factories.person("priya"))
    assert run(change).state == "failed"
    assert watched.observe() == []

    # Creation times have no fractions, so a Job from the deployment's last second counts as part of it.
    ended_at = change.deployments.get().finished_at
    wait_for(lambda: timezone.now().replace(microsecond=0) > ended_at)
    watched.kubectl("create", "job", "copy", f"--image={image}")
    watched.watch_until(Finding.objects.exists)
    (finding,) = Finding.objects.all()
    assert "copy" in str(vars(finding))


def test_stop_names_the_job_that_keeps_running(scenario, kubectl, namespace, read):
    create_workload(kubectl, namespace, schedulingGates=[{"name": "example.com/hold"}])
    before, request = read("deployment/api")["spec"], scenario.request()
    run_deployment(request.number, worker="first")
    (job,) = read("jobs")["items"]
    assert stop(request)["messages"][-1].endswith(f"{namespace} {job['metadata']['name']}")
    assert "not stopped or undone" in run(request).reason
    assert read("deployment/api")["spec"] == before
