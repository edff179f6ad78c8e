"""The Role that the manual hands out is enough for a carry-out and the watcher, and names no verb in vain."""

import re
from pathlib import Path

import pytest
import yaml

from deployments.clients.kubernetes import KubernetesCluster
from deployments.observation.namespace_watch import WatchIntervals
from deployments.runner.watcher import WatcherProcess
from tests.deployments.executors.kubernetes.test_workloads import PATHS, make
from tests.deployments.scenario import run
from tests.support.wait import wait_for

MANUAL = Path(__file__).resolve().parents[4] / "docs" / "integrations" / "kubernetes.md"
PATH = re.compile(
    r"/(?:api/v1|apis/(?P<group>[^/]+)/[^/]+)/namespaces/[^/]+(?:/(?P<kind>[a-z]+)(?P<name>/[^/]+)?)?"
)


def granted():
    role = re.search(r"^apiVersion: rbac.*?^END", MANUAL.read_text(), re.DOTALL | re.MULTILINE)
    rules = yaml.safe_load(role[0].removesuffix("END"))["rules"]
    return {
        (group, resource, verb)
        for rule in rules
        for group in rule["apiGroups"]
        for resource in rule["resources"]
        for verb in rule["verbs"]
    }


def verb_of(method, name, query):
    if method == "GET":
        return "watch" if ("watch", "true") in query else "get" if name else "list"
    return {"PATCH": "patch", "POST": "create"}[method]


@pytest.fixture
def asked(monkeypatch):
    """What the portal asks of the cluster: (group, resource, verb)."""
    seen, send = set(), KubernetesCluster._send

    def noted(self, method, path, *, query=None, **more):
        found = PATH.fullmatch(path)
        if found:
            kind = found["kind"] or "namespaces"
            name = found["name"] or found["kind"] is None
            seen.add((found["group"] or "", kind, verb_of(method, name, query or [])))
        return send(self, method, path, query=query, **more)

    monkeypatch.setattr(KubernetesCluster, "_send", noted)
    return seen


def test_the_role_of_the_manual_is_enough(ground, api, asked):
    ground.on_cluster(api.url)
    make(api, "StatefulSet")
    ground.bind(workload_kind="StatefulSet", adopt=True)
    ground.bind("web", workload="web")
    versions = [ground.version(), ground.version("web")]
    assert run(ground.request(*versions)).state == "succeeded"
    watcher = WatcherProcess(intervals=WatchIntervals(watch=1))
    wait_for(
        lambda: watcher.run_once() or all(each.last_recorded for each in watcher._watched.values())
    )
    watcher.stop_watches()
    assert ("apps", "statefulsets", "patch") in asked
    assert ("", "pods", "watch") in asked
    assert asked <= granted() | {("apps", "deployments", "create")}


def test_every_kind_that_can_be_bound_is_in_the_role():
    kinds = {path.rpartition("/")[2] for path in PATHS.values()}
    assert kinds <= {resource for _, resource, verb in granted() if verb == "patch"}
