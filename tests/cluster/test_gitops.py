"""GitOps deployments on the real control plane. The tests act as Argo CD and Flux.

They apply a commit's manifests and write the status. The API server checks both against the projects'
published CRDs.
"""

import json
from pathlib import Path

import pytest
import yaml

from deployments.executors.port import PermanentError
from deployments.executors.registry import get_executor
from deployments.live_state.rollback import roll_back
from tests import factories
from tests.deployments.executors.gitops.charts import APPLICATION_FILE, RELEASE, VALUES, application
from tests.deployments.executors.gitops.scenario import (
    DRILL,
    HELM,
    KUSTOMIZE,
    drill,
    pass_deadline,
    turn,
    use_repository,
)
from tests.deployments.targets.watched import submit_import
from tests.support.fake_forge import FakeForge
from tests.support.fake_reconcilers import KINDS, build_object, build_status
from tests.support.git_repository import DEPLOYMENT, IMAGE
from tests.support.suites import sample
from tests.support.wait import wait_for

CRDS = Path(__file__).parents[1] / "vendor/gitops/crds.json"


def in_ci(reconciler):
    """Test every reconciler, but all except this one only as a drill."""
    cases = [pytest.param(kind, marks=() if kind == reconciler else DRILL) for kind in KINDS]
    return pytest.mark.parametrize("reconciler", cases)


@pytest.fixture(scope="module")
def _crds(kubectl):
    kubectl("apply", "--server-side", "-f", CRDS)
    # kubectl wait fails at once while a new CRD's conditions are still null.
    established = ("wait", "--for=condition=Established", "--timeout=5s", "-f", CRDS)
    wait_for(lambda: kubectl(*established, check=False).returncode == 0, seconds=120)


@pytest.fixture
def forge(tmp_path):
    with FakeForge(tmp_path) as forge:
        yield forge


@pytest.fixture
def reconciler():
    return "argocd"


@pytest.fixture
def apply(_crds, kubectl, namespace):
    def run(text):
        options = ("--server-side", "--validate=strict", "-o", "json")
        return json.loads(kubectl("apply", "-n", namespace, *options, "-f", "-", stdin=text).stdout)

    return run


@pytest.fixture
def report(kubectl):
    """Write the status of a reconciler. Argo CD has no status subresource."""

    def run(live, *result):
        options = [] if live["kind"] == "Application" else ["--subresource=status"]
        text = json.dumps(live | {"status": build_status(live, *result)})
        kubectl("replace", "--validate=strict", *options, "-f", "-", stdin=text)

    return run


@pytest.fixture
def resource(namespace, reconciler):
    return build_object(reconciler, namespace)


@pytest.fixture
def sync(apply, report, forge, resource):
    def apply_branch(outcome="applied", message=""):
        if outcome in {"applied", "not_pruned", "hook_failed"}:
            apply(forge.repository.read("plain/api.yaml"))
        report(apply(json.dumps(resource)), forge.repository.tip(), outcome, message)

    apply_branch()
    return apply_branch


@pytest.fixture
def configure(cached_scenario, real_cluster, namespace, forge, reconciler):
    watch = {"cluster": real_cluster, "namespace": namespace, "reconciler_name": f"{namespace}/api"}
    return lambda **fields: use_repository(
        cached_scenario, forge.url, reconciler=reconciler, **watch, **fields
    )


def get_waiting_message(request):
    return turn(request).steps.get(verb="roll_out").sentence


@pytest.fixture
def pushed(cached_scenario, configure, sync):
    configure()
    request = cached_scenario.request()
    assert "to apply commit" in get_waiting_message(request)
    return request


def finish(request):
    wait_for(lambda: turn(request).is_finished, every=0.2)
    return request.deployments.get()


@in_ci("argocd")
def test_later_commit_with_the_same_manifests_is_verified(pushed, sync, forge):
    later = forge.repository.commit({"README.md": "Later\n"})
    sync()
    deployment = finish(pushed)
    assert deployment.state == "succeeded", deployment.reason
    assert later[:12] in deployment.steps.get(verb="roll_out").sentence
    assert deployment.steps.get(verb="verify").record["artifacts"] == ["payments-api"]


@in_ci("flux_helm")
def test_failed_sync_is_reverted(pushed, sync, forge):
    sync("failed", "Quota exceeded.")
    assert turn(pushed).state == "running"
    assert forge.repository.read("plain/api.yaml") == DEPLOYMENT
    sync()
    assert finish(pushed).reason.endswith("Quota exceeded. The previous version was restored.")


@drill
def test_later_commit_with_other_manifests_fails(pushed, sync, forge):
    forge.repository.replace("plain/api.yaml", "replicas: 1", "replicas: 2")
    sync()
    reason = finish(pushed).reason
    assert "whose manifests are not the approved ones" in reason
    assert "restored" not in reason


@drill
def test_commit_that_is_never_applied_is_reverted(pushed, sync):
    pass_deadline(pushed)
    assert "syncs automatically" in turn(pushed).reason
    sync()
    assert finish(pushed).reason.endswith("The previous version was restored.")


@pytest.mark.parametrize("reconciler", ["argocd", pytest.param("flux_helm", marks=DRILL)])
def test_failed_hook_is_reverted(pushed, sync, forge):
    sync("hook_failed", "The smoke test failed.")
    assert "The smoke test failed." in turn(pushed).reason
    assert forge.repository.read("plain/api.yaml") == DEPLOYMENT


@drill
def test_application_without_pruning_succeeds(pushed, sync):
    sync("not_pruned")
    assert finish(pushed).state == "succeeded"


@in_ci("flux")
def test_failing_reconciler_is_reported_at_once(pushed, sync):
    sync("unreadable", "The token has expired.")
    assert get_waiting_message(pushed).endswith(": The token has expired.")
    target = pushed.environment.target
    with pytest.raises(PermanentError, match=r"reports \w+: The token has expired"):
        get_executor(target).test(target)


@in_ci("flux")
def test_suspended_reconciler_blocks_a_request(
    cached_scenario, configure, apply, resource, reconciler
):
    paused = {"syncPolicy": {"automated": {"enabled": False}}}
    resource["spec"] |= paused if reconciler == "argocd" else {"suspend": True}
    apply(json.dumps(resource))
    configure()
    request = cached_scenario.submit()
    assert request.state == "blocked"
    assert "is suspended: spec." in " ".join(request.blocking)


@pytest.mark.parametrize("reconciler", ["flux"])
def test_suspended_and_failing_reconciler_allows_an_import_and_a_rollback(
    cached_scenario, configure, sync, resource, kubectl, namespace
):
    kubectl("rollout", "status", "-n", namespace, "deployment/api", "--timeout=60s")
    resource["spec"]["suspend"] = True
    sync("failed", "Not ready.")
    assert finish(submit_import(cached_scenario, configure())).state == "succeeded"
    resource["spec"]["suspend"] = False
    sync()
    request = cached_scenario.request()
    assert "to apply commit" in get_waiting_message(request)
    sync()
    assert finish(request).state == "succeeded"

    resource["spec"]["suspend"] = True
    sync("failed", "Not ready.")
    rollback = roll_back(cached_scenario.staging, reason="Errors.", by=factories.person("priya"))
    assert "is suspended" in get_waiting_message(cached_scenario.complete_dry_run(rollback.number))
    resource["spec"]["suspend"] = False
    sync()
    assert finish(rollback).state == "succeeded"


def test_changed_hook_needs_a_sync(cached_scenario, configure, sync, forge):
    hook = DEPLOYMENT.replace("apps/v1", "batch/v1").replace("Deployment", "Job")
    hook = hook.replace(
        "name: api", "name: migrate\n  annotations: {argocd.argoproj.io/hook: PreSync}"
    )
    forge.repository.commit({"plain/hook.yaml": hook, "plain/unapplied/api.yaml": DEPLOYMENT})
    configure()
    request = cached_scenario.request()
    turn(request)
    assert forge.repository.read("plain/unapplied/api.yaml") == DEPLOYMENT
    sync("compared")
    assert "Only hooks differ" in get_waiting_message(request)


def test_diff_has_objects_that_depend_on_a_crd(cached_scenario, configure, sync, forge):
    template = """{{ if .Capabilities.APIVersions.Has "argoproj.io/v1alpha1" }}
apiVersion: v1
kind: ConfigMap
metadata: {name: extra}
data: {a: "{{ .Values.replicas }}"}
{{ end }}"""
    forge.repository.commit({"chart/templates/extra.yaml": template})
    configure(**HELM)
    request = cached_scenario.request(values={"replicas": 3})
    assert "extra" in [item["name"] for item in request.diffs.get().content["objects"]]


@pytest.mark.parametrize(
    ("reconciler", "field"),
    sample(
        [("flux_helm", ""), *(("argocd", field) for field in VALUES)],
        in_ci=[("flux_helm", ""), ("argocd", "parameters")],
    ),
)
def test_edited_object_is_applied(
    cached_scenario, configure, apply, report, forge, namespace, field
):
    text = application(forge.url, VALUES[field], namespace) if field else RELEASE
    forge.repository.commit({"apps/api.yaml": text})
    report(apply(text), "1.0.0")
    configure(**APPLICATION_FILE, chart_path="chart")
    version = cached_scenario.version(version="1.0")
    request = cached_scenario.request(version, values={"replicas": 1, "note": "010"})
    assert "to apply commit" in get_waiting_message(request)
    live = apply(forge.repository.read("apps/api.yaml"))
    assert version.digest in yaml.safe_dump(live["spec"], width=1000)
    assert "to apply commit" in get_waiting_message(request)
    report(live, "1.0.0")
    apply(DEPLOYMENT.replace(f"{IMAGE}:0.9", f"{IMAGE}:1.0@{version.digest}"))
    assert finish(request).state == "succeeded"


PINNED = {"name": IMAGE, "newTag": "0.9"}
OLD_TAG = {"image": {"tag": "0.9"}}


@pytest.mark.parametrize(
    ("reconciler", "fields", "spec"),
    [
        ("flux", {}, {"images": [PINNED]}),
        ("flux", KUSTOMIZE, {"path": "./staging", "images": [PINNED]}),
        ("flux", KUSTOMIZE, {"path": "./cluster"}),
        ("flux_helm", HELM, {"values": OLD_TAG}),
        ("flux_helm", HELM, {"postRenderers": [{"kustomize": {"images": [PINNED]}}]}),
        ("argocd", HELM, {"path": "chart", "helm": {"valuesObject": OLD_TAG}}),
    ],
)
def test_override_in_the_reconciler_blocks_a_request(
    cached_scenario, configure, apply, forge, resource, fields, spec
):
    parent = {"resources": ["../staging"], "images": [PINNED]}
    forge.repository.commit({"cluster/kustomization.yaml": json.dumps(parent)})
    resource["spec"].get("source", resource["spec"]).update(spec)
    apply(json.dumps(resource))
    configure(**fields)
    assert "overrides spec.template" in " ".join(cached_scenario.submit().blocking)


@pytest.mark.parametrize("reconciler", ["flux"])
def test_patch_that_the_digest_replaces_blocks_nothing(cached_scenario, configure, apply, resource):
    resource["spec"] |= {"path": "staging", "patches": [{"patch": DEPLOYMENT}]}
    apply(json.dumps(resource))
    configure(**KUSTOMIZE)
    assert cached_scenario.request().dry_run["diff"]["warnings"] == []
