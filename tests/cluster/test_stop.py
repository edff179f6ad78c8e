"""Stop and restore on a real control plane."""

import json

from deployments.runner.deploy import run_deployment
from tests.deployments.scenario import run
from tests.deployments.stop.support import assert_restored_by_executor, stop
from tests.support.wait import wait_for


def test_stop_restores_a_rollout_that_cannot_finish(
    cached_scenario, real_cluster, kubectl, namespace
):
    def read(name):
        return json.loads(kubectl("get", "-n", namespace, "-ojson", name).stdout)

    def get_digests():
        pods = [*read("pods")["items"], read("deployment/api")["spec"]["template"]]
        return {pod["spec"]["containers"][0]["image"].partition("@")[2] for pod in pods}

    scenario = cached_scenario
    scenario.set_executor("kubernetes", cluster=real_cluster, namespace=namespace)
    scenario.bind()
    good, bad = scenario.version(), scenario.version()
    assert run(scenario.request(good)).state == "succeeded"
    kubectl("create", "quota", "full", "-n", namespace, "--hard=pods=1")
    wait_for(lambda: read("quota/full")["status"].get("used"), seconds=60)
    request = scenario.request(bad)
    assert run_deployment(request.number, worker="one")
    assert get_digests() == {good.digest, bad.digest}

    stop(request)
    run(request)

    assert_restored_by_executor(request)
    assert get_digests() == {good.digest}
