"""The documented Role grants the permissions that deployments and the watcher need."""

import logging
import re
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

import yaml

from deployments.observation.namespace_watch import WatchIntervals
from deployments.runner.watcher import WatcherProcess
from tests.deployments.executors.kubernetes.test_workloads import PATHS, create_workload
from tests.deployments.scenario import run
from tests.support.wait import wait_for

MANUAL = Path(__file__).resolve().parents[4] / "docs" / "integrations" / "kubernetes.md"
PATH = re.compile(
    r"/(?:api/v1|apis/(?P<group>[^/]+)/[^/]+)/namespaces/[^/]+(?:/(?P<kind>[a-z]+)(?P<name>/[^/]+)?)?"
)
REQUEST = re.compile(r'"(?P<method>[A-Z]+) (?P<url>/\S+) HTTP/')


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


def get_permissions_used(records):
    """Return the (group, resource, verb) triples of the requests in urllib3's debug log."""
    permissions = set()
    for request in filter(None, (REQUEST.search(record.getMessage()) for record in records)):
        url = urlsplit(request["url"])
        if match := PATH.fullmatch(url.path):
            kind = match["kind"] or "namespaces"
            name = match["name"] or match["kind"] is None
            verb = verb_of(request["method"], name, parse_qsl(url.query))
            permissions.add((match["group"] or "", kind, verb))
    return permissions


def test_documented_role_covers_deploying_and_watching(scenario, api, caplog):
    caplog.set_level(logging.DEBUG, "urllib3.connectionpool")
    scenario.on_cluster(api.url)
    create_workload(api, "StatefulSet")
    scenario.bind(workload_kind="StatefulSet", adopt=True)
    scenario.bind("web", workload="web")
    versions = [scenario.version(), scenario.version("web")]
    assert run(scenario.request(*versions)).state == "succeeded"
    watcher = WatcherProcess(intervals=WatchIntervals(watch=1))
    wait_for(
        lambda: (
            watcher.run_once() or all(watch.last_recorded for watch in watcher._watched.values())
        )
    )
    watcher.stop_watches()
    permissions_used = get_permissions_used(caplog.records)
    assert ("apps", "statefulsets", "patch") in permissions_used
    assert ("", "pods", "watch") in permissions_used
    assert permissions_used <= granted() | {("apps", "deployments", "create")}


def test_documented_role_covers_every_bindable_kind():
    kinds = {path.rpartition("/")[2] for path in PATHS.values()}
    assert kinds <= {resource for _, resource, verb in granted() if verb == "patch"}
