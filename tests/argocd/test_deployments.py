"""Gatehouse commits, real Argo CD syncs, and Gatehouse reads the result."""

import json

import pytest

from deployments.executors.gitops.object_fields import get_field
from deployments.live_state.rollback import roll_back
from releases.api.change_request_queries import fetch_request_status
from releases.api.verdict import Verdict
from tests import factories
from tests.argocd.application import Application, finish
from tests.argocd.server import NAMESPACE
from tests.deployments.executors.gitops.charts import APPLICATION_FILE, VALUES, application
from tests.deployments.executors.gitops.scenario import (
    HELM,
    KUSTOMIZE,
    PLAIN,
    pass_deadline,
    turn,
)
from tests.support.fake_forge import FakeForge
from tests.support.fake_reconcilers import build_status
from tests.support.git_repository import IMAGE

CHART = {"path": "chart", "helm": {"valueFiles": ["../values/staging.yaml"]}}
HOOK = """\
apiVersion: batch/v1
kind: Job
metadata:
  name: migrate
  annotations: {{argocd.argoproj.io/hook: {phase}}}
spec:
  activeDeadlineSeconds: {deadline}
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: migrate
          image: "{image}"
"""
CONFIG_MAP = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: old}\n"
CRASHES = {"replicas": 2, "hook": "broken-crash", "deadline": 1}
"""The simulated node restarts a container with that image until the Job's deadline."""


@pytest.fixture
def app(cached_scenario, real_cluster, kubectl, namespace, tmp_path):
    with FakeForge(tmp_path) as forge:
        yield Application(cached_scenario, real_cluster, forge, kubectl, namespace)
        kubectl("delete", "applications", "--all", "-n", NAMESPACE)


def deploy(app, **options):
    version = app.scenario.version()
    deployment = finish(app.scenario.request(version, **options))
    assert deployment.state == "succeeded", deployment.reason
    assert app.read_workload().endswith(f"@{version.digest}")
    return version


def roll_back_to(app, version):
    rollback = roll_back(app.scenario.staging, reason="Errors.", by=factories.person("priya"))
    deployment = finish(app.scenario.complete_dry_run(rollback.number))
    assert deployment.state == "succeeded", deployment.reason
    assert app.read_workload().endswith(f"@{version.digest}")


def build_hook(phase="PreSync", image=f"{IMAGE}:0.9", deadline="600"):
    return HOOK.format(phase=phase, image=image, deadline=deadline)


def create_chart_with_hook(app, phase, **policy):
    image = "registry.example.com/{{ .Values.hook | default `migrate` }}:1"
    hook = build_hook(phase, image, "{{ .Values.deadline | default 600 }}")
    app.forge.repository.commit({"chart/templates/hook.yaml": hook})
    app.create(CHART, HELM | {"third_party_images": "registry.example.com/*"}, **policy)
    return app.read()


def test_kustomize_deployment_and_rollback(app):
    app.create({"path": "staging"}, KUSTOMIZE)
    before = app.read()
    first = deploy(app)
    app.check_simulation(before, "applied")
    deploy(app)
    roll_back_to(app, first)


def test_helm_values_are_deployed_as_shown_and_rolled_back(app):
    files = {
        "chart/.helmignore": "crds/kustomization.yaml\n*.draft.yaml\n",
        "chart/crds/kustomization.yaml": "resources: []\n",
        "chart/templates/old.draft.yaml": CONFIG_MAP + "data: {a: '{{ .Values.replicas }}'}\n",
    }
    app.forge.repository.commit(files)
    app.create(CHART, HELM)
    first = deploy(app)
    request = app.scenario.request(values={"replicas": 3})
    shown = [item["name"] for item in request.diffs.get().content["objects"]]
    assert finish(request).state == "succeeded"
    assert shown == [item["name"] for item in app.read()["status"]["resources"]]
    assert app.read_workload("replicas") == "3"
    roll_back_to(app, first)
    assert app.read_workload("replicas") == "2"


def test_values_of_an_application_that_another_one_applies(app):
    text = application(app.forge.url, VALUES["parameters"], app.name).replace(
        f"name: api\n  namespace: {app.name}", f"name: {app.name}\n  namespace: {NAMESPACE}"
    )
    app.forge.repository.commit({"apps/api.yaml": text})
    app.apply("root", {"path": "apps"})
    app.watch(APPLICATION_FILE)
    deploy(app, values={"replicas": 3})
    assert app.read_workload("replicas") == "3"


def test_hook_runs_with_the_new_image(app):
    hook = build_hook()
    app.forge.repository.commit({"plain/hook.yaml": hook})
    app.create({}, PLAIN)
    version = deploy(app)
    job = json.loads(app.kubectl("get", "-n", app.name, "job/migrate", "-o", "json").stdout)
    assert version.digest in job["spec"]["template"]["spec"]["containers"][0]["image"]
    assert job["status"]["succeeded"] == 1


@pytest.mark.parametrize(("phase", "outcome"), [("PreSync", "failed"), ("PostSync", "hook_failed")])
def test_failed_hook_is_reverted(app, phase, outcome):
    before = create_chart_with_hook(app, phase, retry={"limit": 0})
    request = app.scenario.request(values=CRASHES)
    turn(request)
    app.wait_for_phase("Failed")
    app.check_simulation(before, outcome)
    deployment = finish(request)
    assert deployment.state == "failed"
    assert deployment.reason.endswith(
        "Job migrate: Job was active longer than specified deadline. "
        "The previous version was restored."
    )
    assert app.read_workload() == f"{IMAGE}:0.9"
    deploy(app)


def test_rollback_that_runs_is_not_reverted_for_a_failed_hook(app):
    app.create({}, PLAIN | {"third_party_images": "registry.example.com/*"}, retry={"limit": 0})
    good = deploy(app)
    deploy(app)
    hook = build_hook("PostSync", "registry.example.com/broken-crash:1", deadline="1")
    app.forge.repository.commit({"plain/hook.yaml": hook})
    rollback = roll_back(app.scenario.staging, reason="Errors.", by=factories.person("priya"))
    deployment = finish(app.scenario.complete_dry_run(rollback.number))
    assert deployment.state == "failed" and "its commit stays" in deployment.reason
    assert good.digest in app.read_workload()
    assert good.digest in app.forge.repository.read("plain/api.yaml")


def test_sync_that_does_not_end_is_named(app):
    app.create({}, PLAIN | {"third_party_images": "registry.example.com/*"})
    hook = build_hook(image="registry.example.com/broken-crash:1")
    app.forge.repository.commit({"plain/hook.yaml": hook})
    request = app.scenario.request()
    turn(request)
    app.wait_for_operation(lambda operation: "hook" in operation.get("message", ""))
    pass_deadline(request)
    assert "The sync is running: waiting for completion of hook" in turn(request).reason
    turn(request)
    status = fetch_request_status(request.number, caller=factories.person("priya"))
    assert "An earlier sync is still running" in json.loads(Verdict(status).body)["reasons"][-1]
    pass_deadline(request)
    reason = finish(request).reason
    assert "has the previous manifests again" in reason and "terminate it in Argo CD" in reason


@pytest.mark.parametrize("length", [8, 40])
def test_application_that_is_pinned_to_a_commit_blocks_a_request(app, length):
    app.create({"targetRevision": app.forge.repository.tip()[:length]}, PLAIN)
    assert "is pinned to a commit" in app.scenario.submit(app.scenario.version()).blocking[0]


def test_verdict_shows_the_error_while_argo_cd_retries(app):
    before = create_chart_with_hook(
        app, "PreSync", retry={"limit": 5, "backoff": {"duration": "1h", "maxDuration": "1h"}}
    )
    request = app.scenario.request(values=CRASHES)
    turn(request)
    app.wait_for_operation(lambda operation: operation.get("retryCount"))
    app.check_simulation(before, "retrying")

    assert turn(request).state == "running"
    status = fetch_request_status(request.number, caller=factories.person("priya"))
    verdict = json.loads(Verdict(status).body)
    assert not verdict["done"]
    assert "specified deadline" in verdict["reasons"][-1]

    pass_deadline(request)
    assert "specified deadline" in turn(request).reason
    pass_deadline(request)
    assert "restored" not in finish(request).reason  # Argo CD is still busy with the failed commit


def test_self_healing_does_not_hide_the_sync(app):
    app.create({}, PLAIN, automated={"selfHeal": True})
    before, version = app.read(), app.scenario.version()
    request = app.scenario.request(version)
    assert turn(request).state == "running"
    app.wait_for_phase("Succeeded")
    app.kubectl("set", "image", "-n", app.name, "deployment/api", f"app={IMAGE}:manual")
    app.wait_for_operation(lambda state: get_field(state, "operation", "sync", "resources"))
    app.check_simulation(
        before | {"status": build_status(before, app.forge.repository.tip())}, "healed"
    )
    assert finish(request).state == "succeeded"
    assert version.digest in app.read_workload()
    deploy(app)


def test_statuses_without_a_complete_sync_are_simulated_correctly(app):
    commit = app.forge.repository.commit
    commit({"plain/old.yaml": CONFIG_MAP})
    app.create({}, PLAIN)
    before = app.read()
    commit({"plain/hook.yaml": build_hook()})
    app.check_simulation(before, "compared")
    commit({"plain/old.yaml": ""})
    app.check_simulation(before, "only_leftovers")
    deploy(app)
    app.check_simulation(before, "not_pruned")
    before = app.read()
    commit({"plain/old.yaml": f"{CONFIG_MAP}data: [\n"})
    app.check_simulation(before, "unreadable")


@pytest.mark.parametrize("has_effect", [True, False])
def test_override_file_blocks_a_request_if_argo_cd_applies_it(app, has_effect):
    name = app.name if has_effect else "another-application"
    override = json.dumps({"kustomize": {"images": [f"{IMAGE}:0.8"]}})
    app.forge.repository.commit({f"staging/.argocd-source-{name}.yaml": override})
    app.create({"path": "staging"}, KUSTOMIZE)
    assert (app.read_workload() == f"{IMAGE}:0.8") == has_effect
    assert (app.scenario.submit().state == "blocked") == has_effect


def test_value_that_is_overridden_after_the_commit_is_not_reported_as_deployed(app):
    app.create(CHART, HELM)
    request = app.scenario.request(values={"replicas": 3})
    assert turn(request).state == "running"
    override = "helm: {parameters: [{name: replicas, value: '1'}]}\n"
    app.forge.repository.commit({"chart/.argocd-source.yaml": override})
    app.wait_for_phase("Succeeded")
    assert app.read_workload("replicas") == "1"
    assert ".argocd-source.yaml overrides spec.replicas" in finish(request).reason
