"""Let a rollout on the real control plane hang and time out, and roll it back."""

import json

import pytest
from django.test import Client
from django.utils import timezone

from deployments.live_state.rollback import roll_back
from deployments.runner.deploy import run_deployment
from deployments.runner.dry_run import dry_run
from releases.history.rollback_links import get_rollback_url
from tests import factories
from tests.deployments.scenario import run
from tests.support.wait import wait_for

OVERSIZED_PODS = {
    "apiVersion": "v1",
    "kind": "LimitRange",
    "metadata": {"name": "oversized"},
    "spec": {"limits": [{"type": "Container", "defaultRequest": {"cpu": "5000"}}]},
}
"""New pods do not fit on the node. Existing ones keep running."""

during_and_after_rollout = pytest.mark.parametrize(
    "is_rolling_out", [False, True], ids=["after the failure", "during the rollout"]
)


def fail_and_roll_back(request, kubectl, namespace, *, is_rolling_out: bool) -> None:
    """Fail the queued request and deploy a rollback. ``is_rolling_out`` says when that is requested."""

    def request_rollback():
        return roll_back(request.environment, reason="It hangs.", by=factories.person("priya"))

    def has_pending_pod():
        run_deployment(request.number, worker="worker")
        return kubectl(
            "get", "pods", "-n", namespace, "--field-selector=status.phase=Pending"
        ).stdout

    kubectl("create", "-n", namespace, "-f-", stdin=json.dumps(OVERSIZED_PODS))
    wait_for(has_pending_pod)
    assert request.deployments.unfinished().exists()
    rollback = request_rollback() if is_rolling_out else None
    if rollback:
        dry_run(rollback.number)

    kubectl("delete", "-n", namespace, "limitrange", "oversized")
    request.deployments.update(give_up_at=timezone.now(), try_again_at=None)
    failed = run(request)
    assert "The previous version was restored." in failed.reason, failed.reason
    client = Client()
    client.force_login(factories.admin())
    page = client.get(get_rollback_url(request.environment)).text
    assert "the target has already restored" in page

    rollback = rollback or request_rollback()
    # A diff that was rendered during the rollout is outdated, so the first start renders it again.
    for _ in range(2):
        dry_run(rollback.number)
        run(rollback)
    assert rollback.state == "deployed", (rollback.state, rollback.blocking)


def read_digests(kubectl, namespace) -> set[str]:
    """Return the image digests of the Deployment, and of its pods that are not terminating."""
    objects = json.loads(kubectl("get", "-n", namespace, "-ojson", "deployments,pods").stdout)
    return {
        container["image"].partition("@")[2]
        for item in objects["items"]
        if "deletionTimestamp" not in item["metadata"]
        for container in item["spec"].get("template", item)["spec"]["containers"]
    }
