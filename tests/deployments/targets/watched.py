"""Helpers for tests of watched targets and imports on the sandbox cluster."""

from django.utils import timezone

from deployments.actions.import_live_state import import_live_state
from deployments.clients.cluster import Workload
from deployments.models import TargetTest
from deployments.targets.connection_test import queue_connection_test, run_pending_test
from tests import factories
from tests.deployments.scenario import NAMESPACE, call
from tests.support.wait import wait_for

REGISTRY = "registry.example.com"


def start(api, name, image=None, labels=None):
    """Run a Deployment as another tool would, and wait until it is rolled out."""
    labels = {"app": name, **(labels or {})}
    container = {"name": "app", "image": image or f"{REGISTRY}/{name}:1.0"}
    body = {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name, "labels": labels},
        "spec": {
            "replicas": 1,
            "selector": {"matchLabels": {"app": name}},
            "template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}},
        },
    }
    call(
        "PATCH",
        f"{api.url}/apis/apps/v1/namespaces/{NAMESPACE}/deployments/{name}",
        params={"fieldManager": "kubectl", "force": "true"},
        json=body,
        headers={"content-type": "application/apply-patch+yaml"},
    ).raise_for_status()
    wait_for(lambda: api.port.rollout(Workload(NAMESPACE, name)).done)
    (digest,) = api.digests(name)
    return digest


def watch(scenario, api, executor="manual", **fields):
    cluster = scenario.cluster(api.url)
    return scenario.set_executor(executor, cluster=cluster, namespace=NAMESPACE, **fields)


def read(target):
    """Run the connection test, which reads the inventory."""
    queue_connection_test(target)
    run_pending_test(target.pk)
    return TargetTest.objects.get(target=target)


def renew_readings():
    """An import waits for a worker to replace an inventory that is ten seconds old, and none runs."""
    TargetTest.objects.update(asked_at=timezone.now())


def submit_import(scenario, target):
    """Import the live state and return the request after its dry run."""
    read(target)
    request = import_live_state(
        target.environment, reason="onboarding", by=factories.person("priya")
    )
    return scenario.complete_dry_run(request.number)
