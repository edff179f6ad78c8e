"""A watched namespace on the real control plane, changed with kubectl."""

import json
from datetime import timedelta

from django.utils import timezone

from deployments.observation.namespace_watch import WatchIntervals
from deployments.runner.watcher import WatcherProcess
from models_registry.models import Finding
from tests.deployments.scenario import run
from tests.support.wait import wait_for

OLD_IMAGE = f"registry.example.com/payments-api@sha256:{'b' * 64}"
LABELS = {"app": "api"}


def pod_template(**container):
    spec = {"containers": [{"name": "app", "image": OLD_IMAGE, **container}]}
    return {"metadata": {"labels": LABELS}, "spec": spec}


def workload(kind="Deployment", template=None, **spec):
    spec = {"selector": {"matchLabels": LABELS}, "template": template or pod_template(), **spec}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "api"}, "spec": spec}


class WatchedNamespace:
    def __init__(self, scenario, cluster, namespace, kubectl):
        self.scenario, self.namespace, self._kubectl = scenario, namespace, kubectl
        scenario.set_executor(
            "kubernetes", cluster=cluster, namespace=namespace, timeout_seconds=60
        )
        intervals = WatchIntervals(watch=1, initial_retry=0.1, max_retry=0.2)
        self.watcher = WatcherProcess(intervals=intervals)

    def kubectl(self, *arguments, **options):
        return self._kubectl("--namespace", self.namespace, *arguments, **options).stdout

    def create(self, *objects):
        body = {"apiVersion": "v1", "kind": "List", "items": objects}
        self.kubectl("create", "-f", "-", stdin=json.dumps(body))

    def get(self, name):
        return json.loads(self.kubectl("get", name, "-o", "json"))

    def deploy(self, version=None):
        deployment = run(self.scenario.request(version or self.scenario.version()))
        assert deployment.state == "succeeded", deployment.reason
        return deployment

    def watch_until(self, condition):
        return wait_for(lambda: self.watcher.run_once() or condition(), every=0.05)

    def observe(self, condition=lambda observation: True):
        """Record an observation that meets the condition, and return the findings after all grace periods."""

        def is_recorded():
            results = [each.last_recorded for each in self.watcher._watched.values()]
            return all(
                each and each.observation and condition(each.observation) for each in results
            )

        self.watch_until(is_recorded)
        for watched in self.watcher._watched.values():
            long_ago = timezone.now() - timedelta(seconds=45)
            watched.pending.since = dict.fromkeys(watched.pending.since, long_ago)
            watched.last_recorded = None
        self.watch_until(is_recorded)
        return list(Finding.objects.unsettled().order_by("pk"))

    def finding(self, **filters):
        """Wait for an open finding."""
        return self.watch_until(Finding.objects.open().filter(**filters).first)
