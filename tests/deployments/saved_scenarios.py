"""Scenarios that have deployed to a sandbox cluster. They are cached with the cluster's objects."""

from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pytest
from django.test import override_settings

from deployments.executors.kubernetes.images import ContainerWorkloadDeployer
from deployments.models import Cluster
from tests.deployments.scenario import DeploymentScenario, SandboxApi, run
from tests.support.cluster import ForkedSandbox
from tests.support.timeouts import SHORT_GRACE_PERIOD_SECONDS


@dataclass
class SavedScenario:
    count: int
    cluster_state: bytes
    result: Any

    def resume(self, url: str) -> DeploymentScenario:
        """Continue on a cluster that has loaded ``cluster_state``."""
        Cluster.objects.update(server=url)
        scenario = DeploymentScenario.load()
        scenario.count = self.count
        return scenario


def saved(prepare):
    """Run the function with staging on a new cluster and payments-api bound, and save the result."""

    def save(scenario) -> SavedScenario:
        with TemporaryDirectory() as directory:
            state = Path(directory, "cluster.json")
            cluster = ForkedSandbox.start(Path(directory, "cluster.log"), state)
            try:
                api = SandboxApi(cluster.url)
                api.namespace()
                scenario.on_cluster(api.url)
                scenario.bind()
                result = prepare(scenario, api)
            finally:
                cluster.stop()
            return SavedScenario(scenario.count, state.read_bytes(), result)

    return save


@saved
def save_deployed_image(scenario, _api):
    version = scenario.version(uri="oci://registry.example.com/payments-api")
    change_request = scenario.request(version)
    deployment = run(change_request)
    assert (change_request.state, deployment.state) == ("deployed", "succeeded"), deployment.reason
    return version


@saved
def save_deployed_bundle(scenario, _api):
    scenario.bind_model()
    return deploy_bundle(scenario)


@saved
@override_settings(CARRY_OUT_PATIENCE_SECONDS=SHORT_GRACE_PERIOD_SECONDS)
def save_failed_rollback(scenario, api):
    """Deploy a bundle, then one whose model fails and whose image the cluster refuses to roll back."""
    scenario.bind_model()
    image, model = deploy_bundle(scenario)
    bad = scenario.model()
    api.fault("model_load", address=bad.uri)
    change_request = scenario.request(scenario.version(), bad)
    restore = ContainerWorkloadDeployer.restore

    def refused(*args):
        api.fault("error", method="PATCH", path="/deployments/api", requests=1, status=422)
        return restore(*args)

    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(ContainerWorkloadDeployer, "restore", refused)
        run(change_request)
    return image, model, change_request.number


def deploy_bundle(scenario):
    """Deploy a new image and a new model together."""
    image, model = scenario.version(), scenario.model()
    change_request = scenario.request(image, model)
    deployment = run(change_request)
    assert change_request.state == "deployed", deployment.reason
    return image, model
