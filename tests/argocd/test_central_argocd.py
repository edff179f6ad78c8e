"""Argo CD deploys to a second API server, from a protected branch on a real Gitea."""

import base64
import json
import shutil
from dataclasses import dataclass
from typing import Any

import httpx
import pytest

from deployments.executors.port import PermanentError
from deployments.executors.registry import get_executor
from deployments.live_state.rollback import roll_back
from deployments.models import Cluster
from devkit.control_plane.binaries import find_binaries
from devkit.control_plane.node import SimulatedNode
from devkit.control_plane.server import ControlPlane
from devkit.sandbox_cluster.cluster import SimulationTimings
from releases.actions.remove_period import remove_calendar_period
from tests import factories
from tests.argocd.application import SECONDS, finish
from tests.argocd.server import NAMESPACE
from tests.argocd.test_deployments import CHART, build_hook
from tests.deployments.executors.gitops.scenario import (
    HELM,
    KUSTOMIZE,
    freeze,
    turn,
    use_repository,
)
from tests.support.fake_reconcilers import build_object
from tests.support.git_repository import FILES, IMAGE
from tests.support.gitea import GITEA, run_gitea
from tests.support.gitea_repository import GiteaRepository
from tests.support.wait import wait_for

pytestmark = [pytest.mark.requires(GITEA, reason="gitea is not installed"), pytest.mark.no_rerun]
FAILING_HOOK = (
    "{{ if .Values.fails }}\n"
    + build_hook("PostSync", "registry.example.com/broken-crash:1", "1")
    + "{{ end }}\n"
)


def create_secret(kubectl, name, kind, /, **data):
    labels = {"argocd.argoproj.io/secret-type": kind}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "labels": labels}}
    kubectl("apply", "-n", NAMESPACE, "-f", "-", stdin=json.dumps(secret | {"stringData": data}))


@pytest.fixture(scope="module")
def workload_plane(kubectl, tmp_path_factory):
    """A second control plane, which Argo CD knows as "edge"."""
    plane = ControlPlane(find_binaries(), tmp_path_factory.mktemp("workloads"))
    with plane.running(), plane.client() as client:
        node = SimulatedNode(client, SimulationTimings(start=0.3))
        node.start()
        authority = base64.b64encode(plane.ca_certificate.read_bytes()).decode()
        config = json.dumps({"bearerToken": plane.token, "tlsClientConfig": {"caData": authority}})
        create_secret(kubectl, "edge", "cluster", name="edge", server=plane.url, config=config)
        yield plane
        kubectl("delete", "secret", "edge", "-n", NAMESPACE)
        node.stop()


@dataclass
class Site:
    """The Application has the name of the namespace that it deploys to."""

    scenario: Any
    repository: GiteaRepository
    workloads: httpx.Client
    kubectl: Any
    name: str
    fields: dict

    def create_application(self, name, destination, **policy):
        manifest = build_object("argocd", self.name, f"{self.repository.url}.git")
        manifest["metadata"] = {"name": name, "namespace": NAMESPACE}
        manifest["spec"]["source"]["path"] = "staging"
        manifest["spec"]["destination"]["name"] = destination
        manifest["spec"]["syncPolicy"] |= policy
        self.kubectl("create", "-f", "-", stdin=json.dumps(manifest))

    def patch_application(self, spec):
        patch = ("--type=merge", "-p", json.dumps({"spec": spec}))
        self.kubectl("patch", "application", "-n", NAMESPACE, self.name, *patch)

    def set_target(self, **fields):
        url, token = f"{self.repository.url}.git", self.repository.gitea.token
        return use_repository(self.scenario, url, token, **self.fields | fields)

    def read_image(self):
        response = self.workloads.get(f"/apis/apps/v1/namespaces/{self.name}/deployments/api")
        if not response.is_success:
            return ""
        return response.json()["spec"]["template"]["spec"]["containers"][0]["image"]

    def pass_check(self, number):
        head = self.repository.get_pull_request(number)["head"]["sha"]
        path = f"{self.repository.api}/statuses/{head}"
        self.repository.gitea.call("POST", path, context="ci", state="success")

    def open_pull_request(self, request):
        """Return the number of the request's pull request, once it waits only for the check."""

        def is_waiting():
            return "required checks (ci)" in turn(request).steps.get(verb="apply").sentence

        wait_for(is_waiting, seconds=SECONDS, every=0.5)
        return request.deployments.get().steps.get(verb="apply").record["pull"]

    def deploy(self, request, version):
        self.pass_check(self.open_pull_request(request))
        deployment = finish(request)
        assert deployment.state == "succeeded", deployment.reason
        assert self.read_image().endswith(f"@{version.digest}")


@pytest.fixture
def site(cached_scenario, real_cluster, workload_plane, kubectl, namespace, tmp_path):
    shutil.copy(workload_plane.kubeconfig, tmp_path / "edge")
    fields = KUSTOMIZE | {
        "pull_requests": "gitea",
        "merge_pull_requests": True,
        "cluster": Cluster.objects.create(name="edge", credentials="edge"),
        "namespace": namespace,
        "reconciler": "argocd",
        "reconciler_name": f"{NAMESPACE}/{namespace}",
        "reconciler_cluster": real_cluster,
    }
    with run_gitea() as gitea, workload_plane.client() as client:
        client.post("/api/v1/namespaces", json={"metadata": {"name": namespace}}).raise_for_status()
        repository = GiteaRepository(gitea, "deploy", FILES)
        login = {"url": f"{repository.url}.git", "username": "acme", "password": gitea.token}
        create_secret(kubectl, "gitea", "repository", **login)
        rule = {"enable_status_check": True, "status_check_contexts": ["gatehouse/approval", "ci"]}
        gitea.call("POST", f"{repository.api}/branch_protections", rule_name="main", **rule)
        site = Site(cached_scenario, repository, client, kubectl, namespace, fields)
        site.create_application(namespace, "edge")
        wait_for(site.read_image, seconds=SECONDS, every=0.5)
        yield site
        kubectl("delete", "applications", "--all", "-n", NAMESPACE)


def test_release_and_rollback_need_no_manual_merge(site):
    scenario, target = site.scenario, site.set_target()
    get_executor(target).test(target)
    first, second = scenario.version(), scenario.version()
    site.deploy(scenario.request(first), first)
    site.deploy(scenario.request(second), second)
    rollback = roll_back(scenario.staging, reason="Errors.", by=factories.person("priya"))
    site.deploy(scenario.complete_dry_run(rollback.number), first)
    assert site.kubectl("get", "deployments", "-n", site.name, "-o", "name").stdout == ""


def test_freeze_and_pushed_commit_prevent_the_merge(site):
    scenario, repository = site.scenario, site.repository
    site.set_target()
    before = repository.get_head(), site.read_image()
    request = scenario.request()
    number = site.open_pull_request(request)
    period = freeze(scenario)
    site.pass_check(number)
    assert "Year end" in turn(request).steps.get(verb="apply").sentence
    assert (repository.get_head(), site.read_image()) == before

    repository.push("acme", number)
    site.pass_check(number)
    remove_calendar_period(period, reason="Over.", by=factories.person("priya"))
    assert "was edited" in finish(request).reason
    assert repository.get_pull_request(number)["state"] == "closed"
    assert (repository.get_head(), site.read_image()) == before


def test_failed_hook_is_reverted_without_a_manual_merge(site):
    scenario, repository = site.scenario, site.repository
    repository.gitea.call("DELETE", f"{repository.api}/branch_protections/main")
    hook = {"content": base64.b64encode(FAILING_HOOK.encode()).decode()}
    repository.gitea.call("POST", f"{repository.api}/contents/chart/templates/hook.yaml", **hook)
    site.patch_application({"source": CHART, "syncPolicy": {"retry": {"limit": 0}}})
    site.set_target(**HELM, third_party_images="registry.example.com/broken-crash")
    before = site.read_image()
    deployment = finish(scenario.request(values={"replicas": 2, "fails": True}))
    assert "specified deadline" in deployment.reason
    assert deployment.reason.endswith("The previous version was restored.")
    assert [repository.get_pull_request(number)["merged"] for number in (1, 2)] == [True, True]
    assert site.read_image() == before


def test_misplaced_or_suspended_application_is_reported(site):
    def assert_rejected(message, **fields):
        target = site.set_target(**fields)
        with pytest.raises(PermanentError, match=message):
            get_executor(target).test(target)

    assert_rejected("does not exist in cluster edge", reconciler_cluster=None)
    assert_rejected("deploys nothing to namespace default", namespace="default")
    site.create_application("local", "in-cluster")
    assert_rejected("another cluster than edge", reconciler_name=f"{NAMESPACE}/local")

    site.create_application("other", "edge", automated=None)
    resources = ("get", "application/other", "-n", NAMESPACE, "-o=jsonpath={.status.resources}")
    wait_for(lambda: site.kubectl(*resources).stdout, seconds=SECONDS, every=0.5)
    assert_rejected("does not manage the workloads", reconciler_name=f"{NAMESPACE}/other")

    site.patch_application({"syncPolicy": {"automated": {"enabled": False}}})
    assert_rejected("is suspended")


def test_override_in_the_application_blocks_a_request(site):
    site.patch_application({"source": {"kustomize": {"images": [f"{IMAGE}:0.8"]}}})
    wait_for(lambda: site.read_image() == f"{IMAGE}:0.8", seconds=SECONDS, every=0.5)
    site.set_target()
    assert f"{site.name} overrides" in " ".join(site.scenario.submit().blocking)
